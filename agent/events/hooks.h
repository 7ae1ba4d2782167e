/*
 * hooks.h - gives events to the programs of HA_HOOKS and to HA_WEBHOOK_URL.
 * docs/guide/monitoring.md
 *
 * Each receiver gets the events in order, one at a time, and none waits for another. The newest
 * HOOKS_QUEUE_MAX events are kept for one that is slow.
 *
 * Threads: the loop's.
 * Memory:  for the life of the process.
 */
#ifndef HA_EVENTS_HOOKS_H
#define HA_EVENTS_HOOKS_H

#include "agent/events/cluster_event.h"
#include "agent/events/hook_run.h"

#define HOOKS_QUEUE_MAX 64
#define HOOKS_CLOSE_MS 2000

struct hooks;

/* The texts are borrowed for the life of the process; "" = not set. */
struct hooks_config {
    struct hook_host host;
    const char *dir;
    const char *webhook_url;
    const char *webhook_secret;
};

struct hooks_figures {
    const char *problem; /* of a receiver whose last event failed; NULL = there is none */
    uint64_t n_failures; /* runs and requests that failed, and events that were dropped */
    uint64_t n_waiting;  /* events, for the receiver that is furthest behind */
};

/* Refuses what hooks_open() would, and starts nothing. Both block to read the directory. */
int hooks_check(const struct hooks_config *config, struct err *err) HA_MUST_CHECK;
int
hooks_open(const struct hooks_config *config, struct hooks **out, struct err *err) HA_MUST_CHECK;

/* Queues an event for all receivers. They are started in a later turn of the loop. */
void hooks_notify(struct hooks *hooks,
                  const struct cluster_event *event,
                  const struct cluster_event_source *source);

bool hooks_have_pre_promote(const struct hooks *hooks);

/* Runs pre_promote. After HA_OK, `done` is called once, with a `fault` of NULL if the hook agrees,
 * unless hooks_cancel_pre_promote() comes first. */
int hooks_ask_pre_promote(struct hooks *hooks,
                          const struct cluster_event *event,
                          const struct cluster_event_source *source,
                          void (*done)(void *data, const char *fault),
                          void *data,
                          struct err *err) HA_MUST_CHECK;
void hooks_cancel_pre_promote(struct hooks *hooks);

/* `problem` is valid until the loop's next turn. */
struct hooks_figures hooks_get_figures(const struct hooks *hooks);

/* Calls `closed` in a later turn of the loop: when no event waits any more, or after
 * HOOKS_CLOSE_MS. What still runs then ends with the process. */
void hooks_close(struct hooks *hooks, void (*closed)(void *data), void *data);

#endif
