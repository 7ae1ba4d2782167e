/*
 * config_tags.h - what the declared tags mean for the core, and which of them are refused.
 *
 * Pure. Errors are HA_EINVAL with a text that names the member, the tag and what is allowed.
 */
#ifndef HA_SHELL_CONFIG_TAGS_H
#define HA_SHELL_CONFIG_TAGS_H

#include "agent/config/config.h"
#include "store/document/document.h"

/*
 * Lays the tags of core->address over what its variables have said, and notes for which members no
 * commit may wait. A value that only a later version can read is left out.
 */
void config_tags_apply(const struct document *doc, struct core_config *core);

/*
 * Judges the tags of `candidate` for the cluster that `declaration` describes. A tag that `before`
 * has as well may name a member that has left since. `slot_ttl_ms` is the shortest HA_SLOT_TTL of
 * any member; 0 = none has one.
 */
int config_tags_judge(const struct document *before,
                      const struct document *candidate,
                      const struct declaration *declaration,
                      uint32_t slot_ttl_ms,
                      struct err *err) HA_MUST_CHECK;

/* Judges the text of HA_NODE_LABELS alone, as the tags of a new cluster. */
int config_tags_judge_labels(const char *labels,
                             const struct core_config *core,
                             struct err *err) HA_MUST_CHECK;

#endif
