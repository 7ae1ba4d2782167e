/*
 * pg_lean.h - gives WAL back before any statement fails for room (base/reserve.h).
 */
#ifndef HA_POSTGRES_PG_LEAN_H
#define HA_POSTGRES_PG_LEAN_H

#include <stdbool.h>
#include <stdint.h>

struct pg_text;
struct postgres;

/* HA_STATEMENT_RESERVE on the disk of the WAL. */
uint64_t pg_lean_reserve_bytes(const struct postgres *pg);

/* Less than twice the reserve is free on the disk of the WAL. */
bool pg_lean_is_short(const struct postgres *pg);

/* Slots and wal_keep_size keep no WAL before `lsn`. Call it regularly while space is short. */
void pg_lean_note_needed_wal(struct postgres *pg, uint64_t lsn);

/* See postgres_request_checkpoint(). */
void pg_lean_request_checkpoint(struct postgres *pg, uint64_t replayed_lsn);

/* A part. */
void pg_lean_init(struct postgres *pg);
void pg_lean_open(struct postgres *pg);
void pg_lean_on_look(struct postgres *pg);
void pg_lean_close(struct postgres *pg);
void pg_lean_add_defaults(const struct postgres *pg, struct pg_text *text);

#endif
