#include "tests/lib/sim_events.h"

#include <stdlib.h>

#include "base/require.h"

static void
grow(struct sim_events *events)
{
    events->size = events->size == 0 ? 256 : events->size * 2;
    events->slots = realloc(events->slots, events->size * sizeof *events->slots);
    events->turns = realloc(events->turns, events->size * sizeof *events->turns);
    REQUIRE(events->slots != NULL && events->turns != NULL, "there is memory for a test");
    for (size_t i = events->n; i < events->size; i++) {
        events->turns[i].slot = i;
    }
}

void
sim_events_push_again(struct sim_events *events, struct sim_event event)
{
    if (events->n == events->size) {
        grow(events);
    }
    struct sim_turn *const turns = events->turns;
    size_t i = events->n++;
    const size_t slot = turns[i].slot;

    for (; i > 0 && turns[i - 1].at < event.at; i--) {
        turns[i] = turns[i - 1];
    }
    for (; i > 0 && turns[i - 1].at == event.at &&
           events->slots[turns[i - 1].slot].order < event.order;
         i--) {
        turns[i] = turns[i - 1];
    }
    turns[i] = (struct sim_turn){.at = event.at, .slot = slot};
    events->slots[slot] = event;
}

void
sim_events_push(struct sim_events *events, struct sim_event event)
{
    event.order = events->n_made++;
    sim_events_push_again(events, event);
}

bool
sim_events_is_due(const struct sim_events *events, int64_t until)
{
    return events->n > 0 && events->turns[events->n - 1].at <= until;
}

struct sim_event
sim_events_pop(struct sim_events *events)
{
    return events->slots[events->turns[--events->n].slot];
}

void
sim_events_free(struct sim_events *events)
{
    for (size_t i = 0; i < events->n; i++) {
        free(events->slots[events->turns[i].slot].body);
    }
    free(events->slots);
    free(events->turns);
}
