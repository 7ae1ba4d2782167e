/*
 * self_search.h - the own address, where neither NODE_IP nor an interface tells it (self.h).
 *
 * It is learned once: an agent that has run on this state directory takes no other one. Both
 * functions are a config_self_fn.
 */
#ifndef HA_SHELL_SELF_SEARCH_H
#define HA_SHELL_SELF_SEARCH_H

#include "agent/config/config.h"

/* Asks once. */
int self_search_now(const struct config *config,
                    const char *const addresses[],
                    size_t n,
                    size_t *index,
                    struct err *err);

/* Asks until it is found, and logs why it is not. */
int self_search_patiently(const struct config *config,
                          const char *const addresses[],
                          size_t n,
                          size_t *index,
                          struct err *err);

#endif
