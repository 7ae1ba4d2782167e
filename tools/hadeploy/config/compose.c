/*
 * The compose files of deploy/ as one tree. They stay ordinary compose files, which people edit and
 * deploy by hand, so their variables have Docker's forms.
 */
#include <stdlib.h>
#include <string.h>

#include "base/names.h"
#include "tools/hactl/output/yaml_text.h"
#include "tools/hadeploy/hadeploy.h"

#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"
#define NUMBERS "target published mode replicas parallelism max_* retries soft hard nofile nproc"
#define BOOLEANS "read_only disable privileged stdin_open tty nocopy"

/* Of NAME, NAME-default and NAME?message; with a colon, an empty variable counts as unset.
 * In a template of Swarm, only the compose file's own text may have actions. */
static const char *
expanded(const char *form, bool is_template)
{
    const char *rest = form + strspn(form, NAME_LETTERS);
    const char *name = format("%.*s", (int)(rest - form), form);
    const bool is_unset = *rest == ':' ? !env_is_set(name) : getenv(name) == NULL;

    if (!matches(form, "^[A-Za-z_][A-Za-z0-9_]*(:?[-?]|$)")) {
        TELL("fault a compose file of the stack has a $ that is not followed by a variable name. "
             "For a literal dollar sign, write $$");
    }
    rest += *rest == ':';
    if (is_unset && *rest == '?') {
        TELL("fault a compose file of the stack needs %s: %s", name, rest + 1);
    }
    if (is_unset && *rest == '-') {
        return rest + 1;
    }
    return is_template ? template_escape(env_get(name)) : env_get(name);
}

static json_t *
fill(json_t *scalar, bool is_template)
{
    const char *text = json_string_value(scalar);
    const char *done = "";

    if (text == NULL) {
        return scalar;
    }
    for (const char *at; (at = strchr(text, '$')) != NULL;) {
        const bool has_braces = at[1] == '{' && strchr(at, '}') != NULL;
        const char *form = at + 1 + has_braces;
        const size_t len = has_braces ? strcspn(form, "}") : strspn(form, NAME_LETTERS);
        const char *value =
            at[1] == '$' ? "$" : expanded(format("%.*s", (int)len, form), is_template);

        done = format("%s%.*s%s", done, (int)(at - text), text, value);
        text = form + len + (has_braces || at[1] == '$');
    }
    return json_string_nocheck(format("%s%s", done, text));
}

static json_t *
filled(json_t *scalar)
{
    return fill(scalar, false);
}

static json_t *
filled_as_template(json_t *scalar)
{
    return fill(scalar, true);
}

static json_t *
as_text(json_t *scalar)
{
    return json_is_string(scalar) ? scalar : json_string(json_dumps(scalar, JSON_ENCODE_ANY));
}

json_t *
compose_list_as_mapping(const json_t *list)
{
    json_t *mapping = json_object();

    for (size_t i = 0; i < json_array_size(list); i++) {
        char *value = format("%s", text_at(list, i));
        const char *name = strsep(&value, "=");

        (void)json_object_set_new(
            mapping, name, value != NULL ? json_string_nocheck(value) : json_null());
    }
    return mapping;
}

/* Takes `over` into `base`, which may be NULL. Lists grow, and each scalar is converted. */
static json_t *
merged(json_t *base, json_t *over, json_t *(*convert)(json_t *))
{
    const char *key;
    json_t *value;

    /* One file may write a service's variables as a list, and another file as a mapping. */
    if (json_is_object(base) && json_is_array(over)) {
        over = compose_list_as_mapping(over);
    }
    if (json_is_object(over)) {
        base = json_is_object(base) ? base : compose_list_as_mapping(base);
        json_object_foreach(over, key, value)
        {
            (void)json_object_set(base, key, merged(json_object_get(base, key), value, convert));
        }
        return base;
    }
    if (json_is_array(over)) {
        base = json_is_array(base) ? base : json_array();
        EACH(item, over) {
            (void)json_array_append(base, merged(NULL, item, convert));
        }
        return base;
    }
    if (over == NULL || json_is_null(over)) {
        return base != NULL ? base : over;
    }
    return convert(over);
}

