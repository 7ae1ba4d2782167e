/*
 * pg_tool.h - programs that run to their end: initdb, pg_basebackup, pg_controldata, scripts.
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

/*
 * Runs a program to its end, then `done`. `extra_env` may be NULL. A program that cannot be
 * started ends with status 127, its reason in the tail.
 */
int pg_tool_run(struct postgres *pg,
                const char *const argv[],
                const char *const extra_env[],
                void (*done)(struct postgres *pg, int status),
                struct err *err) HA_MUST_CHECK;
/* The same; what it writes is kept in pg->tool.output (until the next tool) and not logged. */
int pg_tool_capture(struct postgres *pg,
                    const char *const argv[],
                    void (*done)(struct postgres *pg, int status),
                    struct err *err) HA_MUST_CHECK;
/* With the environment of the server, which has the credentials of the archive. */
int pg_tool_run_as_server(struct postgres *pg,
                          const char *const argv[],
                          void (*done)(struct postgres *pg, int status),
                          struct err *err) HA_MUST_CHECK;
/* With the environment of an init script. */
int pg_tool_script(struct postgres *pg,
                   const char *const argv[],
                   const char *const extra_env[],
                   void (*done)(struct postgres *pg, int status),
                   struct err *err) HA_MUST_CHECK;

/* Takes the lines of the one that was just started, instead of the log. */
void pg_tool_listen(struct postgres *pg, void (*on_line)(struct postgres *pg, const char *line));
/* Kills the tool that runs, unless it only reads the control file. Its callback still comes. */
void pg_tool_cancel(struct postgres *pg);

#endif
