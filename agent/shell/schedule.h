/*
 * schedule.h - carries out what agent/net/schedule decides, and commits changes of the schedules.
 *
 * Its timer runs only while something is scheduled, or a request waits.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_SCHEDULE_H
#define HA_SHELL_SCHEDULE_H

#include "agent/shell/settings/document.h"

/* A consumer of the document. */
void
agent_schedule_follow(struct agent *agent, const struct document *doc, struct document_place place);

/* Answers a request that has been admitted and read, now or later. */
void agent_schedule_on_request(struct agent *agent,
                               const struct schedule_change *change,
                               struct http_exchange *exchange);

/* EFFECT_REPLY with AGENT_TOKEN_SCHEDULE, and with AGENT_TOKEN_SCHEDULED_RESTART. */
void agent_schedule_on_proposed(struct agent *agent, int rc);
void agent_schedule_on_restarted(struct agent *agent, int rc, const char *text);

#endif
