/*
 * uri.h - all servers of a cluster, or its gateways, as one string in the syntax of a driver.
 *
 * Pure. docs/guide/connections.md
 */
#ifndef HA_TOOLS_HACTL_URI_H
#define HA_TOOLS_HACTL_URI_H

#include "tools/hactl/common/hactl.h"

/* Judges the options' words; the error names the option. */
int uri_check(const struct uri_options *options, bool is_read_only, struct err *err) HA_MUST_CHECK;

/* From malloc(); NULL when the picture has no server. The options are checked, and name a user and
 * a database. */
char *uri_make(const json_t *picture, const struct uri_options *options, bool is_read_only);

#endif
