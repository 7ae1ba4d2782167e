/*
 * pg_job.h - runs a slow operation as one function, from top to bottom, in a thread of its own.
 *
 * The function may wait for the disk as long as it likes, and the loop goes on renewing the lease.
 * Only the loop starts programs, asks servers and changes the facts: the job asks the loop for
 * that, and sleeps until it is done. So every child gets its death signal from the loop's thread.
 *
 * There is no data race, because the two threads never have the same memory at the same time:
 *
 * - In the job's thread, job->pg is a private copy with the configuration, the paths, the facts and
 *   the operation's type. The loop, the passwords and the state of every part are NULL in that
 *   copy, so a function that needs one of them crashes at its first call, and cannot race.
 * - The loop touches the job, and whatever the job passes to it, only while the job's thread
 *   sleeps. In functions that the loop runs for the job, job->pg is the real one. The copy is
 *   brought up to date before the thread wakes.
 *
 * A cancel never interrupts work on the disk. It ends the job's children, and the functions here
 * that wait return HA_ECANCELED from then on.
 *
 * Errors: a function that takes a job returns the code, and leaves the text in job->err.
 * Memory: the thread, its stack and the job exist only while the job runs.
 */
#ifndef HA_POSTGRES_PG_JOB_H
#define HA_POSTGRES_PG_JOB_H

#include <stdbool.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/sql/pg_query.h"
#include "base/err.h"

struct pg_job {
    struct postgres *pg;
    char from[HA_ADDRESS_MAX]; /* the member that is copied or asked; "" = none */
    struct err err;
    struct pg_answer answer; /* to the last question */
    int status;              /* of the child that was last waited for: exit code, or -signal */
    /* May be set. Runs in the job's thread however the job ends, after its children are gone. */
    void (*clean_up)(struct pg_job *job);
};

/* --- for the loop --- */

/* `done` may be NULL. It runs on the loop when the job and its children have ended, unless `pg` is
 * closing. */
void pg_job_start(struct postgres *pg,
                  enum pg_job_kind kind,
                  const char *from,
                  int (*body)(struct pg_job *job),
                  void (*done)(struct postgres *pg, int rc, const char *text));

/* Nothing happens if no such job runs. */
void pg_job_cancel(struct postgres *pg, enum pg_job_kind kind);

/* For a while the job has run its own code, and waited for no child and no server. */
bool pg_job_is_on_disk(const struct postgres *pg, enum pg_job_kind kind);

/* The program that it runs, or its temporary server; NULL = there is none. */
const struct pg_child *pg_job_child(const struct postgres *pg, enum pg_job_kind kind, bool server);

/* In a step: the session of the next questions. The one before it is closed. */
void pg_job_use_session(struct pg_job *job, struct pg_session *take_session);

/* In an on_line: puts a line such as "23456/34567 kB (67%)" into the facts, and logs any other. */
void pg_job_take_progress(struct pg_job *job, const char *line);

/* --- for the job's thread --- */

/* Has the loop run `step`, which must not wait for anything, and returns its code. */
int pg_job_on_loop(struct pg_job *job, int (*step)(struct pg_job *job, void *data), void *data);

/* A text that lasts as long as the job, and is then wiped. Steps may call this too. */
char *pg_job_format(struct pg_job *job, const char *fmt, ...) HA_PRINTF(2, 3);

/* With 0 it only looks for a cancel. */
int pg_job_pause(struct pg_job *job, unsigned ms) HA_MUST_CHECK;

/* HA_OK when job->answer is set, which has a code of its own. */
int pg_job_ask(struct pg_job *job, const char *sql, unsigned timeout_ms) HA_MUST_CHECK;

enum pg_program_env {
    PG_ENV_PLAIN = 0,
    PG_ENV_SERVER, /* it has the credentials of the archive */
    PG_ENV_SCRIPT, /* nearly all of the agent's own: see pg_child_env() */
};

struct pg_program {
    const char *const *argv;
    enum pg_program_env env;
    const char *const *extra_env; /* may be NULL; not with PG_ENV_SERVER */
    /* On the loop, for each line of output; false ends the program. NULL: the lines are logged. */
    bool (*on_line)(struct pg_job *job, void *data, const char *line);
    void *data;
};

/* HA_OK when the program and all its descendants have ended, with whatever job->status. */
int pg_job_run(struct pg_job *job, const struct pg_program *program) HA_MUST_CHECK;

/* HA_EFAILED, with the last lines of the children, unless job->status is 0. */
int pg_job_check_status(struct pg_job *job, const char *what) HA_MUST_CHECK;

/* A server without a lease, which no client may reach. It runs until it is stopped or the job
 * ends, as job->pg->sees_server shows. If it fails, the job's program is ended. */
int pg_job_start_server(struct pg_job *job, const char *const argv[]) HA_MUST_CHECK;

/* Sends that server the signal, unless it is 0, waits for its end, and sets job->status. */
int pg_job_stop_server(struct pg_job *job, int signal) HA_MUST_CHECK;

#endif
