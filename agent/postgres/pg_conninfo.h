/*
 * pg_conninfo.h - primary_conninfo and primary_slot_name: how a standby reaches its upstream.
 */
#ifndef HA_POSTGRES_PG_CONNINFO_H
#define HA_POSTGRES_PG_CONNINFO_H

#include <stdbool.h>

struct pg_text;
struct postgres;

/* Adds both settings, for the member that is followed. They name the passfile, never a password. */
void pg_conninfo_add(const struct postgres *pg, bool has_failover_slots, struct pg_text *text);

#endif
