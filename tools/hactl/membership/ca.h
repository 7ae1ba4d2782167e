/*
 * ca.h - hactl ca and hactl certificate: what other clients need for TLS.
 */
#ifndef HA_TOOLS_HACTL_CA_H
#define HA_TOOLS_HACTL_CA_H

#include "tools/hactl/common/client.h"

/* Adds the CAs of answers to /hawser/ca. False if one came from an agent that is not verified. */
bool ca_collect(const struct answers *answers, struct trust_material *all);

#endif
