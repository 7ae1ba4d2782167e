/*
 * An env.py is read, never run. It belongs to another program, so only what leaves a value of ours
 * in doubt is refused.
 */
#include <jansson.h>
#include <string.h>

#include "base/envfile.h"
#include "base/names.h"
#include "tools/hadeploy/hadeploy.h"

#define OURS "POSTGRES_PRIMARY_NODE STACK PORT_DATABASE"
#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789"
#define WORD_MAX 32 /* longer than every name of ours and every keyword */
#define VALUE_MAX 255

struct reader {
    const char *path;
    json_t *variables; /* as keys: the words that do not stand for themselves */
    json_t *ours;      /* by name, the last [line, value] */
};

static bool
is_assignment(const char *at)
{
    at += *at == '+' || *at == '-';
    return at[0] == '=' && at[1] != '=';
}

/* Whether the statement may give a value to a name of ours, which is then in `name`. A regular
 * expression would need quadratic time for a long list of names. */
static bool
find_target(const char *at, char name[WORD_MAX])
{
    bool may_begin = true;   /* a target of = may stand here */
    bool is_listed = false;  /* `name` is in this list of names */
    bool is_binding = false; /* a keyword gives values to this list */

    while (*(at += strspn(at, " \t")) != '\0') {
        const size_t len = strspn(at, LETTERS);
        char word[WORD_MAX] = "";

        memcpy(word, at, len < WORD_MAX ? len : 0);
        if ((may_begin || is_binding) && names_contain(OURS, word)) {
            memcpy(name, word, WORD_MAX);
            is_listed = true;
        }
        if (is_listed && (is_binding || is_assignment(at))) {
            return true;
        }
        if (names_contain("del import as for", word)) {
            is_binding = true;
            is_listed = false;
        } else if ((len == 0 && *at != ',') || strcmp(word, "in") == 0) {
            is_binding = is_listed = false;
        }
        may_begin = strchr(":,=", *at) != NULL;
        at += len > 0 ? len : 1;
    }
    return false;
}

static void
check_other(const char *path, const struct envfile *f)
{
    const char *like = nearest(f->name, strlen(f->name) > 8 ? 2 : 1, OURS);

    if (names_contain("HA_* HAWSER_* PGPOOL_* PGBOUNCER_*", f->name)) {
        NOTE(path,
             f->line,
             "%s: this variable is ignored in this file. Set it in hawser.env",
             f->name);
    } else if (like != NULL && !matches(f->name, "^[a-z_]*$")) {
        NOTE(path,
             f->line,
             "%s: did you mean %s? Only these variables are read: " OURS,
             f->name,
             like);
    }
}

static void
remember(const struct reader *r, const struct envfile *f)
{
    const json_t *line = json_array_get(json_object_get(r->ours, f->name), 0);
    const size_t n_quotes = f->value[0] == '\'' || f->value[0] == '"';
    const size_t len = strlen(f->value) - 2 * n_quotes;

    if (len > VALUE_MAX) {
        FAULT(r->path,
              f->line,
              "%s: the value is longer than %d bytes. Shorten it",
              f->name,
              VALUE_MAX);
        return;
    }
    if (line != NULL) {
        NOTE(r->path,
             f->line,
             "%s is already set in line %lld; the last value is used, as in Python",
             f->name,
             json_integer_value(line));
    }
    json_t *value = json_stringn_nocheck(f->value + n_quotes, len);

    (void)json_object_set_new(r->ours, f->name, json_pack("[i, o]", (int)f->line, value));
}

static void
read_statement(const struct reader *r, const struct python *p)
{
    struct envfile f = {.at = p->text, .end = p->text + p->len, .line = p->line - 1};
    char target[WORD_MAX];
    const int rc = envfile_next(&f, NULL);
    const bool is_ours = rc != HA_ENOTFOUND && names_contain(OURS, f.name);
    const char *name = is_ours ? f.name : find_target(p->code, target) ? target : NULL;

    if (p->fault != NULL) {
        FAULT(r->path, p->line, "%s", p->fault);
    } else if (!is_ours && name == NULL) {
        if (rc == HA_OK) {
            check_other(r->path, &f);
        }
    } else if (!is_ours || rc != HA_OK || p->is_in_block ||
               json_object_get(r->variables, f.value) != NULL ||
               !matches(f.value, "^('[^'\\]*'|\"[^\"\\]*\"|[A-Za-z0-9_.-]+)$")) {
        FAULT(r->path,
              p->line,
              "%s: the file is parsed, not executed, so the line must have the form %s = 'value'%s",
              name,
              name,
              p->is_in_block ? ", outside of any block" : "");
    } else {
        remember(r, &f);
    }
    if (rc == HA_OK) {
        (void)json_object_set_new(r->variables, f.name, json_null());
    }
}

/* The shipped hawser.env sets STACK and PORT_DATABASE too, so the env.py comes first. */
static void
take_ours(const struct reader *r, const json_t *env_lines)
{
    const json_t *last;
    const char *name;

    json_object_foreach(r->ours, name, last)
    {
        const unsigned line = (unsigned)json_integer_value(json_array_get(last, 0));
        const char *value = json_string_value(json_array_get(last, 1));
        const json_int_t other = json_integer_value(json_object_get(env_lines, name));

        if (*value == '\0') {
            continue;
        }
        if (*env_get(name) != '\0' && strcmp(env_get(name), value) != 0) {
            NOTE(r->path,
                 line,
                 "%s is %s here, and %s in %s; %s is used",
                 name,
                 value,
                 env_get(name),
                 other != 0 ? format("line %lld of %s", other, request.env_file)
                            : "the environment",
                 value);
        }
        env_export_from(name, value, r->path, line);
    }
}

void
read_env_py(const char *path, char *text, size_t size, const json_t *env_lines)
{
    const struct reader r = {
        path, json_pack("{s:n, s:n, s:n}", "None", "True", "False"), json_object()};
    struct python p = {.at = text};
    struct err err;

    if (envfile_clean(text, size, &err) != HA_OK) {
        TELL("fault %s %s", path, err.text);
        return;
    }
    while (python_next(&p)) {
        read_statement(&r, &p);
    }
    take_ours(&r, env_lines);
    if (*env_get("POSTGRES_PRIMARY_NODE") == '\0') {
        TELL("fault --env-py %s: the file has no line POSTGRES_PRIMARY_NODE = '...'. Add that line "
             "with the name of the primary's node",
             path);
    }
}
