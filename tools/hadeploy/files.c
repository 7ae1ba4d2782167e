/*
 * hawser.env and env.py. They are read, never run. A name that nobody would use is refused.
 */
#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/config/config.h"
#include "agent/config/config_value.h"
#include "base/envfile.h"
#include "base/names.h"
#include "tools/hadeploy/hadeploy.h"

#define OF_ENV_PY "POSTGRES_PRIMARY_NODE STACK PORT_DATABASE"
#define FAULT(path, line, fmt, ...) TELL("fault %s line %u: " fmt, path, line, __VA_ARGS__)

static const char *settable = ""; /* the names that hawser.env may set */

/* The name of the list that is written most like `name`, with `limit` letters at most changed. */
static const char *
nearest(const char *name, size_t limit, const char *list)
{
    char *upper = format("%s", name);
    const char *found = NULL;

    for (char *c = upper; *c != '\0'; c++) {
        *c = (char)toupper((unsigned char)*c);
    }
    for (char **item = items(list); *item != NULL; item++) {
        const size_t distance = config_distance(upper, strlen(upper), *item);

        if (distance < limit + (found == NULL)) {
            limit = distance;
            found = *item;
        }
    }
    return found;
}

/* Why the stack does not take a variable that the agent or a gateway knows; NULL for others. */
static const char *
why_not(const char *name)
{
    const int stem = (int)strlen(name) - (matches(name, "._FILE$") ? 5 : 0);
    size_t n;

    if (matches(name, "_OTHER_FILE$")) {
        return "deploy/hawser rotate provides the second generation";
    }
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not != NULL && names_contain(format("%s %.*s", name, stem, name), v->name)) {
            return v->why_not;
        }
    }
    return matches(name, "^POSTGRES_.*_FILE$")
               ? format("allowed: %.*s, with the value itself", stem, name)
               : NULL;
}

static const char *
about_unknown(const char *name)
{
    const char *like = nearest(name, strlen(name) / 3, settable);

    return why_not(name) != NULL
               ? format("%s: the stack does not support it; %s", name, why_not(name))
               : format("%s: no such variable; %sallowed: those in the original hawser.env, and "
                        "those that HA_SERVER_ENV or HA_INITDB_ENV name",
                        name,
                        like != NULL ? format("is %s meant? ", like) : "");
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
        FAULT(path, f->line, "%s is already set in line %lld; allowed: once", f->name, first);
    }
    return first == 0 && json_object_set_new(lines, f->name, json_integer(f->line)) == 0;
}

static void
take(const char *path, const struct envfile *f)
{
    set(f->name, f->value);
    TELL("place %s=%s line %u", f->name, path, f->line);
}

/* What the caller's environment has comes first. */
static void
read_env(const char *path, struct envfile f, json_t *lines)
{
    const char *lists =
        format(CONFIG_SERVER_ENV " %s %s", get("HA_SERVER_ENV"), get("HA_INITDB_ENV"));
    json_t *others = json_object(); /* judged last, for the lists may stand further down */
    const json_t *value;
    const char *name;
    struct err err;

    for (int rc; (rc = envfile_next(&f, &err)) != HA_ENOTFOUND;) {
        const bool is_ours = rc == HA_OK && names_contain(settable, f.name);
        /* The stack's own variables have only the names of secrets. */
        const bool is_verbatim =
            rc == HA_OK && envfile_is_verbatim(f.name) && !(is_ours && envfile_is_secret(f.name));

        /* No fault: 0.1.0 took it as it stands, and it may be meant for a command's shell. */
        if (rc == HA_OK && !is_verbatim && matches(f.value, "^([^'\"#][^#]*)?\\$[{A-Z]")) {
            TELL("note %s line %u: %s: nothing is expanded, so the $ is part of the value; if "
                 "that is meant, put the value in single quotes",
                 path,
                 f.line,
                 f.name);
        }
        if (rc != HA_OK) {
            FAULT(path, f.line, "%s", err.text);
        } else if (!is_first(lines, path, &f)) {
            continue;
        } else if (envfile_unquote(f.value, is_verbatim, &err) != HA_OK) {
            FAULT(path, f.line, "%s: %s", f.name, err.text);
        } else if (!is_ours) {
            (void)json_object_set_new(others, f.name, json_string_nocheck(f.value));
        } else if (*get(f.name) == '\0') {
            take(path, &f);
        } else if (strcmp(get(f.name), f.value) != 0) {
            TELL("note %s=%s in the environment takes precedence over line %u of %s",
                 f.name,
                 get(f.name),
                 f.line,
                 path);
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
        } else {
            FAULT(path, line, "%s", about_unknown(name));
        }
    }
    for (char **item = items(get("HAWSER_SECRETS")); *item != NULL; item++) {
        name = format("%.*s", (int)strcspn(*item, "="), *item);
        if (matches(name, "^[A-Za-z0-9_]+$") && !is_extra(name, lists)) {
            TELL("fault HAWSER_SECRETS: %s: nothing would use it; allowed: a variable that "
                 "HA_SERVER_ENV or HA_INITDB_ENV names, or one of: " CONFIG_SERVER_ENV,
                 name);
        }
    }
}

