/*
 * detector.h - turns changes of the core's picture into events. docs/guide/monitoring.md lists
 * them.
 *
 * It only reads the core, so no decision depends on it. A state such as "n3 does not answer" must
 * last for some seconds to become an event, and each "lost" is followed by at most one "back".
 *
 * Clock:  core->now and core->wall_ms.
 * Memory: plain data.
 */
#ifndef HA_EVENTS_DETECTOR_H
#define HA_EVENTS_DETECTOR_H

#include "agent/core/view/view.h"
#include "agent/events/cluster_event.h"

/* Something that is lost, and comes back. */
struct detector_condition {
    bool is_lost;
    bool was_good;    /* since the agent started */
    bool is_changing; /* the picture has contradicted `is_lost` since `since` */
    struct mono since;
    uint64_t reign; /* at that moment */
    struct mono lost_at;
    struct mono back_at;
};

struct detector_member {
    char address[HA_ADDRESS_MAX]; /* "" = free entry */
    char name[HA_NAME_MAX];
    struct detector_condition presence;
};

struct detector {
    void (*on_event)(void *data, const struct cluster_event *event);
    void *data;

    const char *role; /* of this member: "stopped", "replica", "primary", "fenced" or "witness" */
    uint64_t reign;   /* the newest one whose opening was reported */
    char primary[HA_ADDRESS_MAX]; /* its holder */
    uint64_t handover;
    uint64_t handover_reign;
    bool is_planned; /* the last primary stopped on purpose, and no other serves yet */
    bool is_paused;
    bool was_member; /* at the last look */
    uint64_t members_generation;
    struct detector_member members[HA_MEMBER_SLOTS];

    struct detector_condition majority;
    struct detector_condition writes;
    struct detector_condition guarantee;
    struct detector_condition readiness;
    struct detector_condition archiver;
    struct detector_condition soundness;
    struct mono looked_at;
    unsigned n_looks;
};

/* What the core remembers from before its start is no news. `on_event` is called from within the
 * functions below, with a borrowed event. */
void detector_init(struct detector *detector,
                   const struct core *core,
                   void (*on_event)(void *data, const struct cluster_event *event),
                   void *data);

/* Call it after each step of the core. */
void detector_follow(struct detector *detector, const struct core *core);

/* The agent ends, and its PostgreSQL with it: reports the last change of role, if one is left. */
void detector_end(struct detector *detector, const struct core *core);

/* While the primary or the majority is lost, sets the rule and the text of `out` to the present
 * reason and what to do. Returns false at all other times. */
bool detector_explain_outage(const struct detector *detector,
                             const struct core *core,
                             struct cluster_event *out);

#endif
