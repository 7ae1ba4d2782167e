/*
 * cluster_event.h - something that happened to the cluster or to one member.
 * docs/guide/monitoring.md
 *
 * The same line of JSON is kept on disk, served to hactl and to the status page, and given to
 * hooks. (A `struct event` is something else: the input of one step of the core.)
 */
#ifndef HA_EVENTS_CLUSTER_EVENT_H
#define HA_EVENTS_CLUSTER_EVENT_H

#include <stdbool.h>
#include <stdint.h>

#include "store/state/state.h"

#define CLUSTER_EVENT_TEXT_MAX 480
#define CLUSTER_EVENT_ID_MAX 64

enum cluster_event_kind {
    HAPPENED_FIRST_PRIMARY = 0,
    HAPPENED_FAILOVER,
    HAPPENED_SWITCHOVER_BEGIN,
    HAPPENED_SWITCHOVER_END,
    HAPPENED_SWITCHOVER_CANCELED,
    HAPPENED_PRIMARY_LOST,
    HAPPENED_PRIMARY_BACK,
    HAPPENED_NODE_LOST,
    HAPPENED_NODE_BACK,
    HAPPENED_GUARANTEE_LOST,
    HAPPENED_GUARANTEE_BACK,
    HAPPENED_READINESS_LOST,
    HAPPENED_READINESS_BACK,
    HAPPENED_MEMBER_ADDED,
    HAPPENED_MEMBER_REMOVED,
    HAPPENED_PAUSED,
    HAPPENED_RESUMED,
    HAPPENED_BACKUP_DONE,
    HAPPENED_BACKUP_FAILED,
    HAPPENED_POLICY_WEAKENED,
    HAPPENED_FINDING_BEGAN,
    HAPPENED_FINDING_ENDED,
    /* These are about the member that reports them. */
    HAPPENED_ROLE_CHANGE,
    HAPPENED_MAJORITY_LOST,
    HAPPENED_MAJORITY_BACK,
    HAPPENED_ARCHIVER_FAILING,
    HAPPENED_ARCHIVER_BACK,
    HAPPENED_PROMOTION_VETOED,
    HAPPENED_DIVERGED,
    HAPPENED_SLOT_LOST,
    HAPPENED_DATA_DAMAGED,
    HAPPENED_DATA_REPAIRED,
    HAPPENED_PRE_PROMOTE, /* a question to one hook; it is not recorded */
    HAPPENED_KIND_COUNT,
};

struct cluster_event {
    uint8_t kind;  /* enum cluster_event_kind */
    uint16_t rule; /* 0 = none */
    uint64_t reign;
    uint64_t wall_ms;          /* when it began, which may be some seconds ago */
    char subject[HA_NAME_MAX]; /* the member that it is about; "" = the whole cluster */
    char text[CLUSTER_EVENT_TEXT_MAX];
    char code[32]; /* of a finding; else "" */
    /* Every agent records an event of the cluster, but only one logs it and runs hooks for it. */
    bool is_announced_here;
};

/* The agent that reports an event. The texts are borrowed. */
struct cluster_event_source {
    const char *cluster; /* HA_SCOPE */
    const char *node;
    const char *address;
    const char *role;
    uint64_t member; /* its id */
    uint64_t number; /* of this event among those that the agent has recorded */
};

/* The stable name of a kind, such as "node_lost". */
const char *cluster_event_name(uint8_t kind);

/* The enum log_level of a kind. */
uint8_t cluster_event_level(uint8_t kind);

/* Writes an identifier that no other event has, in letters, digits and hyphens. */
void cluster_event_id(const struct cluster_event *event,
                      const struct cluster_event_source *source,
                      char out[CLUSTER_EVENT_ID_MAX]);

/* One line of JSON in printable ASCII, without a newline. The caller frees it. */
char *cluster_event_encode(const struct cluster_event *event,
                           const struct cluster_event_source *source);

#endif
