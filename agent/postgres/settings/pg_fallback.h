/*
 * pg_fallback.h - an operator's value with which PostgreSQL does not start is set aside.
 *
 * No judge can know that the machine has no huge pages left, or that a file is gone. So the
 * settings of the last start that worked are kept in the agent's state directory. When the
 * postmaster refuses to start, each setting that has changed since then gets its old value in turn,
 * and at last all of them. The next start tries the wanted values again. pg_refused.h does the same
 * for ALTER SYSTEM.
 */
#ifndef HA_POSTGRES_PG_FALLBACK_H
#define HA_POSTGRES_PG_FALLBACK_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/postgres/settings/pg_user_conf.h"

struct postgres;

struct pg_fallback {
    struct pg_user_conf started; /* what the newest server was started with */
    struct pg_user_conf wanted;  /* what its start began with; they differ in what is set aside */
    struct pg_user_conf worked;  /* during a search */
    bool is_searching;
    size_t n_tries;
    size_t at;               /* among the differences of `wanted` and `worked` */
    uint64_t quiet_until_ms; /* the last search found nothing: the obstacle is another one */
};

/* A start begins with pg->user_conf. */
void pg_fallback_begin(struct postgres *pg);

/* A start has failed. True when `started` is now another set that is worth a try. `deployed` stands
 * in for the set that worked where no server has run yet. */
bool pg_fallback_next(struct postgres *pg, const struct pg_user_conf *deployed);

/* The server is up: what it was started with has worked. */
void pg_fallback_keep(struct postgres *pg);

/* Gives the old values to the settings of `conf` that are set aside and were not changed since. */
void pg_fallback_apply(const struct postgres *pg, struct pg_user_conf *conf);

void pg_fallback_free(struct postgres *pg);

void pg_fallback_init(struct postgres *pg);

#endif
