/*
 * older.h - the least that hactl needs for agents of 0.1.0 and 0.2.0, which publish no advice, no
 * alerts and no ranks. hactl decides nothing about a cluster anywhere else.
 */
#ifndef HA_TOOLS_HACTL_OLDER_H
#define HA_TOOLS_HACTL_OLDER_H

#include "tools/hactl/common/picture.h"

bool older_is_author(const json_t *picture);

/* The standby to take over, or NULL. */
const json_t *older_successor(const json_t *picture);

/* As the keys "advice", while there is no primary, and "alerts". Each is a new reference. */
json_t *older_advice(const struct answers *answers, const json_t *best);
json_t *older_alerts(const json_t *picture);

/* For an entry of "drift". These agents give no rule, so the sentence as it was released counts. */
bool older_says_restore_ignored(const json_t *warning);

/* In place of "findings": what is about the cluster, and what an agent knows only of itself. */
json_t *older_findings(const json_t *picture);
json_t *older_own_findings(const json_t *page);

/* Adds the finding for an entry of "drift" or "alerts". */
void older_add_warning(json_t *list, const json_t *warning);

#endif
