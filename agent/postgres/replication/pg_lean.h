/*
 * pg_lean.h - gives WAL back before any statement fails for room (base/reserve.h).
 */
#ifndef HA_POSTGRES_PG_LEAN_H
#define HA_POSTGRES_PG_LEAN_H

#include <stdint.h>

struct pg_text;
struct postgres;

/* HA_STATEMENT_RESERVE on the disk of the WAL. */
uint64_t pg_lean_reserve_bytes(const struct postgres *pg);

/* A part. */
void pg_lean_init(struct postgres *pg);
void pg_lean_open(struct postgres *pg);
void pg_lean_on_look(struct postgres *pg);
void pg_lean_close(struct postgres *pg);
void pg_lean_add_defaults(const struct postgres *pg, struct pg_text *text);

#endif
