/*
 * Variables of the gateway container, by type.
 */
#include "tools/hapool/env.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *
env_get(const char *name)
{
    const char *value = getenv(name);

    return value == NULL || value[0] == 0 ? NULL : value;
}

int
env_text(const char *name, const char *fallback, char *out, size_t size, struct err *err)
{
    const char *value = env_get(name) == NULL ? fallback : env_get(name);

    if (strlen(value) >= size || strpbrk(value, "\r\n") != NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "%s: too long, or more than one line; allowed: less than %zu characters",
                       name,
                       size);
    }
    memcpy(out, value, strlen(value) + 1);
    return HA_OK;
}

/* Names stand in files whose fields a colon divides. */
int
env_name(const char *name, const char *fallback, char *out, struct err *err)
{
    const int rc = env_text(name, fallback, out, HAPOOL_NAME_MAX, err);

    if (rc == HA_OK && (out[0] == 0 || strpbrk(out, ":\\ \t'") != NULL)) {
        return err_set(err, HA_EINVAL, "%s=%s: allowed: a name without blanks : \\ '", name, out);
    }
    return rc;
}

int
env_number(const char *name, unsigned fallback, unsigned max, unsigned *out, struct err *err)
{
    const char *value = env_get(name);
    char *end = NULL;

    *out = fallback;
    if (value != NULL) {
        const unsigned long n = strtoul(value, &end, 10);

        if (value[0] < '0' || value[0] > '9' || *end != 0 || n == 0 || n > max) {
            return err_set(err, HA_EINVAL, "%s=%s: allowed: 1 to %u", name, value, max);
        }
        *out = (unsigned)n;
    }
    return HA_OK;
}

int
env_port(const char *name, unsigned fallback, uint16_t *out, struct err *err)
{
    unsigned n;
    const int rc = env_number(name, fallback, 65535, &n, err);

    *out = (uint16_t)n;
    return rc;
}
