/*
 * pg_facts.h - what is known of the local PostgreSQL, as plain data.
 *
 * Filled by agent/postgres, read by the rules and sent to the peers inside a
 * status. LSNs are byte positions (the number behind PostgreSQL's "0/3000060").
 */
#ifndef HA_CORE_PG_FACTS_H
#define HA_CORE_PG_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/room_facts.h"
#include "agent/core/io/scrub_facts.h"
#include "agent/core/io/unlogged_facts.h"
#include "store/state/state.h"

enum pg_run {
    PG_RUN_UNKNOWN = 0, /* not looked yet, or in a state that only a later version knows */
    PG_RUN_STOPPED,     /* no process of ours; the volume's lock is ours, so none of anybody's */
    PG_RUN_STARTING,    /* its postmaster lives, and it is not up yet */
    PG_RUN_UP,          /* it takes connections, or would but for lacks_snapshot */
    PG_RUN_STOPPING,
    PG_RUN_COUNT,
};

enum pg_data {
    PG_DATA_UNKNOWN = 0,
    PG_DATA_EMPTY,   /* no PGDATA, or an empty directory */
    PG_DATA_PRIMARY, /* a data directory without standby.signal */
    PG_DATA_STANDBY, /* a data directory with standby.signal */
    PG_DATA_TORN,    /* pg_rewind began to change it and did not end: never started */
    PG_DATA_DAMAGED, /* something is there, but no control file that can be read */
    PG_DATA_UNCLEAR, /* what a later version says: there may be data; never sent */
    PG_DATA_COUNT,
};

/* Why a standby does not replay WAL that it has. */
enum pg_replay {
    PG_REPLAY_RUNS = 0, /* it does, or it has replayed all of it */
    PG_REPLAY_PAUSED,
    PG_REPLAY_DELAYED, /* by recovery_min_apply_delay */
    PG_REPLAY_BLOCKED, /* by a query */
    PG_REPLAY_UNCLEAR, /* for a reason that only a later version knows; never sent */
    PG_REPLAY_COUNT,
};

/* What a read on a standby gets, unless its session has chosen `any`. */
enum pg_reads {
    PG_READS_ANY = 0,
    PG_READS_FRESH,
    PG_READS_NO_PRIMARY, /* an error, but gateways keep it for the sessions that choose `any` */
    PG_READS_REFUSED,    /* it cannot ask the primary, or does not catch up */
    PG_READS_UNABLE,     /* this build of PostgreSQL does not let a read wait */
    PG_READS_UNCLEAR,    /* what a later version says; never sent */
};

static inline bool
pg_reads_fail(uint8_t reads)
{
    return reads == PG_READS_REFUSED || reads == PG_READS_UNABLE;
}

#define PG_LSN_PAGE_BYTES 8192
#define PG_LSN_HEADER_BYTES 40 /* of a page; the longer of the two */

/* PostgreSQL flushes and sends WAL up to the end of a record or of a page. */
static inline bool
pg_lsn_ends_record(uint64_t lsn)
{
    return lsn % PG_LSN_PAGE_BYTES > PG_LSN_HEADER_BYTES;
}

/* What keeps a session of the agent from its usual way into a server; bits. */
enum pg_detour {
    PG_DETOUR_ROLE = 1,     /* POSTGRES_USER cannot log in as a superuser */
    PG_DETOUR_DATABASE = 2, /* the database `postgres` is gone or closed */
};

/* Why no new session begins on a server that runs. */
enum pg_logins {
    PG_LOGINS_ANSWERED = 0, /* one does, or the reason is not known */
    PG_LOGINS_SWEPT,        /* its socket or its shared memory was removed */
    PG_LOGINS_LOCKED,       /* they wait for a lock on a catalog */
};

/* What keeps ordinary clients from writing to a primary that is otherwise well. */
enum pg_obstacle {
    PG_OBSTACLE_NONE = 0,
    PG_OBSTACLE_LIBRARY,
    PG_OBSTACLE_WRAPAROUND,
    PG_OBSTACLE_FULL,
    PG_OBSTACLE_READ_ONLY,
};

/* Where the files begin that a primary has not archived yet. */
struct pg_unarchived {
    uint64_t lsn;      /* of the first such segment; 0 = not said, or it has no archive */
    uint32_t timeline; /* of the first such history file */
};

#define PG_SLOTS_UNCHECKED UINT8_MAX /* it has not compared the slots since its start */

#define PG_PENDING_MAX 64
#define PG_FATAL_MAX 120
#define PG_REFUSAL_MAX 288 /* enough for a refusal with an IPv6 address and the longest names */

/* What is wrong with the settings of a server; of several, the first one here. */
enum pg_settings_fault {
    PG_SETTINGS_FINE = 0,
    PG_SETTINGS_SET_ASIDE, /* it did not start with these, and has the values of its last start */
    PG_SETTINGS_REFUSED,   /* declared, but this node's PostgreSQL does not accept them */
    PG_SETTINGS_FILE,      /* POSTGRESQL_CONF_FILE has become wrong; what it said before holds */
    PG_SETTINGS_UNREAD,    /* it ignores reloads */
    PG_SETTINGS_UNSAFE,    /* it runs with these, such as fsync=off */
    PG_SETTINGS_UNCLEAR,   /* what a later version says; never sent */
    PG_SETTINGS_FAULT_COUNT,
};

#define PG_FAULTY_MAX 40

