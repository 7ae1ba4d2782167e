/*
 * The stack's compose files, merged and filled in as `docker stack deploy` does it. Docker 20.10
 * cannot show that result. Only the forms that deploy/ writes are known here.
 */
#include <stdlib.h>
#include <string.h>

#include "tools/hactl/output/yaml_text.h"
#include "tools/hadeploy/hadeploy.h"

/* $$, ${NAME}, ${NAME:-default} and ${NAME:?message}. */
static const char *
interpolated(const char *text)
{
    const char *done = "";

    for (const char *at; (at = strchr(text, '$')) != NULL;) {
        const char *end = at[1] == '{' ? strchr(at, '}') : NULL;
        const char *value = "$";

        if (end != NULL) {
            const char *rest = at + strcspn(at, ":}");

            value = get(format("%.*s", (int)(rest - at - 2), at + 2));
            if (*value == '\0' && strncmp(rest, ":-", 2) == 0) {
                value = format("%.*s", (int)(end - rest - 2), rest + 2);
            }
        }
        done = format("%s%.*s%s", done, (int)(at - text), text, value);
        text = end != NULL ? end + 1 : at + 1 + (at[1] == '$');
    }
    return format("%s%s", done, text);
}

/* Takes `over` into `base`, which may be NULL. Lists grow, and each scalar becomes a text. */
static json_t *
merged(json_t *base, json_t *over) /* NOLINT(misc-no-recursion): the parser limits the depth */
{
    const char *key;
    json_t *item;
    size_t i;

    if (json_is_object(over)) {
        base = json_is_object(base) ? base : json_object();
        json_object_foreach(over, key, item)
        {
            if (strcmp(key, "<<") == 0) {
                (void)merged(base, item);
            } else {
                (void)json_object_set(base, key, merged(json_object_get(base, key), item));
            }
        }
        return base;
    }
    if (json_is_array(over)) {
        base = json_is_array(base) ? base : json_array();
        json_array_foreach(over, i, item)
        {
            (void)json_array_append(base, merged(NULL, item));
        }
        return base;
    }
    if (json_is_null(over)) {
        return base != NULL ? base : over;
    }
    return json_string_nocheck(json_is_string(over) ? interpolated(json_string_value(over))
                                                    : json_dumps(over, JSON_ENCODE_ANY));
}

json_t *
compose_read(const char *at, const char *end)
{
    json_t *stack = NULL;

    for (; at < end; at += strlen(at) + 1) {
        json_t *file = NULL;
        struct err err;

        if (yaml_text_parse(at, strlen(at), &file, &err) != HA_OK) {
            TELL("fault a compose file of the stack is not valid: %s", err.text);
            return NULL;
        }
        stack = merged(stack, file);
    }
    return stack;
}
