/*
 * pg_operation.h - one operation at a time: how it begins, goes on, is canceled and ends.
 *
 * What each kind does stands in a table of struct pg_op_kind (postgres.c). An operation ends in
 * pg_op_finish(), the only way out. One that makes or replaces data is a job: process/pg_job.h.
 */
#ifndef HA_POSTGRES_PG_OPERATION_H
#define HA_POSTGRES_PG_OPERATION_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "agent/core/io/pg_op.h"
#include "agent/postgres/common/pg_limits.h"
#include "base/err.h"
#include "store/state/state.h"

struct pg_job;
struct pg_session;
struct postgres;

struct pg_op_kind {
    const char *text; /* in the log */
    /* Its first step; an error ends it. */
    int (*begin)(struct postgres *pg, struct err *err);
    /* All its steps, where `begin` starts a job. */
    int (*job)(struct pg_job *job);
    /* After each answered look that was asked since it began; may be NULL. */
    void (*on_look)(struct postgres *pg);
    /* Ends the processes that work for it, other than the server. NULL: it has only a session or a
     * timer, which end with every operation. */
    void (*cancel)(struct postgres *pg);
    /* Frees what it made; may be NULL, and may be called again. */
    void (*end)(struct postgres *pg);
    /* Runs beside any other operation instead, with a callback of its own. */
    int (*request)(struct postgres *pg, const char *from);
    /* It is dropped without a callback when that one is to begin. */
    enum pg_op gives_way_to;
    /* How long it may take, which its last question keeps; 0 = until the core kills it. */
    unsigned deadline_ms;
};

struct pg_operation {
    const struct pg_op_kind *kinds; /* by enum pg_op */
    enum pg_op type;                /* PG_OP_NONE: none is under way */
    char from[HA_ADDRESS_MAX];
    uint32_t newest; /* no later timeline is real; 0 = not known */
    uint32_t next;   /* of a promotion: the timelines between the two are skipped */
    uint64_t look;   /* it counts looks from this number on only */
    uint64_t began_ms;
    struct pg_session *session; /* with the server here */
    uv_timer_t timer;           /* the pause between two steps */
    void (*next_step)(struct postgres *pg);
    bool is_hurried;  /* it waits for what a look will show */
    bool is_finished; /* it ended and waits to be handed over */
    bool is_canceled; /* postgres_kill() came in the middle of it */
    int rc;
    char text[PG_TEXT_MAX];
};

void pg_op_open(struct postgres *pg, const struct pg_op_kind *kinds);

/* See postgres_begin(). */
int pg_op_begin(struct postgres *pg, enum pg_op type, const char *from);
/* For the next promotion, or the next start as a standby: see postgres_promote(). */
void pg_op_set_timelines(struct postgres *pg, uint32_t newest, uint32_t next);
unsigned pg_op_deadline_ms(const struct postgres *pg);

/* Runs `next` after a pause, unless the operation is canceled before. One at a time. */
void pg_op_step_after(struct postgres *pg, unsigned ms, void (*next)(struct postgres *pg));
/* Its session from now on, or NULL; the one before is closed. */
void pg_op_use_session(struct postgres *pg, struct pg_session *take_session);
/* Looks come every 2 ms until it ends. */
void pg_op_hurry(struct postgres *pg);
void pg_op_on_look(struct postgres *pg);

/* Ends the operation; a second call is ignored. `fmt` says why it failed ("" = it did not). */
void pg_op_finish(struct postgres *pg, int rc, const char *fmt, ...) HA_PRINTF(3, 4);
/* The same with the text of a struct err. */
void pg_op_finish_err(struct postgres *pg, const struct err *err);

void pg_op_cancel(struct postgres *pg);
/*
 * True when it was canceled. The chain of steps must not go on then; the operation ends once
 * nothing of it runs any more.
 */
bool pg_op_check_canceled(struct postgres *pg);
/* Frees what it has, without a callback: all is being closed. */
void pg_op_drop(struct postgres *pg);

#endif
