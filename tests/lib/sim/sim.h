/*
 * sim.h - the whole cluster on virtual time: one seed, one history, bit for bit.
 *
 * Real: agent/core, raft/node.h with the store's log, store/disk/durable.h and the messages' bytes.
 * Virtual: the network, the clocks (each node has its own rate), the disks (tests/lib/fs_mem.h)
 * and PostgreSQL, of which each data directory is a position in a tree of histories. Time goes from
 * event to event. Oracle (oracle.c) looks after each of them and knows true time.
 *
 * Memory: one struct sim for the life of a run.
 * Errors: sim_violation() notes what broke; the run ends at the next event.
 */
#ifndef HA_TESTS_LIB_SIM_SIM_H
#define HA_TESTS_LIB_SIM_SIM_H

#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/core/core.h"
#include "agent/core/membership/guides.h"
#include "agent/core/membership/rules_declare.h"
#include "raft/node.h"
#include "store/document/document_history.h"
#include "tests/lib/fs_mem.h"
#include "tests/lib/sim_events.h"

#define SIM_NODES_MAX HA_MEMBERS_MAX
#define SIM_DIR "/state"
#define SIM_BRANCHES_MAX 4096
#define SIM_REIGNS_MAX 8192
#define SIM_TERMS_MAX 65536
#define SIM_INDEX_MAX 65536
#define SIM_POOLERS_MAX 3
#define SIM_PLAN_MAX 96
#define SIM_VERSIONS_MAX 1024
#define SIM_TOKEN_DOCUMENT 0xd0c
#define SIM_LEAST_COUNT 5
#define SIM_RECORDS_MAX 1024
#define SIM_RECORD_BYTES 0x38
#define SIM_PIECE_BYTES 0x400
#define SIM_RULES_MAX 1000
#define SIM_COMMITS_MAX 65536
#define SIM_MILE_ALL (1U << 20) /* a last mile of so many bytes is never cut */
#define SIM_MS 1000             /* virtual time is in microseconds */

enum sim_event_kind {
    /* of the agent: wait while it is frozen, void when it died */
    SIM_MESSAGE = 0,
    SIM_RAFT_MESSAGE,
    SIM_DEATH,
    SIM_TIMER,
    SIM_RAFT_TICK,
    SIM_RAFT_TURN,
    SIM_RAFT_DISK,
    SIM_RAFT_VIEW,
    SIM_PROPOSED,
    SIM_PERSIST,
    SIM_CACHE,
    SIM_FACTS,
    SIM_LOOK,
    SIM_PG_DONE,
    SIM_UPGRADE,
    SIM_MILE,
    SIM_HOST_PROBED,
    SIM_STOP,
    SIM_EXIT,
    SIM_OF_AGENT, /* ---- */
    /* of PostgreSQL: wait while the whole node is frozen */
    SIM_PG_OP,
    SIM_PG_KILL,
    SIM_PG_GUARD,
    SIM_PG_WRITE,
    SIM_PG_PULL,
    SIM_PG_RELOAD,
    SIM_OF_NODE, /* ---- */
    /* of the world */
    SIM_BOOT,
    SIM_FAULT,
    SIM_FAULT_END,
    SIM_REDEPLOY,
    SIM_POOLERS,
};

/* A history of writes that left another one at `fork`. Data are a branch and a position. */
struct sim_branch {
    uint32_t timeline;
    int parent;
    uint64_t fork;
    uint64_t end;
};

struct sim_place {
    int branch;
    uint64_t lsn;
};

/* A walsender, by what it read last. */
struct sim_sender {
    bool is_on;
    bool is_named;
    uint32_t count;
    uint64_t serial;
    uint64_t flush;
};

struct sim_sync {
    struct sync_names told;
    uint64_t serial; /* of what is in the file */
    uint64_t checkpointer_serial;
    bool is_waiting_on; /* commits wait */
    uint64_t applied_version;
    struct sim_sender senders[SIM_NODES_MAX];
    uint64_t first_waiting_lsn;
    uint64_t waiting_lsn; /* the newest commit that waits, 0 = none */
    bool is_closed;
    bool awaits_replay; /* a test says so; only the agent sees it */
};

