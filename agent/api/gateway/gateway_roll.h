/*
 * gateway_roll.h - the gateways that are expected, and what their probes have found.
 *
 * Each gateway logs in through its own pooler every few seconds, and tells one agent. That agent
 * changes the roll and passes it on; the roll with the highest version counts. A gateway is
 * expected from its first word until it says that it stops, or until a new one takes its place. The
 * last one stays expected, because applications do not learn of its end. So does one that stops
 * while it fails, because Docker restarts such a gateway.
 *
 * Clock:  passed in.
 * Memory: plain data.
 */
#ifndef HA_API_GATEWAY_ROLL_H
#define HA_API_GATEWAY_ROLL_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/mono.h"

#define GATEWAY_ROLL_MAX 32
#define GATEWAY_FOLLOWS_MS 6000 /* from the end of one primary to a login at the next */
#define GATEWAY_DOUBT_MS 8000
#define GATEWAY_FAILS_MS 15000

enum gateway_kind { GATEWAY_KIND_PGPOOL, GATEWAY_KIND_PGBOUNCER, GATEWAY_KIND_COUNT };

enum gateway_way { GATEWAY_WAY_WORKS, GATEWAY_WAY_UNKNOWN, GATEWAY_WAY_FAILS, GATEWAY_WAY_COUNT };

struct gateway_entry {
    char name[64]; /* of one run of hapool */
    char host[64];
    char address[64]; /* from which it has called this agent; "" = not known */
    enum gateway_kind kind;
    struct mono first_at;
    struct mono heard_at;
    struct mono good_at;    /* its last probe that reached the primary */
    uint64_t reign;         /* of that primary */
    unsigned sessions_full; /* their number, while all are in use; else 0 */
    bool awaits_name;       /* Docker has not entered the new task under its service's name yet */
    bool has_left;
    bool has_replaced; /* another one */
    char why[240];     /* its last probe has failed; "" = it has not */
    /* The most that the gateway can open to the primary; 0 = it has not said. */
    unsigned max_connections;
    char refused_copies[128]; /* the roles for which it has another password than the servers */
};

struct gateway_roll {
    int64_t version;
    size_t n;
    struct gateway_entry at[GATEWAY_ROLL_MAX];
};

/* The primary to which the gateways have to lead, as one agent has seen it. */
struct gateway_primary {
    uint64_t reign;    /* the last one that has served */
    struct mono since; /* 0 = none serves now */
    struct mono seen_at;
    struct mono earlier_seen_at; /* the same, of the reign before */
};

/* `reign` is 0 while no primary serves. */
void gateway_primary_follow(struct gateway_primary *primary, uint64_t reign, struct mono now);

const char *gateway_kind_title(enum gateway_kind kind);

/* Takes the body of POST /hawser/probe. False if it is none. */
bool gateway_roll_hear(struct gateway_roll *roll, const json_t *word, struct mono now);

/* Takes out those that have vanished, and returns how many. */
size_t gateway_roll_forget(struct gateway_roll *roll, struct mono now);

/* It has stopped, or says nothing any more. */
bool gateway_roll_has_vanished(const struct gateway_entry *g, struct mono now);

/* The time without a primary is not the gateway's fault. */
enum gateway_way
gateway_roll_way(const struct gateway_entry *g, struct gateway_primary primary, struct mono now);

const char *gateway_roll_why(const struct gateway_entry *g, struct mono now);

/* For another agent, or for the disk. Times are ages, so the clocks need not agree. */
json_t *gateway_roll_json(const struct gateway_roll *roll, struct mono now);

/* Replaces the roll if `said` has a higher version. */
void gateway_roll_take(struct gateway_roll *roll, const json_t *said, struct mono now);

json_t *gateway_roll_status_json(const struct gateway_roll *roll,
                                 struct gateway_primary primary,
                                 struct mono now);

#endif
