/*
 * config.h - hactl show-config and hactl edit-config: Patroni's /config as YAML.
 */
#ifndef HA_TOOLS_HACTL_CONFIG_H
#define HA_TOOLS_HACTL_CONFIG_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_show_config(struct context *c);
enum exit_status verb_edit_config(struct context *c);

#endif