/* Values of the five hot-standby settings; 0 = not set. */
struct sim_least {
    uint32_t at[SIM_LEAST_COUNT];
};

/* The WAL record by which a primary announces them; it ends at that position. */
struct sim_record {
    int branch;
    uint64_t lsn;
    struct sim_least values;
};

struct sim_settings {
    struct sim_least control; /* of pg_control */
    struct sim_least running;
    unsigned n_replayed; /* of sim->records: those of other histories count as replayed */
    int64_t short_since; /* replay has paused at the last of them; 0 = it has not */
    char pending[PG_PENDING_MAX];
};

/* tests/sim/ailments.c says what each one is. */
enum sim_ailment {
    AIL_LOGINS_LOCKED = 0,
    AIL_SWEPT,
    AIL_SUPERUSER,
    AIL_DATABASE,
    AIL_GATEWAY_ROLES,
    AIL_SETTING_REFUSED,
    AIL_SYNC_NAMES,
    AIL_SYNC_COMMIT,
    AIL_NO_SNAPSHOT,
    AIL_REPLAY_BLOCKED,
    AIL_DELAYED,
    AIL_WAL_REMOVED,
    AIL_MUCH_TO_REPLAY,
    AIL_UNREADABLE,
    AIL_COPIES_FAIL,
    AIL_NO_ROOM,
    AIL_STATE_DISK_LOW,
    AIL_COUNT,
};

struct sim_scrub {
    struct scrub_wish wish;
    struct scrub_facts facts;
    int64_t ends_at;
    bool has_unread_bad_page; /* only a scrub finds it */
    bool hangs;
};

/* The conversion of the unlogged tables for a switchover. */
struct sim_unlogged {
    uint32_t id; /* of the wish that holds; 0 = none does */
    int64_t done_at;
};

struct sim_pg {
    uint8_t run;  /* enum pg_run */
    uint8_t data; /* enum pg_data: EMPTY, PRIMARY, STANDBY, TORN */
    uint64_t sysid;
    int branch;
    uint64_t lsn;
    uint64_t checkpoint_lsn;
    uint64_t reset_lsn;   /* of the record that pg_resetwal wrote */
    uint64_t bad_wal_lsn; /* the next recovery ends there; 0 = all pages are good */
    bool is_shut_down;
    bool is_in_recovery;
    bool is_streaming;
    char upstream[HA_ADDRESS_MAX];
    bool is_fresh_copy;
    bool has_old;
    bool has_bad_page; /* that its agent has confirmed */
    struct sim_scrub scrub;
    struct sim_unlogged unlogged;
    int32_t exit_status;
    uint8_t op;
    char op_from[HA_ADDRESS_MAX];
    uint32_t promote_to;     /* the number of the timeline that a promotion begins */
    uint64_t least_fork_lsn; /* on the lease page */
    uint64_t op_life;
    uint64_t work; /* what is seen of an operation's progress */
    uint64_t checkpoint_work;
    bool is_checkpoint_lost; /* it ends with a time-out */
    int64_t kill_at;         /* 0 = no kill under way */
    /* The lease page. */
    int64_t page_deadline_ms; /* on the node's clock, 0 = revoked */
    uint64_t page_reign;
    struct sim_sync sync;
    struct sim_settings settings;
    bool is_pulling; /* the two wheels turn */
    bool is_writing;
    bool is_held;        /* replay has paused: a setting is lower than the primary's was */
    bool waits_for_wal;  /* a test says so of a start that hangs */
    bool misses_wal;     /* and that its upstream has removed that WAL */
    bool is_paused;      /* by a user */
    bool is_hung;        /* it answers no canary, until it is started again */
    uint32_t delay_ms;   /* recovery_min_apply_delay */
    int64_t delayed_at;  /* it lost its stream: with a delay it asks for none for so long */
    bool has_unread_wal; /* and after a start it shows less WAL than it has */
    uint64_t unreplayed; /* of the WAL that a standby has */
    bool is_torn;    /* behind its last record it has a part of one, up to the end of the page */
    bool is_voided;  /* and its recovery can give that part up */
    bool is_damaged; /* its replay trails, and never passes the newest records that it has */
    /* The last mile lies in pg_wal up to here, and is not replayed yet; 0 = none does. */
    struct sim_place given;
};

