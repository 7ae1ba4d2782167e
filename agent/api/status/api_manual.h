/*
 * api_manual.h - the entry of docs/troubleshooting.md that explains a rule.
 */
#ifndef HA_API_MANUAL_H
#define HA_API_MANUAL_H

#include <stdint.h>

/* A rule without an entry of its own gets the general one, which leads to hactl explain. */
const char *api_manual_link(uint16_t rule);

#endif
