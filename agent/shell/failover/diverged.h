/*
 * diverged.h - answers /hawser/diverged about what this member has kept, and has it archived.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_DIVERGED_H
#define HA_SHELL_DIVERGED_H

#include "agent/shell/agent.h"

/* Lists or shows the cases, or acts on one. */
void agent_diverged_on_request(struct agent *agent,
                               const struct http_request *request,
                               struct http_exchange *exchange);

/* After each step of the core. */
void agent_diverged_follow(struct agent *agent);

#endif