/* Of these a standby needs at least what its primary has. */
/* clang-format off */
#define PG_LEAST_NAMES {"max_connections", "max_worker_processes", "max_wal_senders", \
                        "max_prepared_transactions", "max_locks_per_transaction"}
/* clang-format on */

/* Of a server that is up. Not said: all zero. Names are "a, b", or "a, ..." if there are more. */
struct pg_settings_facts {
    uint64_t version; /* of the document whose settings it has read */
    bool is_read;     /* it has read all that the agent has written, and the rest here is current */
    bool only_lowers; /* all that is pending lowers settings that its primary must lower first */
    uint8_t fault;    /* enum pg_settings_fault */
    uint8_t altered;  /* bit i = ALTER SYSTEM has set PG_LEAST_NAMES[i] */
    char faulty[PG_FAULTY_MAX];
    char pending[PG_PENDING_MAX]; /* these need a restart */
};

/* Commits that this member had beyond a fork of the cluster's history. Not said: all zero. */
struct pg_diverged_facts {
    uint32_t n_cases;
    uint32_t n_unsaved; /* of those: there was no room */
    uint64_t n_commits;
    /* Each case is the end of one of these timelines, as a failover has left it; 0 = not known. */
    uint32_t first_timeline;
    uint32_t last_timeline;
    /* Not sent: the last case that this run of the agent has found; "" = none. */
    char newest[16];
    uint64_t newest_commits;
};

/* Slots that people made, and that this member has lost lately. Not said: all zero. */
struct pg_lost_slots {
    uint32_t n;
    char names[PG_PENDING_MAX];
    bool are_given_up; /* all of them, to save the disk */
    /* Not sent: how often this run of the agent has found some, and the last ones. */
    uint32_t n_news;
    char newest[PG_PENDING_MAX];
    bool is_newest_given_up;
};

/* This member's trial connections to the standbys: see agent/postgres/replication/pg_trial.h. */
struct pg_trial_facts {
    bool is_made;     /* false for a reader, and for an agent of 0.5.0 */
    uint64_t reached; /* the standbys that have recently accepted one; bit i = members[i] */
    /* Not sent: the first standby at which they keep failing, and the error; "" = none. */
    char failed_at[HA_ADDRESS_MAX];
    char failure[PG_REFUSAL_MAX];
};

struct pg_facts {
    uint8_t run; /* enum pg_run */

/* NOLINTNEXTLINE(bugprone-macro-parentheses): it is the name of a field */
#define FIELD(type, name, wire, json) __typeof__(type) name;
#define INNER(name, wire, json)
#define MAY_END
#include "agent/core/io/pg_fields.def"
#undef FIELD
#undef INNER
#undef MAY_END

    /* While up (kept from the last answer); sent by INNER rows: */
    struct pg_lost_slots lost_slots;
    struct pg_unarchived unarchived; /* primary; also once it has stopped */
    struct pg_settings_facts settings;
    struct pg_diverged_facts diverged; /* also while stopped */
    struct room_facts room;
    struct pg_trial_facts trial;
    struct unlogged_facts unlogged;
    struct scrub_facts scrub; /* also while stopped */

    /* Of the own server only; the status message has no place for them: */
    uint64_t work;            /* grows while the processes of an operation do something */
    uint64_t checkpoint_work; /* grows while the checkpointer writes for a planned stop */
    /* A new stream begins at the start of a segment: how far it is while below `lsn`; else 0. */
    uint64_t refetched_lsn;
    bool waits_for_wal;    /* a standby that is starting has replayed all, and that is not enough */
    bool is_held;          /* replay has paused: a setting is lower than the primary's was */
    bool has_unread_wal;   /* delayed or held since its start: it may have WAL beyond `lsn` */
    bool awaits_replay;    /* a commit waits under remote_apply, or the whole server has that */
    bool is_replay_at_end; /* recovery finds no further record */
    uint8_t detours;       /* enum pg_detour, of the newest session that was tried */
    bool fails_gateways;   /* their roles or their lookup cannot be put right */
    uint8_t logins;        /* enum pg_logins */
    uint8_t obstacle;      /* enum pg_obstacle */
    uint64_t redo_lsn;     /* while stopped: where its recovery would begin */
    uint64_t lingers_lsn;  /* its shutdown checkpoint, while it does not end after it; else 0 */
    char refused[PG_PENDING_MAX]; /* settings of ALTER SYSTEM with which it did not start */
    char pending[PG_PENDING_MAX]; /* the setting that runs with another value than configured */

    /* PostgreSQL's words for why its upstream has lately let no WAL receiver in. Not sent. */
    char stream_refusal[PG_REFUSAL_MAX];

    bool has_archive_hole; /* of a primary: WAL that nobody has archived is lost. Not sent. */

    /* The members that lack WAL which this server has given up, as "a, b". Not sent. */
    char wal_given_up[PG_PENDING_MAX];

    /* Of its archiver, not sent: the files that wait; the first, if it fails or hangs. */
    uint32_t archiver_waiting;
    char archiver_fails_at[PG_PENDING_MAX];

    /* "DATABASE (VERSION, here VERSION)" of a collation that differs from the record. Not sent. */
    char stale_collation[PG_PENDING_MAX];

    /* While it starts: rate and rest of its replay, for people; "" = not known. Not sent. */
    char recovery[PG_PENDING_MAX];
};

#endif