struct sim_document {
    uint64_t era;
    uint64_t asked_life; /* of the agent that owes a person an answer; 0 = none does */
    uint64_t asked_era;
    unsigned change; /* the number of that one, from 1 */
    struct command command;
    struct document known; /* the newest that it has applied */
    struct document candidate;
};

/* A version of the document, and the change that made it; 0 = nobody has applied it. */
struct sim_version {
    unsigned change;
    uint32_t crc;
};

struct sim_upgrade {
    struct upgrade_disk disk;
    struct upgrade_order order; /* of the job that runs */
    bool is_canceled;
    uint8_t failing_job; /* a test says so */
    uint8_t major;       /* of the programs that the agent runs with; 0 = the old one */
    uint64_t n_acks;     /* of all servers, when the data were converted */
};

struct sim_mile {
    struct mile_job job;
    int64_t asked_at;
    int branch;    /* of the piece that is written */
    uint8_t fails; /* a test says so of this kind of job, */
    bool hangs;    /* or that none ends */
};

#define SIM_EXIT_LEVEL 3 /* as agent/shell's */

struct sim_node {
    struct sim *sim;
    uint8_t self;
    char address[HA_ADDRESS_MAX];
    bool fits_one_copy; /* a test says so of its disk */
    bool is_reader;     /* as the next deploy lists it */
    bool is_wanted;     /* someone starts it again when it ends */
    bool is_on;         /* the agent lives */
    bool is_ending;
    bool is_killed;     /* and its guardian has the death certificate still */
    bool is_restarting; /* stops by plan, comes back with another environment */
    uint64_t life;
    uint8_t level;   /* the highest that its program speaks */
    bool is_refused; /* that program is too old: the next start is with the later one */
    int64_t agent_frozen_until;
    int64_t node_frozen_until;
    /* clock: local ms = clock_base + (now - clock_zero) * (1 + ppm) */
    int64_t clock_base;
    int64_t clock_zero;
    int64_t ppm;

    struct core_config config;
    struct core core;
    struct guides guides;
    int64_t timer_at; /* 0 = none */
    int exit_status;  /* of the agent's last end, -1 = it runs */
    uint64_t n_replies;
    char answer[400]; /* the newest of them */
    int last_reply_rc;
    uint64_t max_reign;
    bool is_facts_due;
    bool is_watched;

    struct fs_mem *disk;
    bool is_disk_hurt;   /* a fault was injected: it may end for that */
    unsigned n_disk_bad; /* faults of it that go on */
    int64_t slow_disk_until;
    bool is_persisting;
    struct durable persist;
    struct durable saved; /* as durable_save() said */
    bool has_saved;
    int64_t promised_until; /* true time: when the last promise ends that the dead agent gave */
    struct state cache;
    uint64_t cache_index;
    bool is_cache_due;

    struct raft_env env;
    struct raft_node *raft;
    bool is_outdated; /* a test has it meet a log that its program cannot read */
    struct raft_disk_job *job;
    unsigned tick_ms;
    bool is_ticking;
    bool is_turn_due;

    struct sim_pg pg;
    bool is_kill_stuck;       /* its PostgreSQL does not die, as in a wait for a dead disk */
    bool is_op_hanging;       /* the operation that its PostgreSQL runs, or the next, never ends */
    bool is_start_broken;     /* its PostgreSQL does not start, nor initdb end well */
    bool is_stream_cut;       /* its PostgreSQL reaches no other; its agent does */
    bool is_disk_low;         /* of its PostgreSQL */
    bool has_canary;          /* else a test says what is observed of its server */
    bool is_gone;             /* off until the cluster has a primary without it */
    bool has_own_file;        /* a boot does not get the world's declaration */
    struct restart_mark mark; /* in the run directory of a plain machine; a container's is new */
    int64_t start_us;         /* its next start as a standby takes so much longer */
    bool is_vetoing;          /* its pre_promote hook says no, */
    bool is_aside;            /* and so it counts as nofailover */
    int64_t booted_at;
    bool ails[AIL_COUNT];
    uint8_t n_slots_uncopied;  /* as a standby; only unit tests set it */
    bool knows_logical_slot;   /* the same: of its primary, and without a copy */
    struct sim_least deployed; /* as its environment says, */
    struct sim_least declared; /* the document that it knows, */
    struct sim_least altered;  /* and ALTER SYSTEM */
    struct sim_document document;
    struct sim_upgrade upgrade;
    struct sim_mile mile;
    int64_t probed_at;
    int64_t bare_since; /* its primary runs without a lease, and the agent could end it; 0 = no */
    int64_t link_at[SIM_NODES_MAX]; /* when the newest ordered message to each arrives */
};

