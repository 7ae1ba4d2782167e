/*
 * log_recent.h - the newest lines of the log, in memory, for `hactl log`.
 *
 * PostgreSQL's lines are kept apart from the agent's, so that a flood of them displaces none of
 * those. Only the first LOG_LINE_TEXT_MAX bytes of a text are kept.
 *
 * Threads: any.
 */
#ifndef HA_SHELL_LOG_RECENT_H
#define HA_SHELL_LOG_RECENT_H

#include "agent/log/log_format.h"

#define LOG_RECENT_KEPT 500 /* of each of the two kinds */
#define LOG_RECENT_PAGE_MAX ((2 * LOG_RECENT_KEPT + 1) * LOG_LINE_MAX)

void log_recent_keep(const struct log_line *line, bool is_postgres);

/*
 * {"cursor": text, "records": [lines as HA_LOG_FORMAT=json writes them]}; the caller frees it.
 * `after` has cursors of earlier pages, with commas between. If one is of this process, only later
 * lines are listed; so the same request can be sent to all agents.
 */
char *log_recent_page(const char *node, const char *after, bool with_postgres);

#endif
