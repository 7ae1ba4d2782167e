/*
 * check.h - whether a target can be restored, before anything is stopped or downloaded.
 */
#ifndef HA_HABACKUP_CHECK_H
#define HA_HABACKUP_CHECK_H

#include "base/err.h"
#include "tools/habackup/catalog/plan.h"

#define CHECK_PASSES_OVER 3 /* another cluster, whose ID goes to the standard output */

/* `said` has the range in any case, if the repository has one. Needs three segments in /tmp. */
int check_target(const struct task *task, struct err *said) HA_MUST_CHECK;

/* Refuses a time between a major upgrade and the end of the first backup after it. */
int check_upgrade_gap(const struct plan *p, struct err *err) HA_MUST_CHECK;

#endif
