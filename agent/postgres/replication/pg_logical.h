/*
 * pg_logical.h - failover slots: logical slots that a promotion does not lose.
 */
#ifndef HA_POSTGRES_PG_LOGICAL_H
#define HA_POSTGRES_PG_LOGICAL_H

struct pg_text;
struct postgres;

/* A stop is about to follow: logical decoding waits for nobody. */
void pg_logical_release(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_logical_open(struct postgres *pg);
void pg_logical_on_look(struct postgres *pg);
void pg_logical_stop(struct postgres *pg);
void pg_logical_close(struct postgres *pg);
void pg_logical_add_defaults(const struct postgres *pg, struct pg_text *text);
void pg_logical_add_settings(const struct postgres *pg, struct pg_text *text);

#endif
