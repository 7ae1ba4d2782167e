/* The process's environment: nothing else reads it. */
#include "agent/config/config_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/config/spelling.h"
#include "base/names.h"
#include "base/system/notify.h"
#include "base/text.h"
#include "trust/secrets/key.h"

#define NAME_WITH_FILE_MAX 64
#define LONG_NAME 14 /* from here on two wrong letters count as a mistake, not only one */

extern char **environ;

/* The rows without their functions, which use this file. */
#define FIELD(member) .field = VARIABLE_FIELD(struct config, member)
#define GATEWAY_FIELD(member) .gateway_field = {.size = 0}
#define THEN(function) .then = NULL
#define BY(function) .by = NULL
static const struct config_variable ROWS[] = {
#include "agent/config/variables.def"
    {.name = NULL},
};

static const struct config_variable *
find_variable(const char *name, size_t len)
{
    return variable_find(ROWS, name, len);
}

/* An empty variable counts as one that is not set: stack files leave many empty. */
static const char *
get(const char *name)
{
    const char *value = getenv(name);

    return value == NULL || value[0] == 0 ? NULL : value;
}

static config_overlay_fn overlay;
static const void *overlay_data;

void
config_env_overlay(config_overlay_fn look_up, const void *data)
{
    overlay = look_up;
    overlay_data = data;
}

const char *
config_env(const char *name)
{
    const struct config_variable *v = find_variable(name, strlen(name));

    REQUIRE(v != NULL && !v->is_other, "every variable is in the table");
    const char *value = overlay == NULL ? NULL : overlay(overlay_data, v);

    return spelling_canonical(name, value == NULL ? get(name) : value[0] == 0 ? NULL : value);
}

int
config_env_secrets(struct secrets *out, unsigned wanted, struct err *err)
{
    return secrets_read(out, wanted, getenv, err);
}

/* They stay in the environment: an agent that starts itself again is still the same service. */
void
config_open_notify(void)
{
    notify_open(get("NOTIFY_SOCKET"), get("WATCHDOG_USEC"));
}

/* Overwrites the value in the process's environment and takes the variable out. */
static void
forget(const char *name)
{
    char *value = getenv(name);

    if (value != NULL) {
        key_wipe(value, strlen(value)); /* /proc/PID/environ shows this very memory */
        (void)unsetenv(name);
    }
}

void
config_warn(struct config *config, const char *fmt, ...)
{
    va_list args;

    if (config->n_warnings == CONFIG_WARNINGS_MAX) {
        return;
    }
    char *text = config->warnings[config->n_warnings++];
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof config->warnings[0], fmt, args);
    va_end(args);
}

/* It includes the gateways' variables, so that `haagent --check` covers all of hawser.env. */
void
config_env_warn_of_values(struct config *config)
{
    for (const struct config_variable *v = ROWS; v->name != NULL; v++) {
        struct err warning = {0};

        spelling_warn(v->name, get(v->name), &warning);
        (void)variable_note_removed(v, get(v->name), &warning);
        if (warning.text[0] != 0) {
            config_warn(config, "%s", warning.text);
        }
    }
}

const char *
config_env_or_default(const char *name)
{
    const char *value = config_env(name);

    return value != NULL ? value : find_variable(name, strlen(name))->fallback;
}

int
config_text(const char *name, const char *fallback, char *out, size_t size, struct err *err)
{
    const char *value = config_env(name);

    return config_parse_text(name, value == NULL ? fallback : value, out, size, err);
}

const char *
config_notify_file(void)
{
    return get("HA_NOTIFY_FILE");
}

int
config_secret_text(const char *name, struct secret_text *out, struct err *err)
{
    char file[NAME_WITH_FILE_MAX];

    (void)snprintf(file, sizeof file, "%s_FILE", name);
    return secret_text_read(name, config_env(name), get(file), out, err);
}

int
config_read_value(const char *name, struct config *out, struct err *err)
{
    const struct config_variable *v = find_variable(name, strlen(name));
    const struct config_variable *like =
        v->otherwise != NULL ? NULL : find_variable(v->fallback, strlen(v->fallback));
    char file[NAME_WITH_FILE_MAX];
    struct secret_text text;

    (void)snprintf(file, sizeof file, "%s_FILE", name);
    if (!v->may_be_file || get(file) == NULL) {
        return variable_read(
            v, config_env(name), out, v->field, like == NULL ? NULL : &like->field, err);
    }
    if (config_secret_text(name, &text, err) != HA_OK) {
        return HA_EINVAL;
    }
    (void)secret_text_unmark(&text);
    const char *value = text.bytes + strspn(text.bytes, " \t");
    size_t len = strlen(value);

    while (len > 0 && strchr(" \t", value[len - 1]) != NULL) {
        len--;
    }
    if (len == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: the file is empty. Write the value into it as one line of text",
                       file,
                       get(file));
    }
    if (len >= v->field.size) {
        return err_set(
            err, HA_EINVAL, "%s: too long. Use at most %zu characters", file, v->field.size - 1);
    }
    if (len < strlen(text.bytes)) {
        config_warn(out,
                    "%s: spaces around the value are ignored. If you need them, set %s instead",
                    file,
                    name);
    }
    (void)snprintf((char *)out + v->field.offset, v->field.size, "%.*s", (int)len, value);
    return HA_OK;
}

