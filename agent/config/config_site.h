/*
 * config_site.h - the other site: STANDBY_OF and HA_OTHER_SITE.
 */
#ifndef HA_SHELL_CONFIG_SITE_H
#define HA_SHELL_CONFIG_SITE_H

#include "agent/config/config.h"

/* After the members were read. */
int config_read_site(struct config *out, struct err *err) HA_MUST_CHECK;

/* HA_SOURCE_SSLMODE; NULL for verify-full. */
const char *config_source_sslmode(const struct config *config);

#endif
