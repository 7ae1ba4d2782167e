/*
 * ca.h - hactl ca and hactl certificate: what other clients need for TLS.
 */
#ifndef HA_TOOLS_HACTL_CA_H
#define HA_TOOLS_HACTL_CA_H

#include "tools/hactl/hactl.h"

enum exit_status verb_ca(struct context *context);
enum exit_status verb_certificate(struct context *context);

#endif