enum sim_fault_kind {
    FAULT_ISOLATE = 0,
    FAULT_ONE_WAY_OUT,
    FAULT_ONE_WAY_IN,
    FAULT_PAIR,
    FAULT_LOSS,
    FAULT_DELAY,
    FAULT_DOUBLE,
    FAULT_AGENT_KILL,
    FAULT_POWER,
    FAULT_POWER_ALL,
    FAULT_FREEZE_AGENT,
    FAULT_FREEZE_NODE,
    FAULT_HIDDEN_PAUSE,
    FAULT_DISK_SLOW,
    FAULT_DISK_FULL,
    FAULT_DISK_ERROR,
    FAULT_DISK_LOST,
    FAULT_PG_CRASH,
    FAULT_DECLARE,
    FAULT_PAUSE,
    FAULT_REDEPLOY,
    FAULT_RESTART,
    FAULT_PG_RESTART,
    FAULT_MEMBERS,
    FAULT_PG_HANG,
    /* tests/sim/lasting.c */
    FAULT_START_BROKEN,
    FAULT_PG_SICK,
    FAULT_PG_DISK_LOW,
    FAULT_REPLAY_STOPS,
    FAULT_KILL_STUCK,
    FAULT_STREAM_CUT,
    FAULT_GONE,
    FAULT_SUCCESSOR_GONE,
    FAULT_TAGS,    /* tests/sim/tags.c; not drawn with the others */
    FAULT_AILMENT, /* tests/sim/ailments.c */
    /* tests/sim/settings.c */
    FAULT_SETTING,
    FAULT_APPLY,
    FAULT_LEADER_DIES,
    /* tests/sim/commits.c */
    FAULT_LAG,
    FAULT_SLOW_START,
    FAULT_WAL_DAMAGED,
    FAULT_VETO,
    FAULT_KIND_COUNT,
};

struct sim_fault {
    int64_t at;
    int64_t length;
    uint8_t kind; /* enum sim_fault_kind */
    uint8_t node;
    uint8_t other;
    uint32_t number;
    bool is_left_out;
};

/* What a gateway does when it is asked to hold. */
enum sim_mood {
    MOOD_PROMPT = 0,
    MOOD_LATE,
    MOOD_BUSY, /* a transaction never ends */
    MOOD_SILENT,
    MOOD_DIES,
    MOOD_DEAD,
};

struct sim_pooler {
    uint8_t mood; /* enum sim_mood; drawn for each hold, unless the world is staged */
    bool takes_notice;
    uint64_t life_of[SIM_NODES_MAX]; /* of the agent that has its stream */
    uint64_t hold_id;                /* the last one that it saw, */
    uint64_t quiet_id;               /* and that it was quiet for */
    uint64_t reign;
    uint8_t asker;
    int64_t since;
    int64_t until;      /* 0 = it does not hold */
    uint64_t n_exposed; /* looks at which there was no primary, and it was not quiet */
};

/* What the oracle knows of S2. */
struct sim_commits {
    unsigned n;
    struct sim_place acked[SIM_COMMITS_MAX];
    int64_t looked_at;
    int64_t disturbed_at;    /* when a link, a process or a disk was last impaired */
    int64_t all_down_at;     /* and when no agent ran */
    int64_t cuts_stay_since; /* nothing but links and ports has been impaired since; or 0 */
    uint64_t accepted_reign; /* the newest that an accept or a force began */
    struct sim_place owed;   /* the newest commit that the last member to be appointed had */
    uint64_t owed_by;
    uint64_t owed_reign;
    uint64_t opened_reign;     /* the newest, as far as anybody has applied */
    struct sim_place promised; /* an agent has said that the next reign will have it, */
    uint64_t promised_reign;
    const char *promised_by;      /* in these words */
    bool has_lost_wal;            /* a member has lost WAL that it had synced, */
    bool has_lied[SIM_NODES_MAX]; /* and which one */
    bool has_bad_storage;         /* so that no agent can know all that a primary wrote */
};

