/*
 * settings.h - a user's settings for a pooler: name=value|name=value, as POSTGRESQL_CONF has them.
 *
 * Errors: HA_EINVAL; the text names the variable and the setting, and shows no value.
 */
#ifndef HA_HAPOOL_SETTINGS_H
#define HA_HAPOOL_SETTINGS_H

#include "base/err.h"

#define SETTINGS_MAX 64

struct setting {
    char name[64];    /* a-z, 0-9 and _ */
    char value[1024]; /* no control character, and no blank at either end */
};

struct settings {
    struct setting of[SETTINGS_MAX];
    unsigned n;
};

/* Settings that hapool keeps to itself. A table of them ends with a NULL pattern. */
struct settings_owned {
    const char *pattern; /* for fnmatch() */
    const char *why;
};

/* `text` is the value of `variable`; NULL = no settings. */
int settings_parse(const char *variable,
                   const char *text,
                   const struct settings_owned *owned,
                   struct settings *out,
                   struct err *err) HA_MUST_CHECK;

/* The value of that name, or `fallback`. */
const char *settings_get(const struct settings *settings, const char *name, const char *fallback);

#endif
