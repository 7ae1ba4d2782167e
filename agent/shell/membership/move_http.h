/*
 * move_http.h - /hawser/move: what hactl members move asks an agent, and what it orders.
 */
#ifndef HA_SHELL_MOVE_HTTP_H
#define HA_SHELL_MOVE_HTTP_H

#include "agent/shell/agent.h"

void move_on_read(struct agent *agent,
                  const struct http_request *request,
                  struct http_exchange *exchange);

/* An order that is accepted is kept on disk, and the agent starts again. */
void move_on_change(struct agent *agent,
                    const struct http_request *request,
                    struct http_exchange *exchange);

#endif
