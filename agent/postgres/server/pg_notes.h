/*
 * pg_notes.h - acts on the notes of the server's own processes (fence/note_layout.h).
 *
 * Nothing is concluded from the log of a server that clients can reach.
 */
#ifndef HA_POSTGRES_PG_NOTES_H
#define HA_POSTGRES_PG_NOTES_H

#include <stddef.h>

#include "base/err.h"

struct postgres;

int pg_notes_open(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_notes_start(struct postgres *pg);
void pg_notes_close(struct postgres *pg);

/* Why the server has ended. The text goes into the status, which anyone may read. */
void pg_notes_why_ended(const struct postgres *pg, char *out, size_t size);

/* These two keep the fact `keeps_ending`. */
void pg_notes_on_end(struct postgres *pg);
void pg_notes_on_look(struct postgres *pg);

#endif