/* Is told of each of these just before the agent acts on it. Any may be NULL. */
struct sim_observer {
    void (*on_boot)(struct sim_node *n);
    void (*on_event)(struct sim_node *n, const struct event *e);
    void (*on_end)(struct sim_node *n);
    void (*on_promoted)(struct sim_node *n);
    void (*on_ack)(struct sim_node *n, uint64_t lsn);
    void (*on_replace)(struct sim_node *n, const struct sim_node *source);
};

#define SIM_OBSERVE(sim, what, ...)                                                                \
    do {                                                                                           \
        if ((sim)->observer != NULL && (sim)->observer->what != NULL) {                            \
            (sim)->observer->what(__VA_ARGS__);                                                    \
        }                                                                                          \
    } while (0)

struct sim {
    uint64_t seed;
    uint64_t chance;
    bool is_trace;
    /* Nothing but what the test says: every draw that decides on trouble decides against it, every
     * duration is an ordinary one, and an agent that ended is started by the test. */
    bool is_staged;
    int64_t now;
    uint64_t n_steps;
    struct sim_events events;

    uint8_t n;
    struct sim_node nodes[SIM_NODES_MAX];
    struct declaration declaration; /* that the next start of each agent finds */
    bool is_member[SIM_NODES_MAX];
    bool has_readers;  /* and members turn from voters to readers and back */
    bool has_commands; /* members are changed by hactl members, or by the job's list */
    bool has_guardian;
    int64_t convert_us;     /* what the conversion of unlogged tables takes; 0 = there are none */
    bool has_link_lists;    /* an agent hears only those whom link_admits() */
    bool has_hidden_pauses; /* of which no clock tells: only synchronous commits are safe then */
    bool is_calm;           /* the faults are over */
    bool is_mixed;          /* each start is with one of two versions of the program, */
    bool is_updated;        /* and from now on with the later one */

    unsigned lose_percent;
    unsigned double_percent;
    int64_t delay_max;                          /* us */
    unsigned cut[SIM_NODES_MAX][SIM_NODES_MAX]; /* how many faults cut from -> to */
    /* A firewall between them drops what goes to one port. */
    bool is_agent_shut[SIM_NODES_MAX][SIM_NODES_MAX];
    bool is_postgres_shut[SIM_NODES_MAX][SIM_NODES_MAX];

    void (*on_fault)(struct sim *sim, const struct sim_event *e);
    void (*on_reply)(struct sim_node *n, const struct effect *e); /* may be NULL */
    const struct sim_observer *observer;                          /* may be NULL */
    struct sim_fault plan[SIM_PLAN_MAX];
    unsigned n_plan;
    int64_t faults_end;
    unsigned n_disks_lost;
    int64_t hangs_us; /* the longest time that an operation which hung is waited for */
    bool is_redeploying;
    bool has_lasting_fault; /* one that may need an operator under any policy */

    unsigned n_poolers;
    struct sim_pooler poolers[SIM_POOLERS_MAX];

    int n_branches;
    struct sim_branch branches[SIM_BRANCHES_MAX];
    uint64_t sysids;

    bool has_settings;         /* they are changed in this world */
    struct sim_least deployed; /* that the next start of each agent finds */
    unsigned n_records;
    struct sim_record records[SIM_RECORDS_MAX];

    struct sim_node *other_site; /* a server without an agent, or NULL: tests/sim/site.c */
    bool may_write;              /* with one: an operator has begun to promote this cluster, */
    bool is_site_forced;         /* or to demote it by force */
    struct {
        int branch;
        uint64_t lsn;
    } site_last; /* the end of the other site's WAL, if it was demoted; else 0 */

    struct effect_list effects;

