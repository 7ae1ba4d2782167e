/*
 * pulse_layout.h - the bytes of the pulse page: what a PostgreSQL server says of itself.
 *
 * The lease page in the other direction: the worker of ha_fence writes, the agent reads. The agent
 * makes a new file before each start of the server and keeps it open, so what it reads is of that
 * server. The file belongs to PostgreSQL's user, and superusers can write to it: the page is a
 * look, never a proof, and both sides read() and write() it, for a file that somebody cuts off ends
 * whoever has it mapped. A reader that meets a page half written finds a wrong sum, and keeps what
 * it had.
 *
 * Times in ns are of CLOCK_MONOTONIC, which the server shares with the agent that started it.
 *
 * The agent and ha_fence can come from different builds. What stands before `facts` means the same
 * in every version. A new field goes to the end of struct pulse: a reader takes what a shorter page
 * lacks as 0, and ignores what a longer one has more. Every other change is a new version. An agent
 * starts no PostgreSQL with a module that writes another one (pulse_page_check_writer()).
 *
 * libc only, and nothing that clashes with PostgreSQL's own headers.
 */
#ifndef HA_FENCE_PULSE_LAYOUT_H
#define HA_FENCE_PULSE_LAYOUT_H

#include <stddef.h>
#include <stdint.h>

#define PULSE_PAGE_MAGIC UINT64_C(0x45534c5550535748) /* "HWSPULSE" */
#define PULSE_PAGE_VERSION 1
#define PULSE_PAGE_SIZE_MAX 8192 /* that any program will write */
#define PULSE_ASK_SUFFIX ".ask"  /* a pipe beside the page: a byte in it asks for a beat now */
#define PULSE_ONLY "off"         /* as ha_fence.lease_file: the module fences nothing */
#define PULSE_WRITER_MAX 24
#define PULSE_PATH_MAX 1024
#define PULSE_NAMES_MAX 1024
#define PULSE_HOST_MAX 64
#define PULSE_TEXT_MAX 192
#define PULSE_LEAST_COUNT 5
#define PULSE_SENDERS_MAX 16
#define PULSE_SLOT_MAX 64
#define PULSE_NAME_MAX 64
#define PULSE_DIRECTORY_MAX 200
#define PULSE_LIMITS_MAX 8

/* State of the WAL receiver. */
enum pulse_receiver {
    PULSE_RECEIVER_NONE = 0,
    PULSE_RECEIVER_CONNECTING, /* a process is there, and no stream */
    PULSE_RECEIVER_STREAMING,
    PULSE_RECEIVER_WAITING, /* connected, and told to wait for orders */
};

/* What the startup process waits for. */
enum pulse_replay {
    PULSE_REPLAY_BUSY = 0,
    PULSE_REPLAY_AT_END, /* for WAL that is not there: it has replayed all that is */
    PULSE_REPLAY_PAUSED,
    PULSE_REPLAY_DELAYED,   /* for the end of recovery_min_apply_delay */
    PULSE_REPLAY_BLOCKED,   /* for a query that still needs what the next record removes */
    PULSE_REPLAY_RESTORING, /* for restore_command */
};

/* May a primary acknowledge? */
enum pulse_fence {
    PULSE_FENCE_OPEN = 0, /* it has a lease; or it is in recovery */
    PULSE_FENCE_CLOSED,
    PULSE_FENCE_MISFIT, /* its module cannot read the lease page of this agent */
};

/* synchronous_commit of a session that sets nothing. */
enum pulse_commit {
    PULSE_COMMIT_OTHER = 0,
    PULSE_COMMIT_OFF,
    PULSE_COMMIT_LOCAL,
    PULSE_COMMIT_REMOTE_WRITE,
    PULSE_COMMIT_ON,
    PULSE_COMMIT_REMOTE_APPLY,
};

/* What keeps ordinary clients from writing to a primary. */
enum pulse_obstacle {
    PULSE_OBSTACLE_NONE = 0,
    PULSE_OBSTACLE_LIBRARY,    /* each session ends at once: a library to preload is missing */
    PULSE_OBSTACLE_WRAPAROUND, /* it assigns no transaction IDs any more */
    PULSE_OBSTACLE_FULL,       /* for some seconds, only reserved connections have been free */
    PULSE_OBSTACLE_READ_ONLY,  /* default_transaction_read_only, for the whole server */
};

/* The canary: a WAL record that is written and flushed, without a session. */
struct pulse_canary {
    uint64_t n_done;
    uint64_t began_ns; /* of the one under way; 0 = none is */
    uint64_t done_ns;  /* when the last one was on disk */
    uint64_t took_ns;  /* that one */
};

