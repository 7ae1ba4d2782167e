/*
 * notifier.h - tells the receivers of HA_NOTIFY, and the events, of findings that begin and end.
 *
 * Every database member works out what is due. The member with the lowest address sends it at once,
 * and each further one some seconds later, unless it has heard by then that the news has arrived.
 * So a member that is dead, or cannot reach a receiver, only delays a message.
 *
 * Threads: the loop's. Each receiver has its own curl, so none waits for another.
 * Memory:  for the life of the process.
 */
#ifndef HA_SHELL_NOTIFIER_H
#define HA_SHELL_NOTIFIER_H

#include "agent/api/api_picture.h"
#include "agent/api/findings/board.h"
#include "agent/shell/agent.h"

struct notifier;

/* Refuses what a start would only report as a finding. Prints a warning for each probable mistake
 * in a usable URL. */
int notifier_check(const struct config *config, struct err *err) HA_MUST_CHECK;

/* The notifier keeps `board->receivers` up to date. */
struct notifier *notifier_open(struct agent *agent, struct api_board *board);

/* Once a second. */
void notifier_follow(struct notifier *n, const struct picture *p, const json_t *findings);

/* Sends a test message to each receiver, which then has `name` as its "test". False without any. */
bool notifier_test(struct notifier *n, const char *name);

/* The ledgers by the receivers' ids, as a new reference; and the same from elsewhere. */
json_t *notifier_ledgers_json(const struct notifier *n, bool has_heartbeats);
void notifier_take_ledgers(struct notifier *n, const json_t *said);

#endif
