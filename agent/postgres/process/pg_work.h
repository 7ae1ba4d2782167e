/*
 * pg_work.h - whether the processes of an operation still do something, seen without asking them.
 *
 * A server that recovers answers nobody, and a base backup that is being synced to disk reports
 * nothing; but both use the processor. Looked at each second while an operation runs.
 */
#ifndef HA_POSTGRES_PG_WORK_H
#define HA_POSTGRES_PG_WORK_H

struct postgres;

/* A part of the table in postgres.c. */
void pg_work_open(struct postgres *pg);
void pg_work_close(struct postgres *pg);

#endif
