/*
 * catalog_steps.h - the SQL that compares a declared role or database with the catalogs, and the
 * SQL that corrects the difference. None of it drops anything, or revokes what was granted.
 *
 * Pure. Memory: the caller's.
 */
#ifndef HA_POSTGRES_CATALOG_STEPS_H
#define HA_POSTGRES_CATALOG_STEPS_H

#include "agent/postgres/catalog/catalog_entry.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"

#define CATALOG_TIMEOUT_MS (600 * 1000) /* CREATE DATABASE copies its template */

struct catalog_step {
    const char *what; /* in messages */
    uint8_t section;
    /* It is taken once for each value of this key, or once for the entry if CATALOG_KEY_COUNT. */
    uint8_t key;
    bool is_inside; /* in a session of the declared database */
    void (*look)(struct pg_text *sql, const struct catalog_entry *entry, const char *value);
    /* From the answer to that: adds nothing where all is right; HA_EREFUSED where nothing helps. */
    int (*correct)(struct pg_text *sql,
                   const struct catalog_entry *entry,
                   const char *value,
                   const struct pg_answer *seen,
                   struct err *err);
};

/* In an order in which each finds what it needs; NULL behind the last. */
const struct catalog_step *catalog_steps_at(size_t i);

/* Sets a role's verifier. The step of CATALOG_PASSWORD_FILE has no `correct`, because it needs a
 * file: its look answers with the role's verifier, and its correction is this. */
void catalog_steps_set_verifier(struct pg_text *sql, const char *role, const char *verifier);

/* Nor has the step that closes a database again which was closed to PUBLIC before it was dropped.
 * Its correction is this, and `closed` is its memory. */
void catalog_steps_keep_private(struct pg_text *sql,
                                const char *database,
                                const struct pg_answer *seen,
                                struct document *closed);

#endif
