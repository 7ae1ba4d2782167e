/*
 * schedule_pages.h - what is scheduled, on Hawser's status and on Patroni's pages.
 *
 * Each function adds its key only if there is something to show. Pure, like api.h.
 */
#ifndef HA_NET_SCHEDULE_PAGES_H
#define HA_NET_SCHEDULE_PAGES_H

#include "agent/api/schedule/schedule.h"

#define SCHEDULE_TEXT_MAX 320

/* "switchover from n1 to n2 at 2027-01-31T02:00:00+00:00", with its conditions. */
void schedule_describe(const struct picture *p,
                       const struct schedule *schedule,
                       char out[SCHEDULE_TEXT_MAX]);

/* How many schedules are in that phase. */
unsigned schedule_count(const struct picture *p, enum schedule_phase phase);

/* "scheduled", a list that has the missed ones too. */
void schedule_put_all(json_t *object, const struct picture *p);

/* Patroni's "scheduled_switchover", and its "scheduled_restart" of the member at `address`. */
void schedule_put_switchover(json_t *object, const struct picture *p);
void schedule_put_restart(json_t *object, const struct picture *p, const char *address);

#endif
