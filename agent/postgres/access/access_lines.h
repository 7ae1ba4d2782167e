/*
 * access_lines.h - what Hawser demands of an operator's lines of pg_hba.conf and pg_ident.conf.
 *
 * Their syntax is judged by PostgreSQL (access_judge.h). This refuses what PostgreSQL would accept
 * but Hawser must not: lines whose meaning can change after they were judged, the agent's own user
 * name map, and `trust` without the comment that confirms it.
 *
 * Pure. Memory: the caller's.
 */
#ifndef HA_POSTGRES_ACCESS_LINES_H
#define HA_POSTGRES_ACCESS_LINES_H

#include <stdbool.h>

#include "agent/postgres/sql/pg_text.h"
#include "base/err.h"

#define ACCESS_TEXT_MAX 524288 /* bytes of one file */
#define ACCESS_TRUST_COMMENT "without password"
#define ACCESS_DIRECT_COMMENT "direct only"
#define ACCESS_IDENT_VIEW_SINCE 15 /* major version that has pg_ident_file_mappings */

enum access_kind { ACCESS_HBA = 0, ACCESS_IDENT, ACCESS_KIND_COUNT };

/*
 * Adds the lines of `text` to `out` as PostgreSQL `major` gets them: without comments other than
 * ACCESS_DIRECT_COMMENT, and with continued lines joined. Every line keeps its number. Nothing is
 * added if all are comments.
 * HA_EINVAL with "line N: ..." for each wrong line, which it never quotes; `out` has the others.
 */
int access_lines_read(enum access_kind kind,
                      const char *text,
                      unsigned major,
                      struct pg_text *out,
                      struct err *err) HA_MUST_CHECK;

/* The fields of a line of pg_hba.conf for the network, as far as they fit. */
struct access_rule {
    unsigned line;
    char type[16];
    char databases[64];
    char roles[64];
    char address[64];
    char mask[48]; /* "" unless it has a field of its own */
    char method[16];
    bool is_direct_only; /* by its comment */
};

/* Moves `*at` behind the next such line. `*n_lines` counts the lines that were passed. */
bool access_lines_next_rule(const char **at, unsigned *n_lines, struct access_rule *out);

/* Adds a wrong line to the faults of one text, which begin as a zeroed struct. */
void access_lines_add_fault(struct err *faults, unsigned line, const char *cause);

#endif
