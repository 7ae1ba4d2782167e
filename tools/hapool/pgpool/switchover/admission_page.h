/*
 * admission_page.h - the memory that hapool shares with the children of one Pgpool.
 *
 * hapool writes whether logins may go on, and which sessions shall end. A child takes a slot at its
 * first login, and writes there what a TCP client's session does. Times are ms of CLOCK_BOOTTIME.
 *
 * A child marks its session before it reads `held_until`, and hapool writes that before it counts
 * the sessions. So no login slips past a gateway that has been found quiet.
 *
 * The bell is a pipe beside the page, which is readable while no login waits. No child reads it.
 */
#ifndef HA_HAPOOL_PGPOOL_ADMISSION_PAGE_H
#define HA_HAPOOL_PGPOOL_ADMISSION_PAGE_H

#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "tools/hapool/pgpool/failover/table.h"

#define ADMISSION_VARIABLE "HAPOOL_ADMISSION" /* the page's path */
#define ADMISSION_BELL ".bell"                /* after that path */
#define ADMISSION_SIGNAL SIGURG /* ends a child's wait; a process without a handler ignores it */

/* An application's request often has several transactions, and a pool replaces a connection without
 * an error only between two requests. So a session ends in a pause, if it makes one in time. */
#define ADMISSION_PAUSE_MS 100
#define ADMISSION_GRACE_MS 600

enum session_state {
    SESSION_HELD = 0, /* its login waits, or the child has no TCP client */
    SESSION_LOGIN,
    SESSION_IDLE, /* between two transactions */
    SESSION_BUSY,
    SESSION_STREAMING, /* replication, which has no transaction whose end a hold could await */
};

struct session_slot {
    _Alignas(64) _Atomic int32_t pid; /* 0 = free */
    _Atomic uint32_t state;           /* enum session_state */
    _Atomic int64_t since;            /* the start of that state, or the last transaction's end */
    _Atomic int64_t ending_since;     /* hapool has asked for its end; 0 = it has not */
    _Atomic uint32_t joined;          /* the table's node of the child's last connection, or none */
};

struct admission_page {
    _Atomic int64_t held_until; /* the hold's deadline, or the end of the last one */
    atomic_bool uses_backlog;   /* Pgpool replaces its children for a new primary */
    atomic_bool is_closed;      /* no server is there */
    atomic_bool is_stopping;
    uint32_t wait_ms; /* so long a login waits while the port is closed, after any hold */
    uint32_t n_slots;
    char reason[128]; /* why it is closed */
    struct table table;
    struct session_slot slots[];
};

/* Whether the session ends if it is between two transactions now. */
static inline bool
session_slot_is_due(const struct session_slot *slot, bool is_pausing, int64_t now)
{
    const int64_t ending_since = slot->ending_since;

    return ending_since != 0 && (now - ending_since >= ADMISSION_GRACE_MS ||
                                 (is_pausing && now - slot->since >= ADMISSION_PAUSE_MS));
}

/* Changes the table. Each child then ends its connection to a former server. */
static inline void
admission_page_change(struct admission_page *page, struct table_change change)
{
    const bool is_changed = table_apply(&page->table, change);

    for (uint32_t i = 0; is_changed && i < page->n_slots; i++) {
        const int32_t pid = page->slots[i].pid;

        if (pid > 0) {
            (void)kill(pid, ADMISSION_SIGNAL);
        }
    }
}

#endif
