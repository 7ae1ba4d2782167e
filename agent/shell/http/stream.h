/*
 * stream.h - GET /hawser/stream and POST /hawser/quiet: gateways hear of each change at once, and
 * say whether they hold their clients. docs/reference/http-api.md
 *
 * Threads: the loop's. There is no timer: the core makes a step at least each 100 ms.
 */
#ifndef HA_SHELL_STREAM_H
#define HA_SHELL_STREAM_H

#include "agent/shell/agent.h"

/* A gateway opens its stream, and says that its clients wait. */
void stream_on_request(struct agent *agent,
                       const struct http_request *request,
                       struct http_exchange *exchange);
void stream_on_quiet(struct agent *agent,
                     const struct http_request *request,
                     struct http_exchange *exchange);

/* As http_config.on_stream_closed; `data` is the agent. */
void stream_on_closed(void *data, struct http_ticket ticket);

/* After each step: a line to all, if there is news or a beat is due. */
void stream_follow(struct agent *agent);

/* The secret of gateways has changed: each has to sign a new request. */
void stream_end_all(struct agent *agent);

#endif
