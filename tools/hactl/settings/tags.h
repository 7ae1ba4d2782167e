/*
 * tags.h - hactl tags, and the tags that a deployment takes from the labels of a Swarm's nodes.
 */
#ifndef HA_TOOLS_HACTL_TAGS_H
#define HA_TOOLS_HACTL_TAGS_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_tags(struct context *c);

/* Declares the primary, and makes the tags that come from labels what HA_NODE_LABELS says, if that
 * is set (base/label.h). */
enum exit_status verb_declare(struct context *c);

#endif
