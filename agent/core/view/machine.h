/*
 * machine.h - state machines as data: which moves are allowed, and how long a state may wait.
 *
 * Each machine is a table with a row for each state. A state that waits says for what, for how
 * long, and which state comes then: machines.c moves it there. A state that is tried again instead
 * names the rule that tells the operator what to do if that does not help. A row without either
 * does not compile. docs/internals/machines.md is made from the tables.
 *
 * Clock:  passed in.
 * Memory: the tables are constant; struct machine is part of struct core.
 * Errors: none; a move that the table does not have ends the agent.
 */
#ifndef HA_CORE_MACHINE_H
#define HA_CORE_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/core/io/effect.h"
#include "base/mono.h"

/* What a state waits for. */
enum machine_wait {
    WAITS_FOR_NOTHING = 1, /* it is at rest */
    WAITS_FOR_EVENT,       /* the rules move it on in the next steps */
    WAITS_FOR_OPERATION,   /* on PostgreSQL */
    WAITS_FOR_SERVER,      /* PostgreSQL runs, ends or streams */
    WAITS_FOR_PEER,
    WAITS_FOR_DISK,
    WAITS_FOR_RAFT,
    WAITS_FOR_GATEWAYS,
};

struct machine {
    uint8_t state; /* 0 = at rest */
    struct mono since;
    uint32_t n_late; /* how often the time of this state was over since it began */
};

struct core;

struct machine_row {
    const char *name;
    uint32_t next; /* a bit for each state that may follow */
    uint8_t waits; /* enum machine_wait */
    uint8_t then;  /* what follows when the time is over; the same state: it is tried again */
    uint16_t rule; /* of one that is tried again: what to do if it lasts */
    uint32_t at_most_ms;
};

struct machine_table {
    const char *name;
    const char *about;
    const struct machine_row *rows;
    uint8_t n;
    size_t at; /* of its struct machine in struct core */
    /* The time of the state `from` was over, and the machine has moved on. NULL: the rules of every
     * step need no more than that. */
    void (*on_late)(struct core *core, struct effect_list *fx, uint8_t from);
};

#define MACHINE_BIT(state) (1U << (state))
/* Does not compile when `value` is 0. */
#define MACHINE_GIVEN(value) ((value) + 0 * sizeof(char[(value) > 0 ? 1 : -1]))

/* The three kinds of rows. WAITS_FOR_OPERATOR has no state that would follow by itself: it is tried
 * again every so many ms, and its rule says what to do. */
#define MACHINE_RESTS(name_, next_)                                                                \
    {                                                                                              \
        .name = (name_), .next = (next_), .waits = WAITS_FOR_NOTHING                               \
    }
#define MACHINE_WAITS(name_, next_, waits_, at_most_ms_, then_)                                    \
    {                                                                                              \
        .name = (name_), .next = (next_) | MACHINE_BIT(then_), .waits = (waits_), .then = (then_), \
        .at_most_ms = MACHINE_GIVEN(at_most_ms_)                                                   \
    }
#define WAITS_FOR_OPERATOR(state_, name_, next_, waits_, every_ms_, rule_)                         \
    {                                                                                              \
        .name = (name_), .next = (next_) | MACHINE_BIT(state_), .waits = (waits_),                 \
        .then = (state_), .at_most_ms = MACHINE_GIVEN(every_ms_), .rule = MACHINE_GIVEN(rule_)     \
    }

/* Changes the state, writes the log line and starts the deadline; the move must be in the table.
 * To the same state: its deadline begins again, and nothing is logged. */
void machine_move(const struct machine_table *table,
                  struct machine *machine,
                  struct effect_list *fx,
                  uint8_t to,
                  struct mono now);

/* Moves the machine to the state that its row names if the time is over; false while it is not. A
 * state that is tried again says its rule the first time. */
bool machine_expire(const struct machine_table *table,
                    struct machine *machine,
                    struct effect_list *fx,
                    struct mono now);

/* What is left of its state's time begins `ms` later: nothing could happen meanwhile. */
void machine_excuse(struct machine *machine, int64_t ms);

#endif
