/*
 * query_texts.h - watches the size of the file in which pg_stat_statements keeps its query texts.
 *
 * PostgreSQL limits the number of texts, but not their length, and each reader of the texts loads
 * the complete file into memory. Only a reset of all statistics empties the file.
 */
#ifndef HA_FENCE_QUERY_TEXTS_H
#define HA_FENCE_QUERY_TEXTS_H

#include <stdbool.h>
#include <stdint.h>

#define QUERY_TEXTS_LIBRARY "pg_stat_statements"

void fence_init_query_texts(void);

bool fence_query_texts_are_recorded(void);
bool fence_query_texts_are_too_large(void);

/* Resets the statistics if their texts are too large and ha_fence.resets_statistics is on. The
 * canary's process calls it at least every 30 seconds, both on a primary and on a standby. */
void fence_query_texts_limit(void);

/* Returns the seconds since the last such reset, or -1 if there was none. */
int64_t fence_query_texts_reset_ago_s(void);

#endif
