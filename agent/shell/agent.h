/*
 * agent.h - one running agent: the core in the middle, the world around it.
 *
 * world -> events (events.c) -> core (step.c) -> effects (effects.c) -> world. The shell
 * never branches on cluster policy.
 *
 * Threads: the loop's; the durable record is written in the thread pool.
 * Memory:  one struct agent for the life of the process.
 */
#ifndef HA_SHELL_AGENT_H
#define HA_SHELL_AGENT_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "agent/api/api.h"
#include "agent/api/api_cache.h"
#include "agent/api/metrics/api_figures.h"
#include "agent/api/patroni/patroni_verbs.h"
#include "agent/audit/trail.h"
#include "agent/config/config.h"
#include "agent/core/core.h"
#include "agent/core/membership/guides.h"
#include "agent/log/log.h"
#include "agent/net/http/http.h"
#include "agent/net/peer/peer.h"
#include "agent/pcp/gateway.h"
#include "agent/postgres/activity/pg_activity.h"
#include "agent/postgres/postgres.h"
#include "base/system/offload.h"
#include "fence/death_file.h"
#include "fence/lease_page.h"
#include "raft/consensus.h"
#include "trust/requests/http_auth.h"

#define AGENT_REPLIES_MAX 16
#define AGENT_TOKEN_SIGNAL (AGENT_REPLIES_MAX + 1)   /* who waits for the answer is the log */
#define AGENT_TOKEN_DOCUMENT (AGENT_REPLIES_MAX + 2) /* agent->edit waits */
#define AGENT_TOKEN_SCHEDULE (AGENT_REPLIES_MAX + 3) /* a proposal of schedule.c */
#define AGENT_TOKEN_SCHEDULED_RESTART (AGENT_REPLIES_MAX + 4)
#define AGENT_TOKEN_MIGRATION (AGENT_REPLIES_MAX + 5)
#define AGENT_TOKEN_BACKUP (AGENT_REPLIES_MAX + 9) /* a proposal of backup.c */
#define AGENT_LOCK_FILE "lock"                     /* in the state directory */
#define AGENT_SIGNALS_MAX 64
#define AGENT_WATCHERS_MAX 16

/* What this member keeps, or what the cluster says, is of a level that this program does not speak:
 * another image must be started here. docs/troubleshooting.md */
#define AGENT_EXIT_LEVEL 3

struct queued_event; /* step.c */

/* A request, as the audit has it. */
struct agent_asked {
    enum http_role role; /* that was checked; anyone on an open page */
    enum audit_source source;
    struct audit_record record;
};

/* The newest base backup or rewind in the audit. */
struct agent_rebuild_audit {
    struct audit_record start;
    struct audit_record failure; /* without an outcome, the next try is recorded in any case */
};

/* Somebody who waits for an answer. */
struct agent_reply {
    struct agent_asked asked;
    bool is_used;
    struct http_ticket ticket;
    struct patroni_asked patroni; /* PATRONI_NONE for a request below /hawser */
};

/* A reading of the secrets' files. While it is busy, its results belong to the thread pool. */
struct agent_rotation {
    struct offload work;
    bool is_due;                 /* it was asked for again meanwhile */
    char fault[HA_ERR_TEXT_MAX]; /* of the last reading that ended; the loop's */
    struct secrets next;
    unsigned changed;
    struct err err;
};

/* tuning.c. While it is busy, `file`, `rc` and `err` belong to the thread pool. */
struct agent_tuning {
    struct offload work;
    bool is_due;
    struct config_file file;
    int rc;
    struct err err;
    char problem[HA_ERR_TEXT_MAX];      /* why the declared settings are not in force, */
    char file_problem[HA_ERR_TEXT_MAX]; /* and why those of the file are not; "" = they are */
    struct core_config of_core;         /* what the core was given last */
};

enum promotion_state {
    PROMOTION_NONE = 0,
    PROMOTION_DUE,    /* the core has ordered it, and pre_promote is not started yet */
    PROMOTION_ASKING, /* pre_promote runs */
};

/* promotion.c */
struct agent_promotion {
    enum promotion_state state;
    uint32_t timeline; /* for postgres_promote() */
    uint32_t next;
    bool is_aside; /* after a veto: the core must not take this member for a candidate */
    unsigned n_vetoes;
    uint64_t vetoed_reign;
    struct mono vetoed_at;
    struct mono aside_until;
    char problem[HA_ERR_TEXT_MAX]; /* for the status while it stands aside, else "" */
};

