/*
 * pg_catalog.h - creates the declared roles, databases and extensions on a primary, and keeps them.
 *
 * It works in rounds (pg_rounds.h), and has no session between them. What fails is reported and
 * tried again; it never makes the server count as unfit. docs/guide/roles.md
 *
 * Threads: the loop's. Password files are read in the thread pool.
 * Memory:  the document is copied.
 */
#ifndef HA_POSTGRES_PG_CATALOG_H
#define HA_POSTGRES_PG_CATALOG_H

#include <stdbool.h>

#include "base/err.h"

struct document;
struct document_entry;
struct postgres;

/* Follows the sections `role` and `database`. `on_problem` runs for each new problem. */
void pg_catalog_follow(struct postgres *pg,
                       const struct document *doc,
                       void (*on_problem)(const struct document_entry *problem));

/* Looks at everything again: a password file may have changed. */
void pg_catalog_reload(struct postgres *pg);

/* HA_EINVAL for a role or database that must not be declared like this; `err` does not name it. */
int pg_catalog_judge(const struct postgres *pg,
                     const struct document_entry *entry,
                     struct err *err) HA_MUST_CHECK;

/* An entry for each role or database that is not as declared, with the reason as its value. It is
 * empty unless this is a primary. Valid until the loop goes on. */
const struct document *pg_catalog_problems(const struct postgres *pg);

/* True on a primary whose problems are those of the newest declaration. */
bool pg_catalog_is_settled(const struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_catalog_open(struct postgres *pg);
void pg_catalog_on_look(struct postgres *pg);
void pg_catalog_stop(struct postgres *pg);

#endif
