/*
 * statistics.h - reads pg_stat_statements without its extension.
 *
 * CREATE EXTENSION would put objects into a user's database and its dumps. Instead, a superuser
 * runs SHOW ha_fence.top_statements, which also works on a standby. The value has lines, whose
 * fields are separated by tabs.
 *
 * The first line tells whether the texts are too large to be read (t or f), and how many seconds
 * ago they were reset (query_texts.h). Each further line is a statement: the encoding of the names,
 * database, role, calls, total milliseconds, rows, query ID, the encoding of the text, and the
 * beginning of the text. Nothing is converted, so the client's encoding should be SQL_ASCII.
 */
#ifndef HA_FENCE_STATISTICS_H
#define HA_FENCE_STATISTICS_H

void fence_init_statistics(void);

#endif