/* A WAL sender that streams to a member. */
struct pulse_sender {
    char slot[PULSE_SLOT_MAX]; /* "" = none */
    uint64_t flushed_lsn;      /* by that standby */
};

/* Committed transactions that may have changed what gateways log in with; they wrap around. */
struct pulse_changes {
    uint32_t n_access; /* roles, databases, extensions, or who may connect */
    uint32_t n_lookup; /* the function that looks roles up, in any database */
};

/* For monitors only: nothing is decided by it. Times are Unix time; 0 = not known. */
struct pulse_about {
    uint64_t started_us;  /* pg_postmaster_start_time() */
    uint64_t replayed_us; /* pg_last_xact_replay_timestamp() */
    uint32_t version;     /* server_version_num */
    uint32_t has_restore_command;
};

/* What the fence has stopped since the server was started; for monitors only. */
struct pulse_fenced {
    uint64_t n_refused; /* commands */
    uint64_t n_cut;     /* connections */
};

/* What a read on a standby gets, unless its session has chosen `any`. */
enum pulse_reads_state {
    PULSE_READS_ANY = 0,
    PULSE_READS_FRESH,
    PULSE_READS_NO_PRIMARY, /* an error, because there is no primary to ask */
    PULSE_READS_REFUSED,    /* one has waited in vain, and the standby has not caught up since */
    PULSE_READS_UNABLE,     /* sessions cannot be made to wait, so all fresh reads fail */
};

/* Fresh reads since the server was started. */
struct pulse_reads {
    uint64_t state; /* enum pulse_reads_state */
    uint64_t n_waits;
    uint64_t waited_us;
    uint64_t n_refused;
    uint64_t unused; /* so that the later fields keep their places */
};

/* What the reserve means for a primary's statements (base/reserve.h). */
enum pulse_room_stage {
    PULSE_ROOM_PLENTY = 0, /* or there is no reserve */
    PULSE_ROOM_LEAN,
    PULSE_ROOM_NO_LARGE,
    PULSE_ROOM_NO_ROWS,
    PULSE_ROOM_UNWATCHED, /* the module cannot see files grow in this build of PostgreSQL */
};

struct pulse_room {
    uint32_t stage;     /* enum pulse_room_stage */
    int32_t disk;       /* that decides it: a place in the lease page's `rooms`; -1 = the own */
    uint64_t failed_ns; /* when a statement last failed for want of room; 0 = none has */
    char failed_in[PULSE_NAME_MAX]; /* its database */
};

/* CREATE TABLESPACE waits to hear whether the standbys have this directory. */
struct pulse_directory {
    uint64_t question; /* a number of 32 bits for the answer; 0 = nobody waits */
    char path[PULSE_DIRECTORY_MAX];
};

/* The role that has the most sessions on a primary. */
struct pulse_sessions {
    uint64_t n;
    char role[PULSE_NAME_MAX];
};

/* A role or a database whose CONNECTION LIMIT has refused a login. The other OID is 0. */
struct pulse_limit {
    uint32_t role;
    uint32_t database;
    uint64_t refused_ns; /* the last time; 0 = this entry is unused */
    uint64_t n_resting;  /* its pooled connections that would close for a login */
};

struct pulse_pressure {
    uint64_t is_lock_awaited; /* by a client; advisory locks and virtual IDs do not count */
    struct pulse_limit limits[PULSE_LIMITS_MAX];
};

struct pulse {
    uint64_t beats;    /* counts up with every page that is written */
    uint64_t began_ns; /* all below was looked at after this moment */
    int32_t postmaster_pid;
    int32_t worker_pid;
    uint64_t sysid;

    uint32_t is_open; /* it takes connections, also as a standby */
    uint32_t is_in_recovery;
    uint32_t fence;    /* enum pulse_fence */
    uint32_t timeline; /* primary: of the WAL it writes; standby: of what it replayed last */
    uint32_t checkpoint_timeline; /* primary: of its latest checkpoint; 0 = not known yet */
    uint32_t segment_bytes;       /* of WAL */
    uint64_t flushed_lsn;         /* primary; 0 = not one */
    uint64_t replayed_lsn;        /* standby, and a server in crash recovery; so all that follow */
    uint64_t received_lsn;        /* flushed by a WAL receiver; 0 = none since the server started */
    uint32_t received_timeline;   /* while connected, or ahead of the replay; else 0 */
    uint32_t replay;              /* enum pulse_replay */
    uint32_t receiver;            /* enum pulse_receiver */
    int32_t receiver_pid;         /* 0 = there is no such process */

    uint32_t synchronous_commit; /* enum pulse_commit */
    uint32_t least
        [PULSE_LEAST_COUNT]; /* settings, in the order of agent/postgres/datadir/pg_control.h */
    struct pulse_canary canary;