    /* What the oracle knows. */
    bool is_broken;
    char broken[400];
    bool has_fired[SIM_RULES_MAX];
    uint64_t era; /* all below is of this one */
    uint64_t entry_at[SIM_INDEX_MAX];
    uint64_t state_at[SIM_INDEX_MAX]; /* behind that entry */
    uint8_t level;                    /* in force, as far as anybody has applied */
    uint8_t level_proposed;           /* an old program may be the first to meet that command */
    struct sim_version versions[SIM_VERSIONS_MAX];
    uint64_t acked_version; /* the newest of which a person was told that it is in force */
    unsigned n_changes;
    bool is_refused_change[SIM_PLAN_MAX + 1];
    uint64_t leader_of[SIM_TERMS_MAX];
    uint64_t holder_of[SIM_REIGNS_MAX];
    bool has_served[SIM_REIGNS_MAX];
    struct {
        int branch;
        uint64_t lsn;
    } last_ack[SIM_REIGNS_MAX];
    uint8_t sync_count_of[SIM_REIGNS_MAX]; /* on record when that reign was appointed */
    struct state record; /* the newest that anybody applied of who has what is acknowledged */
    struct {
        int branch;
        uint64_t lsn;
    } sync_ack; /* the newest write that was acknowledged while a count was on record */
    uint64_t n_sync_acks;
    struct sim_commits commits;
    uint64_t acked_reign;
    uint8_t acked_node;
    uint64_t n_acks;
    uint64_t n_refused;
    int live_node; /* whose PostgreSQL could acknowledge after the last event, -1 = none */
};

uint64_t sim_random(struct sim *sim);
unsigned sim_below(struct sim *sim, unsigned n); /* 0 .. n - 1 */
int64_t sim_between(struct sim *sim, int64_t from, int64_t to);

/* ---- sim.c ---- */

/* An empty world. Its maker sets `n`, begins each node, and says what is declared. */
struct sim *sim_make(uint64_t seed);
void sim_init_node(struct sim *sim, unsigned i);
void sim_free(struct sim *sim);
/* Runs events until that moment. False when something broke. */
bool sim_run(struct sim *sim, int64_t until);
int64_t sim_local_ms(const struct sim_node *n);
/* When that node's clock shows it; at least one microsecond from now. */
int64_t sim_true_at(const struct sim_node *n, int64_t local_ms);
bool sim_reaches_agent(const struct sim *sim, unsigned from, unsigned to);
bool sim_reaches_postgres(const struct sim *sim, unsigned from, unsigned to);
struct sim_node *sim_node_at(struct sim *sim, const char *address);
void sim_trace(const struct sim *sim, const struct sim_node *n, const char *fmt, ...)
    HA_PRINTF(3, 4);
void sim_violation(struct sim *sim, const struct sim_node *n, const char *fmt, ...) HA_PRINTF(3, 4);

/* ---- agent.c: an agent's life ---- */

void agent_boot(struct sim_node *n);
/* The process dies; with its machine when the power goes. */
void agent_die(struct sim_node *n, bool with_power);
void agent_give(struct sim_node *n, struct event *event);
/* A running agent takes the tags of n->config. */
void agent_give_tags(struct sim_node *n);
void agent_on_event(struct sim_node *n, const struct sim_event *e);
void agent_push(struct sim_node *n, uint8_t kind, int64_t after, int rc);

/* ---- network.c: the messages of the agents and the world below Raft ---- */

void network_send(struct sim_node *from,
                  const char *to,
                  uint8_t kind,
                  uint8_t type,
                  const void *body,
                  size_t len);
void network_probe_host(struct sim_node *n, const char *address);
void network_init(struct sim_node *n);
/* Opens Raft on its disk and starts it; false when it cannot. */
bool network_raft_start(struct sim_node *n, const struct effect *e);
void network_raft_end(struct sim_node *n, bool with_power);
void network_on_event(struct sim_node *n, const struct sim_event *e);

/* ---- link.c ---- */

bool link_admits(struct sim_node *to, const struct sim_node *from);

/* ---- death.c: the death certificate ---- */

/* The seal of the run that begins. */
void death_on_boot(struct sim_node *n);
/* By the guardian, if the agent was killed. */
void death_send(struct sim_node *n);
void death_on_event(struct sim_node *n, const struct sim_event *e);

