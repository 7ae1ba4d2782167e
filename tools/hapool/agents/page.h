/*
 * page.h - fields of an agent's JSON. One that is missing, or of another type, says nothing.
 */
#ifndef HA_HAPOOL_AGENTS_PAGE_H
#define HA_HAPOOL_AGENTS_PAGE_H

#include <jansson.h>
#include <stdbool.h>

static inline const char *
text_of(const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));

    return text == NULL ? "" : text;
}

/* No number that a gateway reads is negative. */
static inline json_int_t
int_of(const json_t *o, const char *key)
{
    const json_int_t n = json_integer_value(json_object_get(o, key));

    return n < 0 ? 0 : n;
}

static inline bool
is_true(const json_t *o, const char *key)
{
    return json_is_true(json_object_get(o, key));
}

/* False, and not just unsaid. */
static inline bool
is_false(const json_t *o, const char *key)
{
    return json_is_false(json_object_get(o, key));
}

#endif
