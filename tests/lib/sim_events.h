/*
 * sim_events.h - what is going to happen in a simulation on virtual time.
 */
#ifndef HA_TESTS_LIB_SIM_EVENTS_H
#define HA_TESTS_LIB_SIM_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sim_event {
    int64_t at;
    uint64_t order; /* of two at one moment the older is first */
    uint8_t kind;
    uint8_t node;
    uint8_t from;
    uint8_t type; /* message type, operation, or the number of a fault */
    int32_t rc;
    uint64_t life; /* of whom it is for; an event for an earlier life is void */
    uint64_t key;  /* stands for that of a message's sender; 0 = its program has none */
    uint8_t *body; /* malloc; the queue owns it until the event is taken out */
    size_t len;
};

struct sim_turn {
    int64_t at;
    size_t slot;
};

/* Most new events are due soon, so a sorted list that has those at its end beats a heap. */
struct sim_events {
    struct sim_event *slots;
    struct sim_turn *turns; /* the first n, with the next one last; behind them the free slots */
    size_t n;
    size_t size;
    uint64_t n_made;
};

void sim_events_push(struct sim_events *events, struct sim_event event);
/* One that was taken out and has to wait: it keeps its order. */
void sim_events_push_again(struct sim_events *events, struct sim_event event);
/* True when the next one happens no later than `until`. */
bool sim_events_is_due(const struct sim_events *events, int64_t until);
/* The next one; there must be one. */
struct sim_event sim_events_pop(struct sim_events *events);
void sim_events_free(struct sim_events *events);

#endif
