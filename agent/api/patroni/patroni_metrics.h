/*
 * patroni_metrics.h - Patroni's 26 metrics under its names and types, so that its boards work.
 */
#ifndef HA_NET_PATRONI_METRICS_H
#define HA_NET_PATRONI_METRICS_H

#include "agent/api/api_picture.h"
#include "agent/api/metrics_page.h"

void patroni_metrics_put(struct metrics_page *page, const struct picture *picture);

#endif
