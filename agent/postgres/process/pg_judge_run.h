/*
 * pg_judge_run.h - runs the programs that judge settings and lines, which may hang.
 *
 * A preloaded library, or a file of PostgreSQL's user, can make such a program wait for ever. So it
 * has a time limit, and whoever waits for it is not a thread of libuv's pool: Raft writes its log
 * with those four threads.
 */
#ifndef HA_POSTGRES_PG_JUDGE_RUN_H
#define HA_POSTGRES_PG_JUDGE_RUN_H

#include <stddef.h>

#include "base/system/program.h"

#define PG_JUDGE_LIMIT_MS 30000

struct postgres;

/* program_run() as PostgreSQL's user, in English. Any thread may call this. */
int pg_judge_run(const struct postgres *pg,
                 const char *const argv[],
                 int input,
                 unsigned limit_ms,
                 char *said,
                 size_t size);

/* The same without input, and with PG_JUDGE_LIMIT_MS. */
int pg_judge_ask(const struct postgres *pg, const char *const argv[], char *said, size_t size);

#endif
