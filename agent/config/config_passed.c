/*
 * Variables that are not for the agent, but for init scripts and for the server's tools.
 */
#include "agent/config/config_internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/envfile.h"
#include "base/names.h"
#include "trust/secrets/key.h"

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"
#define VALUE_MAX 32768 /* a PGP key of WAL-G fits */

/* Why a variable cannot be passed on; NULL when it can. */
static const char *
fault_of(const char *name, size_t len)
{
    if (len == 0 || strspn(name, LETTERS) < len || (name[0] >= '0' && name[0] <= '9')) {
        return "not a valid variable name";
    }
    return config_env_is_reserved(name, len) ? "this name is reserved for Hawser or libpq" : NULL;
}

static int
read_list(const char *variable, char *out, size_t size, struct err *err)
{
    const char *at = out;

    if (config_text(variable, "", out, size, err) != HA_OK) {
        return HA_EINVAL;
    }
    for (size_t len; (len = names_next(&at)) > 0; at += len) {
        const char *fault = fault_of(at, len - (at[len - 1] == '*'));

        if (fault != NULL) {
            const size_t shown = strcspn(at, "=") < len ? strcspn(at, "=") + 1 : len;

            return err_set(err,
                           HA_EINVAL,
                           "%s: %.*s: %s. Remove that entry; list only names of your own "
                           "variables, or prefixes that end in *",
                           variable,
                           (int)(shown < 64 ? shown : 64),
                           at,
                           fault);
        }
    }
    return HA_OK;
}

static bool
is_a_secret(const struct secrets *secrets, const char *value)
{
    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        for (unsigned g = 0; g < secrets->of[p].n; g++) {
            if (strcmp(secrets->of[p].generations[g].bytes, value) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* The text of a file without its last line ends; else why there is none. */
static const char *
read_value(int dir, const char *name, char value[VALUE_MAX], struct err *why)
{
    const int fd = openat(dir, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    ssize_t len = fd < 0 ? -1 : read(fd, value, VALUE_MAX);
    const char *fault = len < 0 ? strerror(errno) : NULL;

    if (fd >= 0) {
        (void)close(fd);
    }
    if (len < 0 || len == VALUE_MAX) {
        return len < 0 ? fault : "longer than 32 kB";
    }
    while (len > 0 && (value[len - 1] == '\n' || value[len - 1] == '\r')) {
        len--;
    }
    value[len] = '\0';
    return len == 0 ? "empty" : envfile_check(value, (size_t)len, why) != HA_OK ? why->text : NULL;
}

/* What was encrypted with a byte order mark in its key is lost without that mark. */
static bool
may_encrypt(const char *name)
{
    static const char *const WORDS[] = {"CIPHER", "CRYPT", "PASSPHRASE", "SODIUM", "SSE_C"};

    for (size_t i = 0; i < HA_COUNT_OF(WORDS); i++) {
        if (strstr(name, WORDS[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static int
add_file(struct config *config, int dir, const char *name, struct err *err)
{
    static char value[VALUE_MAX];
    const char *fault = fault_of(name, strlen(name));
    struct err why;

    if (fault == NULL) {
        fault = read_value(dir, name, value, &why);
    }
    const char *unmarked = value + envfile_mark(value);

    if (fault == NULL && unmarked != value && may_encrypt(name)) {
        config_warn(config,
                    "HA_ENV_DIR: %.64s begins with an invisible byte order mark, which counts as "
                    "part of the key. Keep an exact copy of this file, because a restore needs it",
                    name);
    }
    if (fault == NULL &&
        (is_a_secret(&config->secrets, value) || is_a_secret(&config->secrets, unmarked))) {
        fault = "it contains one of the cluster's own secrets";
    }
    if (fault == NULL && !config_env_add(name, may_encrypt(name) ? value : unmarked)) {
        fault = "an environment variable with that name is also set";
    }
    key_wipe(value, sizeof value);
    return fault == NULL
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "HA_ENV_DIR: %.64s: %s. Remove or correct that file; each file in this "
                         "directory must contain the value of one of your own variables, as text",
                         name,
                         fault);
}

static int
read_directory(struct config *config, struct err *err)
{
    const char *path = config_env("HA_ENV_DIR");
    DIR *dir = path == NULL ? NULL : opendir(path);
    const struct dirent *entry;
    int rc = HA_OK;

    if (dir == NULL) {
        return path == NULL ? HA_OK
                            : err_set(err,
                                      HA_EINVAL,
                                      "HA_ENV_DIR=%s: %s. Set it to a readable directory",
                                      path,
                                      strerror(errno));
    }
    while (rc == HA_OK && (entry = readdir(dir)) != NULL) {
        if (entry->d_name[0] != '.') {
            rc = add_file(config, dirfd(dir), entry->d_name, err);
        }
    }
    (void)closedir(dir);
    return rc;
}

int
config_read_passed(struct config *out, struct err *err)
{
    const size_t used = strlen(CONFIG_SERVER_ENV " ");
    char of_scripts[CONFIG_TEXT_MAX];

    memcpy(out->server_env, CONFIG_SERVER_ENV " ", used);
    if (read_list("HA_SERVER_ENV", out->server_env + used, CONFIG_TEXT_MAX - used, err) != HA_OK ||
        read_list("HA_INITDB_ENV", of_scripts, sizeof of_scripts, err) != HA_OK) {
        return HA_EINVAL;
    }
    return read_directory(out, err);
}
