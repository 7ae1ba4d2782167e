/*
 * pg_tool.h - the guardian's command line, and short programs whose output the loop reads.
 *
 * The programs of slow operations are run by their jobs: pg_job.h.
 */
#ifndef HA_POSTGRES_PG_TOOL_H
#define HA_POSTGRES_PG_TOOL_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"

struct postgres;

/* A command line with haguard before it, if there is one: see fence/guardian.c. */
#define PG_ARGV_MAX 576
struct pg_guarded {
    char parent[16];
    char uid[16];
    char gid[16];
    const char *argv[PG_ARGV_MAX];
};

struct pg_guard {
    const char *guardian;   /* "" = none */
    const char *lease_path; /* NULL or "" = the program needs no lease */
    uid_t uid;
    gid_t gid;
};

/* Fills `out`, which borrows the texts of `guard` and `argv`; returns out->argv. */
const char *const *
pg_guard_argv(const struct pg_guard *guard, const char *const argv[], struct pg_guarded *out);

/* The same, as the configuration of `pg` says. */
const char *const *pg_guarded_argv(const struct postgres *pg,
                                   const char *const argv[],
                                   bool has_lease,
                                   struct pg_guarded *out);

/* Runs a program to its end, then `done`. What it writes is kept in pg->tool.output until the next
 * tool. A program that cannot be started ends with status 127. */
int pg_tool_capture(struct postgres *pg,
                    const char *const argv[],
                    void (*done)(struct postgres *pg, int status),
                    struct err *err) HA_MUST_CHECK;

/* Kills the tool that runs, unless it only reads the control file. Its callback still comes. */
void pg_tool_cancel(struct postgres *pg);

#endif
