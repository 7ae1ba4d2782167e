/*
 * pg_user_conf.h - POSTGRESQL_CONF, "name=value|name=value", taken apart and checked.
 *
 * Only the first '=' of an entry splits; a value may hold further ones. Blanks
 * around name and value go; a value may stand in single quotes as in
 * postgresql.conf. Settings that the agent owns are refused: two masters of one
 * setting would mean that nobody knows what it is.
 *
 * Pure: no clock, no files. Fit for hostile input.
 * Memory: pg_user_conf_split() allocates one block; pg_user_conf_free() returns it.
 */
#ifndef HA_POSTGRES_PG_USER_CONF_H
#define HA_POSTGRES_PG_USER_CONF_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

#define PG_USER_CONF_SETTINGS_MAX 128
#define PG_USER_CONF_NAME_MAX 64

struct pg_user_conf {
    size_t n;
    struct {
        const char *name; /* lower case, as PostgreSQL folds it */
        const char *value;
    } settings[PG_USER_CONF_SETTINGS_MAX];
    char *memory;
};

/* Takes `text` apart. The text of an error names the entry. */
int pg_user_conf_split(const char *text, struct pg_user_conf *out, struct err *err) HA_MUST_CHECK;
void pg_user_conf_free(struct pg_user_conf *conf);

/* Value of a setting, or NULL when it is not named. */
const char *pg_user_conf_get(const struct pg_user_conf *conf, const char *name);

/* True for a setting that nobody but the agent may give (any case). */
bool pg_user_conf_is_owned(const char *name);
/* Those that are whole names, one by one; NULL after the last. */
const char *pg_user_conf_owned_at(size_t i);

/* True for a value with which no cluster works; it may begin with a quote, and be followed by
 * anything but a digit. */
bool pg_user_conf_is_too_low(const char *name, const char *value);

#endif