struct agent;

struct agent_stream {
    struct http_ticket ticket;
    char gateway[POOLER_NAME_MAX]; /* "" = it only listens */
    bool takes_notice;
};

/* stream.c */
struct agent_streams {
    struct api_view (*view)(const struct agent *agent); /* what a line is rendered from */
    size_t n;
    struct agent_stream at[POOLERS_MAX];
    uint64_t digest; /* of the last line */
    struct mono sent_at;
};

struct agent_watcher {
    bool has_details; /* it has logged in */
    struct http_ticket ticket;
    struct mono since;
    char address[HTTP_ADDRESS_MAX];
};

/* watch.c */
struct agent_watchers {
    size_t n;
    struct agent_watcher at[AGENT_WATCHERS_MAX];
    uint64_t digest; /* of the last line */
    struct mono sent_at;
};

/* at_risk.c */
struct agent_at_risk {
    uv_timer_t timer;
    uint64_t until_ms;
    bool has_looked;
    size_t n;
    struct http_ticket tickets[AGENT_REPLIES_MAX];
};

/* findings/activity.c */
struct agent_activity {
    struct api_board *board;
    int64_t asked_ms;
    int64_t measured_ms;
    size_t n;
    struct agent_activity_request {
        struct http_ticket ticket;
        char application[PG_ACTIVITY_NAME_MAX];
    } requests[AGENT_REPLIES_MAX]; /* the server is being measured for the first one */
};

struct agent {
    uv_loop_t loop;
    struct config config;
    struct agent_rotation rotation;
    struct agent_tuning tuning;
    struct core core;
    struct effect_list effects;
    /* What carries them out: most of it ends as another event, so step.c must not know it. */
    void (*run_effects)(struct agent *agent, const struct effect_list *effects);

    struct peer_link *link;
    struct consensus *consensus;
    struct effect raft_again; /* how it is started when the one before is closed */
    struct postgres *postgres;
    struct agent_document *document;  /* document.c */
    struct agent_edit *edit;          /* document_edit.c; NULL = none is under way */
    struct agent_schedule *schedule;  /* schedule.c */
    struct backup_open *backup_open;  /* backup_open.c */
    struct agent_diverged *diverged;  /* diverged.c */
    struct raft_offline *waiting_log; /* move_disk.c; NULL unless the core awaits a move */
    bool restarts_for_move;           /* move_http.c */
    struct offload cluster_file_work; /* cluster_file.c, */
    uint64_t cluster_file_id;         /* and what it writes; 0 = nothing yet */
    uint32_t n_slot_losses;           /* that were announced */
    struct agent_backup *backup;      /* backup.c */
    struct backup_earlier *earlier;   /* backup_earlier.c */
    struct api_cache pages;
    struct api_figures figures;
    struct gateways *gateways; /* NULL without PGPOOL_HOSTS */
    struct http_server *http;
    struct http_auth auth;
    struct audit_trail *audit;
    struct agent_rebuild_audit audited_rebuild;
    const char *audit_problem;     /* NULL = none */
    struct agent_asked asked;      /* the request that is being handled */
    struct log_limit http_refused; /* strangers can fill a disk with lines */
    struct log_limit bad_message;
    struct agent_streams streams;
    struct agent_watchers watchers;
    struct agent_at_risk at_risk;
    struct agent_activity activity;
    struct agent_journal *journal; /* journal.c */
    struct agent_reports *reports; /* findings/reports.c */
    struct hooks *hooks;           /* NULL on a witness */
    struct agent_promotion promotion;

    void (*access_verdict)(struct agent *agent, const struct err *verdict); /* declared.c */

    struct trust_keeper trust; /* certificates.c */
    struct err trust_err;      /* why PostgreSQL has not got them */
    uv_timer_t trust_timer;

    struct lease_page page;
    uint64_t page_reign;
    char lease_path[CONFIG_PATH_MAX + 16];
    char pulse_path[CONFIG_PATH_MAX + 16];
    struct death_file death; /* death.c */
    int lock_fds[3];
    unsigned n_locks;

