/*
 * pg_prewarm.h - a standby keeps in its buffers what its upstream has in its own.
 *
 * Where pg_prewarm is preloaded, each server writes the list of its buffers into a file from time
 * to time. The standby reads its upstream's file as often, and loads those blocks. So a successor
 * is warm before any switchover or failover begins, and a promotion waits for nothing.
 */
#ifndef HA_POSTGRES_PG_PREWARM_H
#define HA_POSTGRES_PG_PREWARM_H

struct postgres;

void pg_prewarm_open(struct postgres *pg);
void pg_prewarm_start(struct postgres *pg);
void pg_prewarm_on_look(struct postgres *pg);
void pg_prewarm_stop(struct postgres *pg);

#endif
