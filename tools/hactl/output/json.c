#include "tools/hactl/output/json.h"

void
render_json(const json_t *json, FILE *to)
{
    (void)json_dumpf(json, to, JSON_INDENT(2));
    (void)fputc('\n', to);
}

void
render_json_new(json_t *json, FILE *to)
{
    render_json(json, to);
    json_decref(json);
}

void
render_tag_value(const json_t *value, char *out, size_t size)
{
    if (json_is_integer(value)) {
        (void)snprintf(out, size, "%lld", (long long)json_integer_value(value));
    } else if (json_is_boolean(value)) {
        (void)snprintf(out, size, "%s", json_is_true(value) ? "true" : "false");
    } else {
        (void)snprintf(out, size, "%s", json_is_string(value) ? json_string_value(value) : "?");
    }
}