json_t *
compose_merge(json_t *stack, json_t *file)
{
    return merged(stack, file, json_copy);
}

/*
 * Replaces each merge key, `<<: *anchor` or `<<: [*a, *b]`, as YAML defines it. A mapping's
 * own keys take precedence wherever they stand, and an earlier anchor over a later one. A value is
 * taken as a whole, so nested mappings and lists are not combined.
 */
static void
resolve_merge_keys(json_t *tree)
{
    json_t *sources = json_incref(json_object_get(tree, "<<"));
    const char *key;
    json_t *value;

    EACH(item, tree) {
        resolve_merge_keys(item);
    }
    json_object_foreach(tree, key, value)
    {
        resolve_merge_keys(value);
    }
    if (sources == NULL) {
        return;
    }
    (void)json_object_del(tree, "<<");
    EACH(source, json_is_array(sources) ? sources : json_pack("[O]", sources)) {
        if (json_object_update_missing(tree, source) != 0) {
            TELL("fault a compose file of the stack has a merge key (<<) whose value is not a "
                 "mapping. Write <<: *anchor or <<: [*first, *second]");
        }
    }
}

json_t *
compose_add(json_t *stack, const char *text)
{
    json_t *file = NULL;
    struct err err;

    if (yaml_text_parse(text, strlen(text), &file, &err) != HA_OK) {
        TELL("fault a compose file of the stack is not valid: %s", err.text);
        return stack;
    }
    resolve_merge_keys(file);
    return compose_merge(stack, file);
}

/* The keys in `templates` hold the fields that Swarm expands. */
static json_t *
filled_mapping(json_t *mapping, const char *templates)
{
    json_t *done = json_object();
    const char *key;
    json_t *value;

    json_object_foreach(mapping, key, value)
    {
        (void)json_object_set(
            done,
            key,
            merged(NULL, value, names_contain(templates, key) ? filled_as_template : filled));
    }
    return done;
}

json_t *
compose_filled(json_t *stack)
{
    json_t *rest = json_copy(stack);
    json_t *services = json_object();
    const char *name;
    json_t *service;

    json_object_foreach(json_object_get(stack, "services"), name, service)
    {
        (void)json_object_set(
            services, name, filled_mapping(service, "environment hostname volumes"));
    }
    (void)json_object_set(rest, "services", json_object()); /* the key keeps its place */
    json_t *done = filled_mapping(rest, "volumes");

    (void)json_object_set(done, "services", services);
    return done;
}

json_t *
compose_as_texts(json_t *stack)
{
    return merged(NULL, stack, as_text);
}

/* Our reader of YAML also leaves octal numbers and fractions as texts. */
static json_t *
typed(const char *key, json_t *value)
{
    const char *text = json_is_string(value) ? json_string_value(value) : "";

    if (same(key, "mode") && matches(text, "^0o?[0-7]+$")) {
        return json_integer(strtol(text + strspn(text, "0o"), NULL, 8));
    }
    if (names_contain(NUMBERS, key) && matches(text, "^-?(0|[1-9][0-9]{0,17})(\\.[0-9]+)?$")) {
        return json_loads(text, JSON_DECODE_ANY, NULL);
    }
    if (names_contain(BOOLEANS, key) &&
        names_contain("true yes on false no off", in_small_letters(text))) {
        return json_boolean(names_contain("true yes on", in_small_letters(text)));
    }
    return value;
}

void
compose_give_types(json_t *tree)
{
    const char *key;
    json_t *value;

    EACH(item, tree) {
        compose_give_types(item);
    }
    json_object_foreach(tree, key, value)
    {
        if (!names_contain("environment labels options sysctls", key)) {
            compose_give_types(value);
            (void)json_object_set(tree, key, typed(key, value));
        }
    }
}
