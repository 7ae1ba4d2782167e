/*
 * pg_wanted.h - which settings a server should have: the deployment's and the document's, merged
 * and judged.
 *
 * Threads: any. What reads a file or judges blocks, and runs in the thread pool while there is a
 *          loop. Of `pg` only what never changes is read.
 * Memory:  sets that are filled in belong to the caller, and must be valid or zeroed before.
 */
#ifndef HA_POSTGRES_PG_WANTED_H
#define HA_POSTGRES_PG_WANTED_H

#include "agent/core/io/pg_facts.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "base/err.h"
#include "store/document/document.h"

struct postgres;

/* POSTGRESQL_CONF_FILE with POSTGRESQL_CONF over it, judged. An error names the source; without
 * one, the text of `err` lists the settings that were left out of a whole server's file. */
int pg_wanted_deployed(const struct postgres *pg,
                       struct pg_user_conf *out,
                       struct err *err) HA_MUST_CHECK;

/* The document's settings for one place, unjudged. Does not block. False: there are too many. */
bool pg_wanted_declared(const struct document *doc,
                        struct document_place place,
                        struct pg_user_conf *out);

/*
 * Brings `conf`, which PostgreSQL accepts, as near to `wanted` as PostgreSQL accepts. HA_EINVAL
 * with the first refusal when they still differ. Libraries that do not load go into `left_out`.
 */
int pg_wanted_sift(const struct postgres *pg,
                   struct pg_user_conf *conf,
                   const struct pg_user_conf *wanted,
                   char left_out[PG_FAULTY_MAX],
                   struct err *err) HA_MUST_CHECK;

/*
 * Judges a change of the document for every member and role. With HA_OK, the text of `err` is a
 * warning about a new value, or empty.
 */
int pg_wanted_judge_change(const struct postgres *pg,
                           const struct pg_user_conf *deployed,
                           const struct document *before,
                           const struct document *after,
                           struct err *err) HA_MUST_CHECK;

#endif
