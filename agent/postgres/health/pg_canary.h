/*
 * pg_canary.h - commits once a second as a client would, and looks at what the server stands on.
 */
#ifndef HA_POSTGRES_PG_CANARY_H
#define HA_POSTGRES_PG_CANARY_H

#include <stdbool.h>
#include <stdint.h>

struct postgres;

/* As a part: see pg_parts.h. */
void pg_canary_open(struct postgres *pg);
void pg_canary_start(struct postgres *pg);
void pg_canary_stop(struct postgres *pg);
void pg_canary_close(struct postgres *pg);

bool pg_canary_is_tablespace_full(const struct postgres *pg);
bool pg_canary_has_no_inodes(const struct postgres *pg);

/* See postgres_check_directory(). */
void pg_canary_check_directory(struct postgres *pg, uint32_t question, const char *path);

#endif
