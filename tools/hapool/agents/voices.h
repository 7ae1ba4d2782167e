/*
 * voices.h - what a gateway believes, of what each agent has said last.
 *
 * TLS proves which agent speaks, not that it is right: it may be cut off, or taken over.
 *
 *   A reign counts when two agents name it with the same holder; the highest of those is believed.
 *   One agent alone is believed only if no other sees a primary, no majority contradicts it, and
 *   its reign is no leap: that is a cluster of one, or what a forced recovery leaves.
 *   A member is new when two agents name it. Where only one is heard, the new one is the second.
 *
 * Nothing that one agent has said outlasts its silence.
 *
 * Clock:  passed in, in ms.
 * Memory: a voice keeps a reference to its picture. All zero is a valid beginning.
 */
#ifndef HA_HAPOOL_AGENTS_VOICES_H
#define HA_HAPOOL_AGENTS_VOICES_H

#include <jansson.h>

#include "tools/hapool/agents/allegiance.h"
#include "tools/hapool/hapool.h"

#define VOICES_MAX (2 * HAPOOL_NODES_MAX)
#define VOICES_LEAP_MAX (1 << 16) /* of the reign; more than many forced recoveries add */
#define VOICES_RECENT_MS 1500     /* an agent speaks each second */
#define VOICES_UNHEARD_MS 2000    /* from when it fell silent; longer than a new connection takes */

struct voice {
    char address[HAPOOL_ADDRESS_MAX]; /* "" = this place is free */
    bool is_admitted;                 /* what it says counts; before, it is only asked */
    bool is_expelled;                 /* it counts no longer */
    bool was_asked;                   /* it has answered, or failed to */
    json_t *picture;                  /* its /hawser/status; NULL = silent */
    int64_t heard_at;                 /* while it is silent: since when */
};

struct voices {
    struct voice at[VOICES_MAX];
    uint64_t confirmed_reign; /* the last that two have named */
    struct allegiance allegiance;
};

/* Keeps a copy of the picture. NULL: the agent has fallen silent. */
void voice_hear(struct voice *voice, const json_t *picture, int64_t now);

/* The id under which that agent asks for its own server's readers to leave; 0 = it does not. */
uint64_t voice_drain_id(const struct voice *voice);

/* Fills `out` except for its hold, and enters in `voices` who is to be asked. Returns the voice
 * that is believed, or NULL. */
const struct voice *voices_weigh(struct voices *voices,
                                 const struct hapool_config *config,
                                 int64_t now,
                                 struct hapool_fact *out);

/* False while an agent has neither answered nor failed to. */
bool voices_are_all_asked(const struct voices *voices);

void voices_free(struct voices *voices);

#endif
