/*
 * pg_least.h - settings that may not be lower than what the data ask for.
 */
#ifndef HA_POSTGRES_PG_LEAST_H
#define HA_POSTGRES_PG_LEAST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/datadir/pg_control.h"
#include "base/err.h"

struct pg_text;
struct postgres;

/* The settings are known; is_vain: the server would get what the failed start had. */
typedef void (*pg_least_fn)(struct postgres *pg, bool is_vain);

struct pg_least {
    uint32_t control[PG_LEAST_COUNT]; /* of the control file */
    uint32_t running[PG_LEAST_COUNT]; /* of the running server */
    int64_t own[PG_LEAST_COUNT];      /* as configured; -1 = not known */
    uint32_t raised[PG_LEAST_COUNT];  /* for the command line; 0 = as configured */
    uint8_t explained;                /* see pg_least_explain() */
    bool is_own_minimal;              /* wal_level, as configured */
    bool is_minimal;                  /* and so it is for the command line, too */
    bool is_due;                      /* one is too low: asked before the next start */
    bool has_retried;                 /* in this operation */
    size_t at;                        /* of the setting that is asked for */
    pg_least_fn done;
    uint64_t looked_ms; /* at it, in this pause of the replay */
};

/* A start begins. True when the settings must be asked for first. */
bool pg_least_begin(struct postgres *pg);
int pg_least_ask(struct postgres *pg, pg_least_fn done, struct err *err) HA_MUST_CHECK;
/* A start has failed: true when it goes on, with a closer look at the settings. */
bool pg_least_ask_again(struct postgres *pg, pg_least_fn done);

/* Bit i = the raised setting i is not to be reported: its value is configured by now, or the
 * primary has a warning about it. */
void pg_least_explain(struct postgres *pg, uint8_t explained);

/* Fills in "name=value" for the command line, PG_LEAST_COUNT + 1 at most; returns how many. */
size_t pg_least_args(const struct postgres *pg, char set[][PG_PATH_MAX + 64]);

/* What the control file of the stopped server says. */
void pg_least_take_control(struct postgres *pg, const uint32_t control[PG_LEAST_COUNT]);
/* A look at a standby: is its replay paused, and what are its five settings? */
void pg_least_on_look(struct postgres *pg, bool is_paused, const uint32_t running[PG_LEAST_COUNT]);

/* The index of that setting in the arrays above; PG_LEAST_COUNT when it is none of the five. */
size_t pg_least_index(const char *name);

/* True for those five and wal_level, which must be the same on all members. */
bool pg_least_is_shared(const char *name);

/* Adds max_wal_senders and max_replication_slots: as the data had them, or enough for a cluster. */
void pg_least_add_senders(const struct postgres *pg, struct pg_text *text);

void pg_least_init(struct postgres *pg);

#endif
