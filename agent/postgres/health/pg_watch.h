/*
 * pg_watch.h - the steady look at a running server.
 */
#ifndef HA_POSTGRES_PG_WATCH_H
#define HA_POSTGRES_PG_WATCH_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "agent/core/io/pg_facts.h"
#include "agent/postgres/pg_limits.h"
#include "base/err.h"
#include "fence/pulse_layout.h"

struct postgres;

/* Where recovery is. */
struct pg_replayed {
    uint64_t lsn; /* 0 = it has not begun, or is over */
    uint32_t timeline;
    uint32_t segment_bytes;
    bool is_at_end; /* of the WAL that it has */
};

/* What an answered look brings beside the facts. */
struct pg_look {
    uint64_t asked;    /* number of the newest look that was asked; counts on */
    uint64_t answered; /* number of the newest that was answered */
    uint64_t n;        /* answered since the postmaster started */
    pid_t receiver_pid;
    uint64_t received_lsn;      /* 0 = no WAL receiver since the server started */
    bool is_local_wal_replayed; /* nothing in pg_wal is left to replay */
    uint64_t streams_since_ms;  /* its WAL receiver, with no look that says otherwise; 0 = not */
    bool is_refused;            /* it answered that it has no lease, and nothing else */
    bool has_left_recovery;     /* since the look before */
    uint64_t promoted_ms;       /* when this server did; 0 = it has not */
    char lease_file[PG_PATH_MAX];
    uint32_t checkpoint_timeline;
    uint32_t n_member_slots;
    uint32_t segment_bytes;
    bool archives_as_primary;
    struct pulse_about about;
    /* Of the newest beat, answered or not: */
    uint64_t beats; /* 0 = no page tells */
    struct pulse_canary canary;
    struct pulse_changes changes;
    bool are_logins_locked;
    struct pg_replayed replayed;
    uint64_t settings_sum; /* changes with the list that pg_watch_read_settings() reads */
    uint64_t settings_bytes;
    /* As the server has them, valid while the parts are told of the look; the second only where it
     * holds for the whole server and waits for no standby's disk, else "". */
    const char *sync_names;
    const char *sync_commit;
    char logical_slots[PG_PENDING_MAX]; /* for the facts: pg_slots.c */
    const struct pulse_sender *senders; /* PULSE_SENDERS_MAX, valid so; NULL = no page tells */
    const char *misfit; /* what its ha_fence says of a lease page that it cannot read; valid so */
};

/* Looks come every 5 ms instead of 100. */
void pg_watch_set_fast(struct postgres *pg, bool is_fast);
void pg_watch_look_now(struct postgres *pg);

/* At rest there is one look in each beat (base/beat.h). */
void pg_watch_set_rest(struct postgres *pg, bool is_at_rest);

/* The lease page is new, or was revoked. Guardian and worker look at it now, and seldom otherwise;
 * a deadline they keep by themselves. */
void pg_watch_tell_lease(struct postgres *pg);

/* What the server has last said of itself for monitors; all zero until it has answered. */
struct pulse_about pg_watch_about(const struct postgres *pg);

/* For monitors. */
struct pg_pulse_figures {
    bool is_expected;           /* a server runs that writes a pulse page */
    uint64_t age_us;            /* of its newest beat, or since its start */
    struct pulse_fenced fenced; /* over all servers that this agent has started */
};

struct pg_pulse_figures pg_watch_figures(const struct postgres *pg);

/* The list of settings of the newest beat: see pulse_page_read_settings(). */
char *pg_watch_read_settings(const struct postgres *pg);

/* Before each start of the server: makes the page in which it will tell how it fares. */
int pg_watch_prepare(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* As a part: see pg_parts.h. */
int pg_watch_open(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_watch_start(struct postgres *pg);
void pg_watch_stop(struct postgres *pg);
void pg_watch_close(struct postgres *pg);
void pg_watch_free(struct postgres *pg);

#endif
