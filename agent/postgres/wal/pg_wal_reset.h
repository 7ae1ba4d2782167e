/*
 * pg_wal_reset.h - whether pg_resetwal has run on a data directory.
 *
 * That program removes all segments, and writes a new one whose first record follows no other.
 */
#ifndef HA_POSTGRES_PG_WAL_RESET_H
#define HA_POSTGRES_PG_WAL_RESET_H

#include <stdint.h>

/* The position of that record, while its segment is the oldest in pg_wal; otherwise 0. */
uint64_t pg_wal_reset_find(const char *pgdata);

#endif
