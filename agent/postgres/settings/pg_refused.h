/*
 * pg_refused.h - a value of ALTER SYSTEM with which PostgreSQL does not start is set aside.
 *
 * PostgreSQL accepts huge_pages=on without huge pages, and ssl_ca_file without the file; it shows
 * at the next start, perhaps months later. What postgresql.auto.conf was at the last start that
 * worked is kept beside it. When the postmaster refuses to start, each line that is new since then
 * is taken back in turn, and at last all of them. If none of that helps, the file is as it was.
 *
 * A line that is taken back stays in the file as a comment, and the facts name it for as long as it
 * is there: until the next ALTER SYSTEM.
 */
#ifndef HA_POSTGRES_PG_REFUSED_H
#define HA_POSTGRES_PG_REFUSED_H

#include <stdbool.h>

#include "base/err.h"

struct postgres;

/* Before a start: undoes a search in the middle of which an agent has died. */
void pg_refused_put_back(struct postgres *pg);

/* After a start that failed. True: the file is another one now, and worth a start. */
bool pg_refused_try_next(struct postgres *pg);

/* The end of a start, however it came: what was taken back in vain is put back. */
void pg_refused_end(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_refused_init(struct postgres *pg);
void pg_refused_start(struct postgres *pg);
void pg_refused_on_look(struct postgres *pg);
void pg_refused_free(struct postgres *pg);

#endif
