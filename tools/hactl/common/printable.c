#include "tools/hactl/common/printable.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/require.h"

#define DEPTH_MAX 16 /* no page is nearly as deep */

/* The length of the control character at the start of valid UTF-8, or 0: C0, DEL, C1, the line
 * separators, and those that have no width or change the direction of writing. The two joiners
 * are none: Persian words and emoji are spelled with them. */
static size_t
control_length(const unsigned char *c)
{
    if (c[0] < 0x20 || c[0] == 0x7f) {
        return 1;
    }
    if ((c[0] == 0xc2 && c[1] < 0xa0) || (c[0] == 0xd8 && c[1] == 0x9c)) {
        return 2;
    }
    if (c[0] != 0xe2) {
        return 0;
    }
    const unsigned code = 0x2000U | (c[1] & 0x3fU) << 6 | (c[2] & 0x3fU);
    return code == 0x200b || code == 0x200e || code == 0x200f ||
                   (code >= 0x2028 && code <= 0x202e) || (code >= 0x2060 && code <= 0x206f)
               ? 3
               : 0;
}

static char *
clean(const char *text)
{
    char *out = MUST(malloc(strlen(text) + 1));
    size_t len = 0;

    while (*text != 0) {
        const size_t n = control_length((const unsigned char *)text);

        out[len++] = (char)(n > 0 ? '?' : *text);
        text += n > 0 ? n : 1;
    }
    out[len] = 0;
    return out;
}

static json_t *
copy(json_t *json, unsigned depth) /* NOLINT(misc-no-recursion): bounded by DEPTH_MAX */
{
    json_t *out;

    if (depth == DEPTH_MAX) {
        out = json_null();
    } else if (json_is_string(json)) {
        char *text = clean(json_string_value(json));

        out = json_string(text);
        free(text);
    } else if (json_is_array(json)) {
        out = json_array();
        for (size_t i = 0; i < json_array_size(json); i++) {
            (void)json_array_append_new(out, copy(json_array_get(json, i), depth + 1));
        }
    } else if (json_is_object(json)) {
        out = json_object();
        for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
            char *key = clean(json_object_iter_key(at));

            (void)json_object_set_new(out, key, copy(json_object_iter_value(at), depth + 1));
            free(key);
        }
    } else {
        out = json_incref(json);
    }
    return out;
}

json_t *
printable_copy(json_t *json)
{
    return copy(json, 0);
}
