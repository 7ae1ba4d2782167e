/*
 * pg_judge.h - does PostgreSQL itself take what an operator gives it?
 *
 * The programs that would use the settings are asked, so that names, units and ranges are always
 * those of the version that is here. Changes nothing but a temporary directory.
 *
 * Threads: any. Blocks for some hundredths of a second, with libraries to load for some tenths.
 */
#ifndef HA_POSTGRES_PG_JUDGE_H
#define HA_POSTGRES_PG_JUDGE_H

#include <stdbool.h>

#include "base/err.h"

struct pg_user_conf;
struct postgres;

/* HA_EINVAL with PostgreSQL's words. Unless `is_for_here`, the machine's memory is no limit. */
int pg_judge_conf(const struct postgres *pg,
                  const struct pg_user_conf *conf,
                  bool is_for_here,
                  struct err *err) HA_MUST_CHECK;

/* HA_EINVAL for a size beyond this container's memory or its disk. Only sizes that differ from
 * `before` count: a server that has run with such a size must start again. */
int pg_judge_new_sizes(const struct postgres *pg,
                       const struct pg_user_conf *before,
                       const struct pg_user_conf *conf,
                       struct err *err) HA_MUST_CHECK;

/* POSTGRES_INITDB_ARGS; also where there are data already, so that every node says the same. */
int pg_judge_initdb(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

#endif
