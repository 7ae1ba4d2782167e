/*
 * records.h - answers that are a list of "records": the audit, the log, the events.
 */
#ifndef HA_TOOLS_HACTL_RECORDS_H
#define HA_TOOLS_HACTL_RECORDS_H

#include "tools/hactl/common/client.h"

/* One array of all agents' records, by the text under `time_key`. Each agent's own order stays,
 * whatever its clock did. The caller releases it. */
json_t *records_merge(const struct answers *answers, const char *time_key);

/* A list with a hole must not pass for a whole one: names each agent that sent none. */
enum exit_status records_judge(const struct context *context, const struct answers *answers);

#endif
