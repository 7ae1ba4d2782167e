/*
 * schedule.h - switchovers and restarts that wait for their time, as entries of the document.
 *
 * The cluster has at most one scheduled switchover, and each member one scheduled restart. They
 * are tags of the scope "all", which no member has, so an agent of an earlier version keeps them
 * and ignores them. The value is a JSON object. See docs/guide/failover.md.
 */
#ifndef HA_NET_SCHEDULE_H
#define HA_NET_SCHEDULE_H

#include "agent/api/failover/api_conditions.h"
#include "agent/core/schedule/schedule_step.h"
#include "store/document/document.h"

/* "switchover" or "restart". */
const char *schedule_action_name(enum schedule_action action);

/* "waiting", "begun" or "missed". */
const char *schedule_phase_name(enum schedule_phase phase);

bool schedule_is_entry(const struct document_entry *entry);

/* Walks over the schedules from `*at` = 0, and skips what it cannot read. `doc` may be NULL. */
bool schedule_next(const struct document *doc, size_t *at, struct schedule *out);

/* The switchover, or the restart of the member at `address`. False when there is none. */
bool schedule_find(const struct document *doc,
                   enum schedule_action action,
                   const char *address,
                   struct schedule *out);

/* Adds a schedule, or replaces the one in its place. HA_ETOOBIG: the document is full. */
int schedule_store(struct document *doc,
                   const struct schedule *schedule,
                   struct err *err) HA_MUST_CHECK;
void schedule_remove(struct document *doc, const struct schedule *schedule);

/* Gives `to` the schedules of `from`, so that a revert neither repeats nor cancels one. */
int schedule_carry_over(const struct document *from,
                        struct document *to,
                        struct err *err) HA_MUST_CHECK;

/* schedule_step() for the schedules of `doc`, which may be NULL. */
struct schedule_step schedule_step_of(const struct picture *p,
                                      const struct document *doc,
                                      uint32_t server_version,
                                      const struct schedule_memory *memory);

#endif
