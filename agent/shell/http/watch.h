/*
 * watch.h - GET /hawser/watch: the status as a stream, for browsers. docs/reference/http-api.md
 *
 * It needs no signature, as /hawser/status needs none. Watchers therefore have a few places that
 * are separate from the gateways' (stream.h), and each has to ask again after a minute.
 *
 * Threads: the loop's. There is no timer: the core makes a step at least each 100 ms.
 */
#ifndef HA_SHELL_WATCH_H
#define HA_SHELL_WATCH_H

#include "agent/shell/agent.h"

/* Opens a stream or refuses it. */
void watch_on_request(struct agent *agent,
                      const struct http_request *request,
                      struct http_exchange *exchange);

/* Frees the place of a stream whose client is gone. Other tickets are ignored. */
void watch_on_closed(struct agent *agent, struct http_ticket ticket);

/* Call it after each step: all watchers get a line if there is news, or a second has passed. */
void watch_follow(struct agent *agent);

#endif
