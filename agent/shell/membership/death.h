/*
 * death.h - the agent's ends of the death certificate: its own, and those that others show.
 */
#ifndef HA_SHELL_DEATH_H
#define HA_SHELL_DEATH_H

#include <stdint.h>

struct agent;

/* With the volume locked, before the core starts: leaves this run's certificate for haguard, and
 * puts its seal into the core's configuration. If that fails there is a warning, and no seal. */
void agent_death_prepare(struct agent *agent);

/* Somebody has shown this secret; the core knows whether it opens a seal. `data` is the agent. */
void agent_death_take(void *data, const uint8_t *secret);

#endif
