/*
 * pg_subscription.h - whether a subscription confirms changes that no standby has.
 *
 * PostgreSQL applies them with synchronous_commit = off unless the subscription says otherwise. The
 * publisher never sends again what was confirmed, so a failover leaves a gap that nothing reports.
 */
#ifndef HA_POSTGRES_PG_SUBSCRIPTION_H
#define HA_POSTGRES_PG_SUBSCRIPTION_H

#include <stdbool.h>

#include "agent/postgres/common/pg_rounds.h"

struct pg_session;
struct postgres;

/* Begins as zeroes. */
struct pg_subscriptions {
    struct postgres *pg;
    struct pg_session *session; /* NULL = no round is under way */
    struct pg_rounds rounds;
    bool is_any_asynchronous;
};

/* With each look at a server whose commits wait for standbys. */
void pg_subscription_on_look(struct pg_subscriptions *s, struct postgres *pg);

/* The server ends, or its commits wait for nobody. */
void pg_subscription_stop(struct pg_subscriptions *s);

#endif