    uv_timer_t timer;
    uv_timer_t beat_timer;
    struct mono beat_at;                    /* of the status that was sent last */
    uv_signal_t signals[AGENT_SIGNALS_MAX]; /* signal n is at n - 1 */
    struct offload persist_work;
    struct durable persist_record;
    int persist_rc;
    struct offload cache_work; /* writes the state, or measures the space */
    struct state cache_state;
    uint64_t cache_index;
    struct state persist_cache; /* the copy that the pool works on */
    uint64_t persist_cache_index;
    bool is_cache_due;
    uv_timer_t space_timer;
    uint64_t space_free_bytes;  /* the pool's result */
    uint64_t space_total_bytes; /* 0 = not known */
    bool has_no_inodes;

    bool is_stepping; /* an event that comes meanwhile is queued */
    struct queued_event *first;
    struct queued_event *last;

    /* People that wait for an answer: token i + 1. */
    struct agent_reply replies[AGENT_REPLIES_MAX];

    char members[2 * HA_MEMBERS_MAX][HA_ADDRESS_MAX]; /* whom the link and PostgreSQL know */
    size_t n_members;
    struct guides guides;
    uint64_t members_published; /* digest of those in the run directory's file */
    bool is_address_published;
    size_t n_shunned; /* expelled addresses that are left out of them */

    bool is_ending;
    bool is_closed;     /* the link and the servers are gone: the core gets no more events */
    bool is_again;      /* when all is closed, the process starts again */
    uint8_t next_major; /* with this HA_PG_MAJOR; 0 = as it is */
    int exit_status;
    unsigned n_closing;
};

/* ---- step.c ---- */

/* Gives an event to the core and carries its effects out, or queues it while that goes on. */
void agent_event(struct agent *agent, const struct event *event);
void agent_tick(struct agent *agent);

/* ---- events.c ---- */

/* Wires the callbacks of link, consensus and PostgreSQL to events. */
struct peer_callbacks agent_peer_callbacks(struct agent *agent);
struct consensus_callbacks agent_consensus_callbacks(struct agent *agent);
struct postgres_callbacks agent_postgres_callbacks(struct agent *agent);

/* ---- effects.c ---- */

void agent_run_effects(struct agent *agent, const struct effect_list *effects);

/* ---- members.c ---- */

/* Link and PostgreSQL learn whom the environment and the cluster list. */
void agent_follow_members(struct agent *agent);

/* PostgreSQL's part learns to which standbys it makes trial connections (pg_trial.h). */
void agent_follow_standbys(struct agent *agent);

/* ---- memory.c: what the disk keeps for the core ---- */

void agent_persist(struct agent *agent, const struct durable *record);
void agent_remember_state(struct agent *agent, const struct state *state, uint64_t index);

/* EVENT_STATE_DISK once a second from now on. */
void agent_watch_space(struct agent *agent);

/* ---- web.c ---- */

int agent_web_open(struct agent *agent, struct err *err) HA_MUST_CHECK;
void agent_web_reply(struct agent *agent, uint64_t token, const struct err *outcome);

/* After each step: answers those who wait for the end of a switchover. */
void agent_web_follow(struct agent *agent);

/* ---- rotation.c ---- */

/* Reads the secrets' files again, and puts in force what has changed; or nothing, on a fault. */
void agent_read_secrets(struct agent *agent);
/* Tells PostgreSQL's part the gateways' logins: one for each generation of their secret. */
void agent_set_pooler(struct agent *agent);

/* ---- signals.c ---- */

/* Before there is a loop: only what means to stop the agent ends it. */
void agent_signals_ignore(void);
void agent_signals_open(struct agent *agent);

/* What became of the reload that a signal asked for. */
void agent_signal_reply(int rc, const char *text);

/* ---- gateways.c ---- */

int agent_gateways_open(struct agent *agent, struct err *err) HA_MUST_CHECK;
/* Refuses what agent_gateways_open() would, and opens nothing. */
int agent_gateways_check(const struct config *c, struct err *err) HA_MUST_CHECK;
void agent_gateway_run(struct agent *agent, const struct effect *e);

/* ---- end.c ---- */

/* No lease from now on; harmless where there is no page yet. */
void agent_revoke_lease(struct agent *agent);

/* Begins the end: everything is closed, then the loop runs out. */
void agent_end(struct agent *agent, int status);

/* For a start that has read HA_STATE_DIR: adds to an HA_ECORRUPT what to do. Returns `rc`. */
int agent_explain_damage(int rc, struct err *err);

#endif
