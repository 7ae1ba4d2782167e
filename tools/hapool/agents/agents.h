/*
 * agents.h - hapool's connections to the agents: what they say, verified, as soon as it changes.
 *
 * A stream is kept open to every agent; one that has no stream to give is polled. Each answer comes
 * over TLS, from a certificate for the address that was asked. voices.h decides what is believed.
 *
 * Clock:  clock_ms().
 * Memory: `config` stays the caller's, and may change between calls (new nodes, new secrets).
 * Errors: an agent that cannot be asked says nothing, and is asked again.
 */
#ifndef HA_HAPOOL_AGENTS_AGENTS_H
#define HA_HAPOOL_AGENTS_AGENTS_H

#include <poll.h>

#include "tools/client/call.h"
#include "tools/hapool/hapool.h"

struct hapool_agents;

/* With `config->can_hold` the primary's agent waits for this gateway before a planned stop. */
struct hapool_agents *hapool_agents_open(const struct hapool_config *config);

/* poll() for at most CALLER_FDS_MAX descriptors of the caller, during which the agents are served.
 * May return early. True when an agent has said something, or has fallen silent. */
bool hapool_agents_poll(struct hapool_agents *agents, struct pollfd *fds, unsigned n, int ms);

/* What is believed now. Does not wait. */
void hapool_agents_fact(struct hapool_agents *agents, struct hapool_fact *out);

/* Answers the hold of that id: whether transactions still run, and whether they should no longer be
 * waited for. It is sent until it arrives. */
void hapool_agents_say_quiet(struct hapool_agents *agents,
                             uint64_t hold_id,
                             bool is_quiet,
                             bool is_overdue);

/* Answers the notice that the last fact has. */
void hapool_agents_say_calm(struct hapool_agents *agents, bool is_calm);

/* Answers the drains that `fact` has; `drained` has a bit for each node that no reader uses. */
void hapool_agents_say_drained(struct hapool_agents *agents,
                               const struct hapool_fact *fact,
                               uint32_t drained);

/* A signed request to the agent that the last fact came from, which must have a reign. Takes the
 * reference; the caller ends the call. */
struct call *
hapool_agents_post(struct hapool_agents *agents, const char *target, json_t *take_body);

/* POST /hawser/probe, with this gateway's name added. NULL while no agent that knows the route is
 * believed. If the previous call `has_failed`, this one and the following go to another agent. */
struct call *hapool_agents_tell(struct hapool_agents *agents, json_t *take_word, bool has_failed);

/* Why a call did not succeed; borrowed from the result. */
const char *hapool_agents_trouble(const struct call_result *result);

#endif
