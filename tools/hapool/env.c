/*
 * Variables of the gateway container, by type.
 */
#include "tools/hapool/env.h"

#include <errno.h>
#include <openssl/crypto.h>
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

static int
check_secret(const char *name, char *out, size_t len, struct err *err)
{
    while (len > 0 && (out[len - 1] == '\n' || out[len - 1] == '\r')) {
        len--;
    }
    out[len] = 0;
    if (len == 0 || strlen(out) != len || strpbrk(out, "\r\n") != NULL) {
        return err_set(err, HA_EINVAL, "%s_FILE: allowed: a file with one line of text", name);
    }
    return HA_OK;
}

int
env_secret(const char *name, char out[HAPOOL_SECRET_MAX], struct err *err)
{
    char file[HAPOOL_NAME_MAX];
    char *value = getenv(name);
    const char *path;
    FILE *f;
    size_t len;

    (void)snprintf(file, sizeof file, "%s_FILE", name);
    path = env_get(file);
    out[0] = 0;
    if (value != NULL && value[0] != 0 && path != NULL) {
        return err_set(err, HA_EINVAL, "%s and %s are both set; allowed: one of them", name, file);
    }
    if (value != NULL && value[0] != 0) {
        const int rc = env_text(name, "", out, HAPOOL_SECRET_MAX, err);

        OPENSSL_cleanse(value, strlen(value)); /* /proc/PID/environ shows this very memory */
        (void)unsetenv(name);
        return rc;
    }
    if (path == NULL) {
        return HA_OK;
    }
    f = fopen(path, "re");
    if (f == NULL) {
        return err_set(
            err, HA_EINVAL, "%s=%s: %s; allowed: a readable file", file, path, strerror(errno));
    }
    len = fread(out, 1, HAPOOL_SECRET_MAX - 1, f);
    (void)fclose(f);
    return check_secret(name, out, len, err);
}
