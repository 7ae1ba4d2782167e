/*
 * hawser.env. It is read, never run. A name that nobody would use is refused.
 */
#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/config/config.h"
#include "agent/config/config_value.h"
#include "base/command_name.h"
#include "base/envfile.h"
#include "base/names.h"
#include "tools/hadeploy/hadeploy.h"

#define FILE_BYTES_MAX ((size_t)1 << 20) /* deploy/lib/reader.sh has it too */

static const char *settable = ""; /* the names that hawser.env may set */

/* Why the stack does not take a variable that the agent or a gateway knows; NULL for others. */
static const char *
why_not(const char *name)
{
    const int stem = (int)strlen(name) - (matches(name, "._FILE$") ? 5 : 0);
    const char *both = format("%s %.*s", name, stem, name);
    size_t n;

    if (matches(name, "_OTHER_FILE$")) {
        return named_text("to replace a secret, use deploy/hawser rotate");
    }
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not != NULL && names_contain(both, v->name)) {
            return named_text(v->why_not);
        }
    }
    return matches(name, "^POSTGRES_.*_FILE$") ? format("set %.*s to the value instead", stem, name)
                                               : NULL;
}

static const char *
about_unknown(const char *name)
{
    const char *like = nearest(name, strlen(name) / 3, settable);

    return why_not(name) != NULL
               ? format("%s: you cannot set this variable on a Swarm; %s", name, why_not(name))
               : format("%s: unknown variable. %sThe example hawser.env lists Hawser's variables. "
                        "To pass a variable to another program, list its name in HA_SERVER_ENV or "
                        "HA_INITDB_ENV",
                        name,
                        like != NULL ? format("Did you mean %s? ", like) : "");
}

/* False if the variable is not a removed one. A recovery file may have one, and must restore. */
static bool
tell_if_removed(const char *place, const char *name, const char *value)
{
    const struct config_variable *v = row_of(name);
    struct err advice = {0};

    if (variable_note_removed(v, value, &advice)) {
        TELL("%s %s: %s", request.command == CMD_RESTORE ? "warn" : "fault", place, advice.text);
    }
    return v != NULL && v->is_removed;
}

static void
list_settable(void)
{
    size_t n;

    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL) {
            settable = format("%s %s", settable, v->name);
        }
    }
}

/* The stack's own variables have only the names of secrets. */
static bool
has_verbatim_value(const char *name)
{
    return envfile_is_verbatim(name) && !(names_contain(settable, name) && envfile_is_secret(name));
}

/* Whether the variable may be set for another program. */
static bool
is_extra(const char *name, const char *lists)
{
    return names_contain(lists, name) && !names_contain(settable, name) && why_not(name) == NULL &&
           (!matches(name, "^(HA_|PG)") || matches(name, "^PG(_|BACKREST_|TZ$)"));
}

/* Remembers the line of a name in `lines`. False for its second one. */
static bool
is_first(json_t *lines, const char *path, const struct envfile *f)
{
    const json_int_t first = json_integer_value(json_object_get(lines, f->name));

    if (first != 0) {
        FAULT(path,
              f->line,
              "%s is already set in line %lld. Remove one of the two lines",
              f->name,
              first);
    }
    return first == 0 && json_object_set_new(lines, f->name, json_integer(f->line)) == 0;
}

/* Another program's value without quotes, such as a colour, is passed on whole, as 0.1.0 did. */
static bool
unquote(const char *path, struct envfile *f, bool is_verbatim, bool is_ours)
{
    char *whole = format("%s", f->value);
    struct err err;

    if (envfile_unquote(f->value, is_verbatim, &err) == HA_OK) {
        return true;
    }
    if (is_ours || whole[0] == '"' || whole[0] == '\'') {
        FAULT(path, f->line, "%s: %s", f->name, err.text);
        return false;
    }
    NOTE(path, f->line, "the value of %s is used exactly as written, but %s", f->name, err.text);
    f->value = whole;
    return true;
}