/* ---- versions.c: which version of the program runs where ---- */

/* To be called before each call into an agent: they share one process. */
void versions_enter(const struct sim_node *n);
void versions_on_boot(struct sim_node *n);
/* True when its program is older than the level in force, so that it may refuse to run. */
bool versions_refuse(struct sim_node *n);
void versions_on_proposal(struct sim *sim, const struct command *command);
void versions_on_state(struct sim_node *n, const struct state *state);
/* True when the last level is in force everywhere; `why` says what is missing. */
bool versions_are_updated(const struct sim *sim, char why[160]);

/* ---- postgres.c ---- */

void postgres_lose_data(struct sim_node *n);
/* The disk of a stopped server loses the end of its WAL; after that, pg_resetwal may run. */
void postgres_lose_wal(struct sim_node *n, uint64_t bytes);
void postgres_reset_wal(struct sim_node *n, uint64_t lost_bytes);
/* A stopped server gets the data that it had then. */
void postgres_restore(struct sim_node *n, const struct sim_pg *then);
/* A stopped primary is started without its agent, writes, and is stopped. */
void postgres_run_by_hand(struct sim_node *n, uint64_t bytes);
/* Without a look at the WAL, it can be told that the source's history lacks this place of `n`. */
bool
postgres_shows_fork(const struct sim_node *n, const struct sim_node *source, struct sim_place at);
void postgres_begin_op(struct sim_node *n, uint8_t op, const char *from);
/* The operation that runs ends in so long instead. */
void postgres_end_op_in(struct sim_node *n, int64_t after);
/* The operation that runs, or the next one, never ends by itself. */
void postgres_hang(struct sim_node *n);
void postgres_discard(struct sim_node *n);
/* So many clients write at once. */
void postgres_write(struct sim_node *n, unsigned n_clients);
void postgres_kill_in(struct sim_node *n, int64_t after);
void postgres_stop_dirty(struct sim_node *n, int exit_status, bool is_told);
void postgres_set_page(struct sim_node *n, int64_t deadline_ms, uint64_t reign);
void postgres_on_event(struct sim_node *n, const struct sim_event *e);
void postgres_facts(const struct sim_node *n, struct pg_facts *facts);
bool postgres_is_live(const struct sim_node *n);
/* True when position (b, l) lies in the history that ends at (of, end). */
bool postgres_is_prefix(const struct sim *sim, int of, uint64_t end, int b, uint64_t l);

/* The timelines of its data, as their history file has them. */
void postgres_history(const struct sim_node *n, struct site_history *out);
/* The other site's server: its first data, its writes, a copy of a member's data. */
void postgres_other_begin(struct sim_node *other);
void postgres_other_write(struct sim_node *other, uint64_t bytes);
void postgres_other_copy(struct sim_node *other, const struct sim_node *from);
/* It begins a timeline with a number that is so much higher; `loses`: before its newest WAL. */
void postgres_other_promote(struct sim_node *other, uint32_t step, bool loses);

/* ---- settings.c: the hot-standby settings ---- */

extern const char *const SIM_LEAST_NAMES[SIM_LEAST_COUNT];

/* What its next start as a primary would use. */
struct sim_least settings_configured(const struct sim_node *n);
struct sim_least settings_greater(struct sim_least a, const struct sim_least *b);
bool settings_equal(struct sim_least a, const struct sim_least *b);
void settings_on_start(struct sim_node *n);
/* The WAL that this primary has just written announces the values that it runs with. */
void settings_note_record(struct sim_node *n);
/* A standby replays the WAL that it has. False when it pauses, or has paused, for a setting. */
bool settings_replay(struct sim_node *n);
void settings_facts(const struct sim_node *n, struct pg_facts *facts);

/* ---- document.c ---- */

/* A person sets that setting through this agent: for all members, or `only` for one. */
void
document_change(struct sim_node *n, const struct sim_node *only, size_t setting, uint32_t value);
void document_on_reply(struct sim_node *n, int rc);
void document_on_applied(void *node, const struct state *state, const struct document_store *store);
/* Its state directory is lost. */
void document_forget(struct sim_node *n);
/* Of a cluster with a primary: all members have the same, with every acknowledged change. */
bool document_is_everywhere(const struct sim *sim, char why[160]);

