/*
 * pg_stop.h - the clean stop of a server, and what is left of it after its shutdown checkpoint.
 */
#ifndef HA_POSTGRES_PG_STOP_H
#define HA_POSTGRES_PG_STOP_H

#include "base/err.h"

struct postgres;

/* Begins PG_OP_STOP_FAST; the end of the server's last process finishes it. */
int pg_stop_begin(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Ends the processes of a server that lingers (pg_facts.lingers_lsn). The stop stays a clean
 * one. */
void pg_stop_cut(struct postgres *pg);

void pg_stop_init(struct postgres *pg);

#endif
