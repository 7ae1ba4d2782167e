/*
 * receiver.h - the lines of HA_NOTIFY: one URL for each receiver. docs/guide/notifications.md
 *
 * A URL contains a token, so no text that is made here quotes one.
 *
 * Memory: plain data; the owner wipes it.
 */
#ifndef HA_EVENTS_RECEIVER_H
#define HA_EVENTS_RECEIVER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

#define RECEIVERS_MAX 8
#define RECEIVER_URL_MAX 1024
#define RECEIVER_FIELD_MAX 320

enum receiver_format {
    FORMAT_JSON,
    FORMAT_SLACK,
    FORMAT_DISCORD,
    FORMAT_TEAMS,
    FORMAT_TELEGRAM,
    FORMAT_NTFY,
    FORMAT_MAIL,
    FORMAT_HEARTBEAT,
    FORMAT_COUNT,
};

struct receiver {
    enum receiver_format format;
    char name[32];               /* "Slack", or "Slack 2" for the second one */
    char id[17];                 /* the same on all members that have this URL */
    char url[RECEIVER_URL_MAX];  /* for curl */
    char to[RECEIVER_FIELD_MAX]; /* mail addresses with commas between, or Telegram's chat */
    char from[RECEIVER_FIELD_MAX];
    /* A probable mistake in the URL, with its line number, or "". The receiver is still used, and
     * only `deploy/hawser init` and `hactl notify test` treat the mistake as an error. */
    char mistake[RECEIVER_FIELD_MAX];
};

struct receivers {
    size_t n;
    struct receiver at[RECEIVERS_MAX];
};

/* Takes all usable lines, also after an error, which names the first bad line by its number. */
int receivers_parse(const char *text, struct receivers *out, struct err *err) HA_MUST_CHECK;

#endif
