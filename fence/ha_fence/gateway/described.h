/*
 * described.h - what a client of PgBouncer was told about its prepared statements.
 *
 * A driver describes a statement once, and then encodes parameters and decodes rows by that.
 * PgBouncer prepares the statement anew on any connection that lacks it, so after a migration it
 * has other types, of which the driver knows nothing. Digests of the descriptions therefore follow
 * the client (fence/pooled_state.h), and a statement that no longer fits gets PostgreSQL's error.
 */
#ifndef HA_FENCE_DESCRIBED_H
#define HA_FENCE_DESCRIBED_H

#include <stdbool.h>
#include <stddef.h>

/* The client gets this ParameterDescription, and the description of the rows after it. */
void described_note_statement(bool is_just_parsed, const char *body, size_t len);

/* Before the statement of that name runs. Raises an error if the client has other types in mind. */
void described_check(const char *statement, bool are_rows_described);

/* Puts the parameters that have changed. Names are without the prefix. */
void described_report(void (*put)(const char *name, const char *value));

/* False for the name of another parameter. */
bool described_take(const char *name, const char *value);

void described_forget(void);

#endif