    char fence_text[PULSE_TEXT_MAX];  /* what the fence says of its lease */
    char sender_host[PULSE_HOST_MAX]; /* from whom it streams */
    char sync_names[PULSE_NAMES_MAX]; /* synchronous_standby_names; cut where longer */
    char lease_file[PULSE_PATH_MAX];  /* that the fence looks at */

    uint32_t n_member_slots;        /* the agent's, that still hold their WAL */
    uint32_t has_only_member_slots; /* it has no other ones, but temporary ones */
    uint32_t archives_as_primary;   /* archive_mode is `on`: neither `off` nor `always` */
    uint32_t n_locked_logins;       /* new sessions that wait for a lock on a catalog */
    uint32_t tells_senders; /* all are in `senders`, as they were after flushed_lsn was read */
    struct pulse_sender senders[PULSE_SENDERS_MAX];
    struct pulse_changes changes;

    uint64_t settings_sum;   /* of the list of settings: pulse_settings_sum() */
    uint64_t settings_bytes; /* its length; 0 = there is none */

    struct pulse_about about;
    struct pulse_fenced fenced;

    uint64_t obstacle; /* enum pulse_obstacle */

    uint64_t slots_sum; /* changes with the slots of users; its lower half is not 0 */

    uint64_t awaits_replay; /* primary: some commit waits under remote_apply */

    struct pulse_reads reads;

    struct pulse_room room;
    struct pulse_directory directory;
    struct pulse_sessions sessions;

    uint64_t written_lsn; /* by the WAL receiver, also of WAL that the standby had before */

    struct pulse_pressure pressure;
};

/* The byte with which the agent asks for a beat. */
enum pulse_ask {
    PULSE_ASK_NOW = 0,
    PULSE_ASK_AT_REST, /* and it needs no other one before it asks again, within PULSE_REST_MS */
};

#define PULSE_REST_MS 350

/*
 * The list of settings lies in the same file, at PULSE_SETTINGS_AT, and is written after each
 * reload. It has every setting that a file or the command line gives, or that waits for a restart:
 * one byte of enum pulse_setting, then name, running value and source file, each with a NUL.
 */
#define PULSE_SETTINGS_AT PULSE_PAGE_SIZE_MAX
#define PULSE_SETTINGS_MAX 262144
#define PULSE_VALUE_MAX 2048 /* with its NUL; a longer one is cut */

enum pulse_setting {
    PULSE_SETTING_IN_FORCE = '=',
    PULSE_SETTING_PENDING = '!', /* its files say something that needs a restart */
};

struct pulse_layout {
    uint64_t magic;
    uint32_t version;
    uint32_t size;                 /* of the whole page */
    uint64_t sum;                  /* of all that follows: pulse_sum() */
    char writer[PULSE_WRITER_MAX]; /* HAWSER_VERSION of the module, for people */
    struct pulse facts;
};

#define PULSE_PAGE_SIZE sizeof(struct pulse_layout)
#define PULSE_SUM_FROM offsetof(struct pulse_layout, writer)

_Static_assert(offsetof(struct pulse_layout, facts) == 48, "place of the facts");
_Static_assert(offsetof(struct pulse, lease_file) == 1432, "a new field goes to the end");
_Static_assert(sizeof(struct pulse_layout) % 8 == 0, "whole words for the sum");
_Static_assert(sizeof(struct pulse_layout) <= PULSE_PAGE_SIZE_MAX, "a size every reader takes");

/* The module has this text in its file, then "VERSION (HAWSER_VERSION)". */
#define PULSE_WRITER_MARK "Hawser writes pulse pages of version "

/* FNV-1a over words: finds a page that is half of one beat and half of the next. `size` is a
 * multiple of 8. */
static inline uint64_t
pulse_sum(const void *page, size_t size)
{
    const unsigned char *bytes = page;
    uint64_t sum = UINT64_C(0xcbf29ce484222325);

    for (size_t at = PULSE_SUM_FROM; at + 8 <= size; at += 8) {
        uint64_t word;

        __builtin_memcpy(&word, bytes + at, sizeof word);
        sum = (sum ^ word) * UINT64_C(0x100000001b3);
        sum ^= sum >> 32;
    }
    return sum;
}

/* FNV-1a over bytes. */
static inline uint64_t
pulse_settings_sum(const char *list, size_t len)
{
    uint64_t sum = UINT64_C(0xcbf29ce484222325);

    for (size_t at = 0; at < len; at++) {
        sum = (sum ^ (unsigned char)list[at]) * UINT64_C(0x100000001b3);
    }
    return sum;
}

#endif
