/*
 * metrics_page.h - writes Prometheus' text format 0.0.4.
 *
 * Every sample gets the labels `scope` and `name`. Names follow Prometheus' conventions: a counter
 * ends in _total, and times are in seconds. `promtool check metrics` verifies that in
 * tests/static/docs.
 *
 * Memory: the page grows as needed, and metrics_close() hands its text to the caller.
 * Errors: only a lack of memory, which metrics_open() or metrics_close() reports.
 */
#ifndef HA_NET_METRICS_PAGE_H
#define HA_NET_METRICS_PAGE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/err.h"
#include "store/state/state.h"

struct metrics_page {
    FILE *file;
    char *text;
    size_t len;
    char labels[HA_NAME_MAX * 2 + 40];
};

/* False without memory. The page must not move until it is closed. */
bool metrics_open(struct metrics_page *page, const char *scope, const char *name) HA_MUST_CHECK;

/* The text, which the caller frees; NULL without memory. */
char *metrics_close(struct metrics_page *page);

/* The lines HELP and TYPE, for a metric whose samples follow. */
void metrics_head(struct metrics_page *page, const char *name, const char *type, const char *help);

/* One sample. `labels` are further ones, each after a comma, or "". */
void
metrics_sample(struct metrics_page *page, const char *name, const char *labels, uint64_t value);

/* One sample in seconds, from a time in microseconds. */
void metrics_sample_seconds(struct metrics_page *page, const char *name, uint64_t us);

/* Metrics of one sample, with their heads. */
void metrics_gauge(struct metrics_page *page, const char *name, const char *help, uint64_t value);
void metrics_counter(struct metrics_page *page, const char *name, const char *help, uint64_t value);
void metrics_seconds(struct metrics_page *page, const char *name, const char *help, uint64_t us);

#endif