/* The row of a name, which may end in _FILE or _OTHER_FILE; `len` loses that end. */
static const struct config_variable *
find_stem(const char *name, size_t *len)
{
    static const char *const ENDS[] = {"_FILE", "_OTHER"};
    const struct config_variable *v = find_variable(name, *len);

    for (size_t i = 0; v == NULL && i < HA_COUNT_OF(ENDS); i++) {
        const size_t n = strlen(ENDS[i]);

        if (*len <= n || strncmp(name + *len - n, ENDS[i], n) != 0) {
            break;
        }
        *len -= n;
        v = find_variable(name, *len);
    }
    return v;
}

static bool
is_declared(const char *name)
{
    const char *of_server = get("HA_SERVER_ENV");
    const char *of_scripts = get("HA_INITDB_ENV");

    return (of_server != NULL && names_contain(of_server, name)) ||
           (of_scripts != NULL && names_contain(of_scripts, name));
}

/* Every name with HA_ is Hawser's. The other prefixes are shared with init scripts and other
 * programs, so there only a name that is nearly one of the agent's is taken for a mistake. */
static int
check_name(const char *name, size_t len, struct err *err)
{
    static const char *const SHARED[] = {"POSTGRES", "PRIMARY_", "REPLICA", "WITNESS"};
    const bool is_ours = strncmp(name, "HA_", 3) == 0;
    size_t stem = len;
    const struct config_variable *v = find_stem(name, &stem);
    const char *like = NULL;
    size_t best = is_ours ? stem / 3 + 1 : 0;

    if ((v != NULL && (stem == len || v->is_secret || !is_ours)) ||
        (!is_ours && is_declared(name))) {
        return HA_OK;
    }
    for (size_t i = 0; i < HA_COUNT_OF(SHARED); i++) {
        if (strncmp(name, SHARED[i], strlen(SHARED[i])) == 0) {
            best = stem < LONG_NAME ? 2 : 3;
        }
    }
    for (v = ROWS; best > 0 && v->name != NULL; v++) {
        const size_t distance = text_distance(name, stem, v->name);

        if (distance < best && !v->is_other) {
            best = distance;
            like = v->name;
        }
    }
    if (like == NULL && !is_ours) {
        return HA_OK;
    }
    return err_set(err,
                   HA_EINVAL,
                   "%.*s: unknown variable; %s%s%scorrect or remove it. The valid variables are "
                   "those that haagent --help lists%s",
                   (int)(len < NAME_WITH_FILE_MAX ? len : NAME_WITH_FILE_MAX),
                   name,
                   like == NULL ? "" : "did you mean ",
                   like == NULL ? "" : like,
                   like == NULL ? "" : "? ",
                   is_ours ? "" : ", and those in HA_INITDB_ENV");
}

int
config_env_check_names(struct err *err)
{
    for (char **at = environ; at != NULL && *at != NULL; at++) {
        const size_t len = strcspn(*at, "=");
        size_t stem = len;

        /* A later stack file leaves its new variables empty, and must be able to run this image. */
        if ((*at)[len] != '\0' && (*at)[len + 1] != '\0' && check_name(*at, len, err) != HA_OK) {
            return HA_EINVAL;
        }
        if (find_stem(*at, &stem) == NULL) {
            continue;
        }
        for (char **before = environ; before != at; before++) {
            if (strncmp(*before, *at, len + 1) == 0) {
                return err_set(
                    err, HA_EINVAL, "%.*s is set twice; remove one of the two", (int)len, *at);
            }
        }
    }
    return HA_OK;
}

/* A variable of ours that begins like libpq's is in the table. PGTZ is for PostgreSQL itself, and
 * PG_MAJOR for init scripts. */
static bool
is_libpqs(const char *name, size_t len)
{
    return strncmp(name, "PG", 2) == 0 && find_variable(name, len) == NULL &&
           !names_contain("PGTZ PG_* PGBACKREST_*", name);
}

bool
config_env_is_reserved(const char *name, size_t len)
{
    size_t stem = len;

    return strncmp(name, "HA_", 3) == 0 || is_libpqs(name, len) || find_stem(name, &stem) != NULL;
}

const char *
config_env_foreign(const char *name)
{
    return get(name);
}

/* An agent that starts itself again finds what it has added before. */
bool
config_env_has(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != 0;
}

bool
config_env_finds(const char *program)
{
    for (const char *at = getenv("PATH"); at != NULL && *at != 0; at += strspn(at, ":")) {
        const int len = (int)strcspn(at, ":");
        char path[2 * CONFIG_PATH_MAX];

        (void)snprintf(path, sizeof path, "%.*s/%s", len, at, program);
        if (access(path, X_OK) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

bool
config_env_add(const char *name, const char *value)
{
    return get(name) != NULL ? strcmp(get(name), value) == 0 : setenv(name, value, 1) == 0;
}

/* What people set for psql in the container is not meant for the agent: libpq would take a password
 * or options from there wherever the agent gives none. */
static void
forget_libpq(void)
{
    char name[64];

    for (char **at = environ; at != NULL && *at != NULL;) {
        const size_t len = strcspn(*at, "=");

        if ((*at)[len] != '=' || len >= sizeof name || !is_libpqs(*at, len)) {
            at++;
            continue;
        }
        (void)snprintf(name, sizeof name, "%.*s", (int)len, *at);
        forget(name);
        at = environ;
    }
}

void
config_env_clean(void)
{
    for (const struct config_variable *v = ROWS; v->name != NULL; v++) {
        if (v->is_secret) {
            forget(v->name);
        }
    }
    forget_libpq();
}
