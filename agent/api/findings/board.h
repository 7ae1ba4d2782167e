/*
 * board.h - what an agent remembers for its findings, and has heard from the other agents.
 *
 * agent/shell/findings keeps it up to date, and agent/api only reads it. No rule acts on it.
 */
#ifndef HA_API_BOARD_H
#define HA_API_BOARD_H

#include <jansson.h>

#include "agent/api/gateway/gateway_roll.h"
#include "base/err.h"

struct api_board {
    json_t *before;     /* the findings of the last round */
    json_t *reports;    /* by address: that agent's last report, with "heard_ms" and "ahead_ms" */
    json_t *mutes;      /* by code: {"until_ms", "set_ms"} */
    json_t *contention; /* agent/api/activity/contention.h; may be NULL */
    /* Of this agent: [{"name", "is_heartbeat", "problem", "test"}]. */
    json_t *receivers;
    bool has_hooks; /* or a webhook */
    struct gateway_roll gateways;
    struct gateway_primary primary;
    /* The whole message of PostgreSQL's last operation, if that has failed. */
    char failure[2 * HA_ERR_TEXT_MAX];
    char last_words[HA_ERR_TEXT_MAX]; /* why this agent ends, if a fault ends it */
    char weakened[HA_ERR_TEXT_MAX];   /* what the last deployment has given up */
    struct mono weakened_at;
    char bypassed_rule[HA_ERR_TEXT_MAX]; /* the first: agent/postgres/access/access_bypass.h */
};

#endif