/* ---- upgrade.c ---- */

uint32_t upgrade_programs(const struct sim_node *n);
void upgrade_on_boot(struct sim_node *n);
void upgrade_begin_job(struct sim_node *n, const struct upgrade_order *order);
void upgrade_end_job(struct sim_node *n);
/* The oracle, when that server acknowledges a write. */
void upgrade_check_ack(struct sim_node *n);

/* ---- mile.c ---- */

void mile_begin_job(struct sim_node *n, const struct mile_job *job);
void mile_end_job(struct sim_node *n);
/* A standby replays what it was given. */
void mile_replay(struct sim_node *n);
/* The oracle: before it streams from `up`, after its promotion, and of each status. */
void mile_check_stream(struct sim_node *n, const struct sim_node *up);
void mile_check_promoted(struct sim_node *n, const struct reign_row *row);
void mile_check_offer(struct sim_node *n, const struct mile_offer *offer);

/* ---- ailments.c ---- */

void ailments_facts(const struct sim_node *n, struct pg_facts *facts);
/* Nobody can stream or copy from it. */
bool ailments_refuse_senders(const struct sim_node *n);

/* ---- scrub.c ---- */

void scrub_tell(struct sim_node *n, const struct scrub_wish *wish);
/* With each look at the server. */
void scrub_go_on(struct sim_node *n);
void scrub_on_copy(struct sim_node *n, const struct sim_node *from);

/* ---- unlogged.c ---- */

void unlogged_tell(struct sim_node *n, const struct unlogged_wish *wish);
void unlogged_facts(const struct sim_node *n, struct pg_facts *f);

/* ---- poolers.c ---- */

void poolers_start(struct sim *sim, unsigned n);
void poolers_look(struct sim *sim);
/* The oracle, after each step of that agent. */
void poolers_check(struct sim_node *n);

/* ---- sync.c ---- */

void sync_tell(struct sim_node *n, const struct sync_names *names);
void sync_on_start(struct sim_node *n);
void sync_on_stop(struct sim_node *n);
void sync_on_reload(struct sim_node *n, unsigned part);
void sync_on_flush(struct sim_node *n, unsigned standby, uint64_t lsn);
void sync_on_leave(struct sim_node *standby);
bool sync_waits(struct sim_node *n);
void sync_facts(struct sim_node *n, struct pg_sync *out);

/* ---- oracle.c ---- */

/* That member goes on alone: what the others have of the era before does not count any more. */
void oracle_on_force(struct sim_node *n);
void oracle_on_apply(struct sim_node *n, uint64_t index, const void *bytes, size_t len);
void oracle_on_view(struct sim_node *n, const struct raft_view *view);
void oracle_on_state(struct sim_node *n, const struct state *state, uint64_t index);
void oracle_on_effect(struct sim_node *n, const struct effect *e);
void oracle_on_load(struct sim_node *n, const struct durable *loaded);
void oracle_on_ack(struct sim_node *n, uint64_t lsn);
void oracle_on_promoted(struct sim_node *n);
void oracle_after_event(struct sim *sim);
/* oracle_commits.c: S2 */
void commits_look(struct sim *sim);
void commits_on_ack(struct sim_node *n, uint64_t lsn);
void commits_on_appoint(struct sim_node *governor, const struct command *command);
void commits_on_state(struct sim_node *n, const struct state *s);
bool commits_lacks(const struct sim_node *n, struct sim_place commit);
/* oracle_words.c: the sentences that reassure */
void words_after_step(struct sim_node *n);
void words_on_appoint(struct sim_node *governor, const struct command *command);
void words_on_state(struct sim_node *n, const struct state *s);
/* oracle_sync.c: INV-9 */
void oracle_on_record(struct sim_node *n, const struct state *s);
void oracle_check_known(struct sim_node *n);
void oracle_check_floor(struct sim_node *n, uint32_t count);
void oracle_check_follow(struct sim_node *n, const char *from);
/* Index of the one primary that all members follow, or -1; `why` says what is missing. */
int oracle_healthy(struct sim *sim, char why[160]);

#endif