/* What the caller's environment has comes first. */
static void
read_env(const char *path, struct envfile f, json_t *lines, json_t *extras)
{
    const char *lists =
        format(CONFIG_SERVER_ENV " %s %s", env_get("HA_SERVER_ENV"), env_get("HA_INITDB_ENV"));
    json_t *others = json_object(); /* judged last, for the lists may stand further down */
    const json_t *value;
    const char *name;
    struct err err;

    for (int rc; (rc = envfile_next(&f, &err)) != HA_ENOTFOUND;) {
        const bool is_ours = rc == HA_OK && names_contain(settable, f.name);
        const bool is_verbatim = rc == HA_OK && has_verbatim_value(f.name);

        /* No fault: 0.1.0 took it as it stands, and it may be meant for a command's shell. */
        if (rc == HA_OK && !is_verbatim && matches(f.value, "^([^'\"#][^#]*)?\\$[{A-Z]")) {
            NOTE(path,
                 f.line,
                 "%s: variables are not expanded in this file, so the $ is part of the value. If "
                 "you intend that, put the value in single quotes",
                 f.name);
        }
        if (rc != HA_OK) {
            FAULT(path, f.line, "%s", err.text);
        } else if (!is_first(lines, path, &f) || !unquote(path, &f, is_verbatim, is_ours)) {
            continue;
        } else if (!is_ours) {
            (void)json_object_set_new(others, f.name, json_string_nocheck(f.value));
        } else if (*env_get(f.name) == '\0') {
            env_export_from(f.name, f.value, path, f.line);
        } else if (strcmp(env_get(f.name), f.value) != 0) {
            TELL("note %s=%s in the environment takes precedence over line %u of %s. To use the "
                 "file's value, unset the variable in your shell",
                 f.name,
                 env_get(f.name),
                 f.line,
                 path);
        }
        if (is_ours || (rc == HA_OK && matches(f.name, "^PGBACKREST_"))) {
            TELL("value %s=%s", f.name, f.value);
        }
        if (is_ours && matches(f.name, "^HA_(SERVER|INITDB)_ENV$")) {
            lists = format("%s %s", lists, f.value);
        }
    }
    json_object_foreach(others, name, value)
    {
        const unsigned line = (unsigned)json_integer_value(json_object_get(lines, name));

        if (is_extra(name, lists)) {
            TELL("extra %s=%s", name, json_string_value(value));
            put_text(extras, name, json_string_value(value));
            keep_variable(name, json_string_value(value));
        } else if (!tell_if_removed(
                       format("%s line %u", path, line), name, json_string_value(value))) {
            FAULT(path, line, "%s", about_unknown(name));
        } else if (strcasecmp(json_string_value(value), row_of(name)->fallback) == 0) {
            env_set(name, env_get_or(name, json_string_value(value))); /* for former_defaults.c */
        }
    }
    EACH_IN(item, split(env_get("HAWSER_SECRETS"))) {
        name = format("%.*s", (int)strcspn(item, "="), item);
        if (matches(name, "^[A-Za-z0-9_]+$") && !is_extra(name, lists)) {
            TELL("fault HAWSER_SECRETS: %s: no program would receive this variable. List it in "
                 "HA_SERVER_ENV or HA_INITDB_ENV, or use one of: " CONFIG_SERVER_ENV,
                 name);
        }
    }
}

json_t *
read_files(char *env, size_t env_size, char *env_py, size_t env_py_size)
{
    json_t *extras = json_object();
    json_t *lines = json_object();

    if (env_size > FILE_BYTES_MAX || env_py_size > FILE_BYTES_MAX) {
        TELL("die %s: the file is too large (the limit is 1 MB). Check that this is the right file",
             env_size > FILE_BYTES_MAX ? request.env_file : request.env_py);
        return extras;
    }
    list_settable();
    read_env(request.env_file, (struct envfile){.at = env, .end = env + env_size}, lines, extras);
    for (char **at = environ; at != NULL && *at != NULL; at++) { /* NULL after clearenv() */
        const char *entry = *at;
        const char *name = format("%.*s", (int)strcspn(entry, "="), entry);

        if (!names_contain(settable, name)) {
            if (!tell_if_removed("in the environment", name, env_get(name)) &&
                matches(name, "^(HA|PGPOOL|PGBOUNCER)_") && strcmp(name, "HA_URL") != 0) {
                TELL("note in the environment, %s", about_unknown(name));
            }
        } else if (*env_get(name) != '\0' && json_object_get(lines, name) == NULL) {
            TELL("note %s comes from the environment; %s does not set it. Add it to that file, so "
                 "that later deployments keep it",
                 entry,
                 request.env_file);
        }
    }
    if (*request.env_py != '\0') {
        read_env_py(request.env_py, env_py, env_py_size, lines);
    }
    return extras;
}

void
print_values(char *text)
{
    struct envfile f = {.at = text, .end = text + strlen(text)};

    list_settable();
    for (int rc; (rc = envfile_next(&f, NULL)) != HA_ENOTFOUND;) {
        if (rc == HA_OK) {
            const char *whole = format("%s", f.value);

            rc = envfile_unquote(f.value, has_verbatim_value(f.name), NULL);
            (void)printf("%s=%s\n", f.name, rc == HA_OK ? f.value : whole);
        }
    }
}
