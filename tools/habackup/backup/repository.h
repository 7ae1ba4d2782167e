/*
 * repository.h - pgBackRest's repositories: the first is the one that Hawser is given, and further
 * ones are the operator's PGBACKREST_REPO2_* and so on. pgBackRest archives to all of them, but
 * backs up, expires and restores in one at a time.
 */
#ifndef HA_HABACKUP_REPOSITORY_H
#define HA_HABACKUP_REPOSITORY_H

#include "base/err.h"
#include "tools/habackup/task.h"

typedef int (*repository_job)(const struct task *task, struct err *said);

/* `place` is /DIRECTORY, s3://BUCKET/PATH or sftp://USER@HOST[:PORT]/PATH. If it is that of a
 * further repository, only that one is used. */
int repository_open(const char *place, struct err *err) HA_MUST_CHECK;

/* Where pgBackRest has refused a host key, names that key as the operator can compare it. */
void repository_explain(struct err *said);

/* Later calls of the driver are about the repository that repository_open() was given. */
void repository_choose_given(void);

/* The number of the one that is chosen. */
unsigned repository_number(void);

/* An option of the chosen one, such as "TYPE"; "" = not set. */
const char *repository_option(const char *option);
void repository_set_option(const char *option, const char *value);

/* False for a directory of this machine. */
bool repository_is_remote(void);

bool repository_is_encrypted(void);

/* From now on pgBackRest knows only the first one. */
void repository_forget_further(void);

/* Chooses each but the first in turn. Afterwards none is chosen, as after repository_open(). */
void repository_visit_further(const struct task *task, void (*visit)(const struct task *task));

/* Runs the job in each, even after a failure. Returns the first result that is not HA_OK. */
int repository_each(const struct task *task, repository_job job, struct err *said) HA_MUST_CHECK;

#endif
