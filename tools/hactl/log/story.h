/*
 * story.h - the events and the lines of the log of all agents, as one story.
 */
#ifndef HA_TOOLS_HACTL_STORY_H
#define HA_TOOLS_HACTL_STORY_H

#include "tools/hactl/common/client.h"

/* Of answers to /hawser/events: each event once, oldest first, with the names of the agents that
 * have recorded it in "seen_by". The caller releases the array. */
json_t *story_of_events(const struct answers *answers);

/* One line for an event, and one for a record of /hawser/log. */
void story_print_event(const json_t *event, bool is_verbose, FILE *to);
void story_print_log_line(const json_t *line, FILE *to);

#endif
