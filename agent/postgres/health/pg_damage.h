/*
 * pg_damage.h - the fact `damage`: hints of the server are confirmed by reading, and remembered.
 *
 * A confirmed place is kept in the file `damage` of the state directory, and read again until it
 * reads well, is given up by its table, or is replaced with all the data. While nothing is
 * suspected, nothing is read.
 *
 * Functions of a part: see pg_parts.h.
 */
#ifndef HA_POSTGRES_PG_DAMAGE_H
#define HA_POSTGRES_PG_DAMAGE_H

struct pg_job;
struct postgres;

void pg_damage_open(struct postgres *pg);
void pg_damage_on_look(struct postgres *pg);
void pg_damage_stop(struct postgres *pg);

/* Takes a note of any kind (fence/note_layout.h), and ignores one that is no hint of damage. */
void pg_damage_take_note(struct postgres *pg, const char *note);

/* For a job's thread: a copy has taken the place of the data. */
void pg_damage_forget(struct pg_job *job);

#endif
