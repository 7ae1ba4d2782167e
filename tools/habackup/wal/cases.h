/*
 * cases.h - the directory with what this member has kept of diverged data.
 *
 *   ID/summary       one JSON object; a directory is a case if it has this file
 *   ID/transactions  one JSON object: the first commits, and the relations that all have changed
 *   ID/wal/          the segments beyond the fork, and the history of their timeline
 *   ID/data/         the data directory, unless the summary's "why_no_data" says why not
 *   ID.discarded     a case for which there was no room, and that an operator has given up
 *
 * Where the disk has no room even for a summary, the directory diverged-waiting in the run
 * directory has the small files in the same layout.
 *
 * An id is a digest of the commits, so a second attempt to replace the same data finds its case.
 */
#ifndef HA_HABACKUP_CASES_H
#define HA_HABACKUP_CASES_H

#include <jansson.h>
#include <stdint.h>

#include "base/err.h"
#include "tools/habackup/task.h"

#define CASES_PATH_MAX (2 * TASK_PATH_MAX)

/* The same task, with the cases that wait in the run directory. */
struct task cases_waiting(const struct task *task);

/* Returns `out`. */
const char *
cases_path(const struct task *task, const char *id, const char *name, char out[CASES_PATH_MAX]);

/* To be released; NULL if it is missing or torn. */
json_t *cases_read(const struct task *task, const char *id, const char *name);

/* Durably, in the place of the file before. */
int cases_write(const struct task *task,
                const char *id,
                const char *name,
                const json_t *json,
                struct err *err) HA_MUST_CHECK;

/* The summary goes first, so that what a crash leaves is no case. */
void cases_remove(const struct task *task, const char *id);

/* Calls `visit` for each case until one fails. */
int cases_each(const struct task *task,
               int (*visit)(const struct task *task, json_t *summary, void *data, struct err *err),
               void *data,
               struct err *err) HA_MUST_CHECK;

const char *cases_text(const json_t *json, const char *key);
uint64_t cases_number(const json_t *json, const char *key);

#endif
