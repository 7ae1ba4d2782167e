/*
 * pg_scrub.h - the facts `scrub`: reads all databases through while the core wishes that.
 *
 * A scrub ends at the first damage, which pg_damage.h takes over. The time of the last pass is kept
 * in the file `scrub` of the state directory.
 *
 * Functions of a part: see pg_parts.h.
 */
#ifndef HA_POSTGRES_PG_SCRUB_H
#define HA_POSTGRES_PG_SCRUB_H

struct pg_job;
struct postgres;
struct scrub_wish;

void pg_scrub_open(struct postgres *pg);
void pg_scrub_start(struct postgres *pg);
void pg_scrub_on_look(struct postgres *pg);
void pg_scrub_stop(struct postgres *pg);

void pg_scrub_set_wish(struct postgres *pg, const struct scrub_wish *wish);

/* For a job's thread: a copy begins that will take the place of the data. */
void pg_scrub_forget(struct pg_job *job);

#endif
