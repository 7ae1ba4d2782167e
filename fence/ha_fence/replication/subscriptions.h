/*
 * subscriptions.h - while commits wait for standbys, those of a subscription's workers do too.
 *
 * Such a worker sets synchronous_commit for itself, to off by default. The publisher never resends
 * what the worker has confirmed, so a failover would leave a gap that nothing reports.
 */
#ifndef HA_FENCE_SUBSCRIPTIONS_H
#define HA_FENCE_SUBSCRIPTIONS_H

void fence_init_subscriptions(void);

#endif
