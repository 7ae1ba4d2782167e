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

#include <stdint.h>

struct pg_finding;
struct pg_job;
struct pg_suspect;
struct postgres;

void pg_damage_open(struct postgres *pg);
void pg_damage_on_look(struct postgres *pg);
void pg_damage_stop(struct postgres *pg);

/* Takes a note of any kind (fence/note_layout.h), and ignores one that is no hint of damage. */
void pg_damage_take_note(struct postgres *pg, const char *note);

/* pg_stat_database dates the last wrong checksum in that database so long ago. That is a hint
 * unless a note has told of it: with a high log_min_messages there are no notes. */
void pg_damage_take_statistics(struct postgres *pg, uint32_t database, uint64_t ago_s);

/* Takes what pg_verify_suspect() has confirmed. */
void pg_damage_confirm(struct postgres *pg,
                       const struct pg_suspect *suspect,
                       const struct pg_finding *found);

/* For a job's thread: a copy has taken the place of the data. */
void pg_damage_forget(struct pg_job *job);

#endif