/* Either value may be the one that is meant, and a wrong STACK aims at somebody's services. */
static void
compare_files(const char *path, const struct envfile *f, const json_t *env_lines)
{
    const json_int_t line = json_integer_value(json_object_get(env_lines, f->name));
    const char *other = get(f->name);

    if (*other == '\0' || strcmp(other, f->value) == 0) {
        return;
    }
    FAULT(path,
          f->line,
          "%s is %s here, and %s in %s; allowed: one value",
          f->name,
          f->value,
          other,
          line != 0 ? format("line %lld of %s", line, get("env_file")) : "the environment");
}

/* The name of ours that the statement may give a value, or NULL. */
static const char *
target_of(const char *code)
{
    for (char **name = items(OF_ENV_PY); *name != NULL; name++) {
        if (matches(code,
                    format("(^|[:;,=])[ \t]*%s[ \t]*(,[A-Za-z0-9_, ]*)?[-+]?=[^=]|"
                           "\\b(del|import|as|for) ([A-Za-z0-9_, ]*[, ])?%s\\b",
                           *name,
                           *name))) {
            return *name;
        }
    }
    return NULL;
}

/* Other programs' settings are left alone, unless their names look like ours. */
static void
check_other(const char *path, const struct envfile *f)
{
    const char *like = nearest(f->name, strlen(f->name) > 8 ? 2 : 1, OF_ENV_PY);

    if (matches(f->name, "^(HA|HAWSER|PGPOOL|PGBOUNCER)_")) {
        FAULT(path, f->line, "%s: not read there; allowed: in hawser.env", f->name);
    } else if (like != NULL && !matches(f->name, "^[a-z_]*$")) {
        FAULT(path, f->line, "%s: is %s meant? allowed: " OF_ENV_PY, f->name, like);
    }
}

static void
read_env_py(const char *path, char *text, size_t size, const json_t *env_lines)
{
    json_t *lines = json_object();
    const char *variables = "None True False"; /* words that do not stand for themselves */
    struct python p = {.at = text};
    struct err err;

    if (envfile_clean(text, size, &err) != HA_OK) {
        TELL("fault %s %s", path, err.text);
        return;
    }
    while (python_next(&p)) {
        struct envfile f = {.at = p.text, .end = p.text + p.len, .line = p.line - 1};
        const int rc = envfile_next(&f, &err);
        const bool is_ours = rc != HA_ENOTFOUND && names_contain(OF_ENV_PY, f.name);
        const char *name = is_ours ? f.name : target_of(p.code);

        if (p.fault != NULL) {
            FAULT(path, p.line, "%s", p.fault);
        } else if (name == NULL) {
            if (rc == HA_OK) {
                check_other(path, &f);
                variables = format("%s %s", variables, f.name);
            }
        } else if (!is_ours || rc != HA_OK || p.is_in_block || names_contain(variables, f.value) ||
                   !matches(f.value, "^('[^'\\]*'|\"[^\"\\]*\"|[A-Za-z0-9_.-]+)$")) {
            FAULT(path,
                  p.line,
                  "%s: the file is parsed, not executed; allowed: %s = 'value'%s",
                  name,
                  name,
                  p.is_in_block ? ", outside of any block" : "");
        } else if (is_first(lines, path, &f)) {
            if (matches(f.value, "^['\"]")) {
                f.value[strlen(f.value) - 1] = '\0';
                f.value++;
            }
            if (f.value[0] != '\0') {
                compare_files(path, &f, env_lines);
                take(path, &f);
            }
        }
    }
    if (*get("POSTGRES_PRIMARY_NODE") == '\0') {
        TELL("fault --env-py %s: no POSTGRES_PRIMARY_NODE = '...' in it", path);
    }
}

void
read_files(char *text, size_t size)
{
    const size_t env_size = strtoul(get("env_size"), NULL, 10);
    json_t *lines = json_object();
    size_t n;

    REQUIRE(env_size < size && text[env_size] == 0, "a NUL is between the files");
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL) {
            settable = format("%s %s", settable, v->name);
            TELL("preset %s=%s", v->name, v->preset != NULL ? v->preset : "");
        }
    }
    read_env(get("env_file"), (struct envfile){.at = text, .end = text + env_size}, lines);
    for (char **entry = environ; *entry != NULL; entry++) {
        const char *name = format("%.*s", (int)strcspn(*entry, "="), *entry);

        if (!names_contain(settable, name)) {
            if (matches(name, "^(HA|PGPOOL|PGBOUNCER)_") && strcmp(name, "HA_URL") != 0) {
                TELL("note in the environment, %s", about_unknown(name));
            }
        } else if (*get(name) != '\0' && json_object_get(lines, name) == NULL) {
            TELL("note %s comes from the environment; %s does not set it", *entry, get("env_file"));
        }
    }
    if (*get("env_py") != '\0') {
        read_env_py(get("env_py"), text + env_size + 1, size - env_size - 1, lines);
    }
}
