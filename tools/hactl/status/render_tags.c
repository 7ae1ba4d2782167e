/* What hactl status says of tags, of schedules and of the agents' own settings. */
#include <string.h>

#include "agent/core/io/rules.h"
#include "tools/hactl/status/render.h"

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

static void
print_member(const json_t *member, json_t *tags, FILE *to)
{
    const char *name;
    json_t *value;
    char text[100];

    (void)fprintf(to, "Tags of %s:", picture_word(member, "name"));
    json_object_foreach(tags, name, value)
    {
        render_tag_value(value, text, sizeof text);
        (void)fprintf(to, " %s=%s", name, text);
    }
    (void)fputc('\n', to);
}

void
render_tags(const json_t *picture, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");
    const json_t *pinned = json_object_get(json_object_get(picture, "declaration"), "pinned");

    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *tags = json_object_get(json_array_get(members, i), "tags");

        if (json_object_size(tags) != 0) {
            print_member(json_array_get(members, i), tags, to);
        }
    }
    for (size_t i = 0; i < json_array_size(pinned); i++) {
        const char *name = json_string_value(json_array_get(pinned, i));

        (void)fprintf(to,
                      "%s %s%s",
                      i == 0 ? "Set by hactl settings, whatever is deployed:" : "",
                      name == NULL ? "?" : name,
                      i + 1 == json_array_size(pinned) ? "\n" : ",");
    }
}

void
render_schedules(const json_t *picture, FILE *to)
{
    const json_t *all = json_object_get(picture, "scheduled");

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        const char *phase = picture_text(one, "phase");

        if (strcmp(phase, "missed") == 0) {
            (void)fprintf(to,
                          "Missed: %s: %s. Schedule it again, or type: hactl flush %s\n",
                          picture_word(one, "text"),
                          picture_word(one, "why"),
                          picture_word(one, "action"));
        } else {
            (void)fprintf(to,
                          "Scheduled: %s%s\n",
                          picture_word(one, "text"),
                          strcmp(phase, "begun") == 0   ? "; it has begun"
                          : picture_bool(one, "is_due") ? "; it is due, and waits up to ten minutes"
                                                        : "");
        }
    }
}

void
render_settings_problems(const struct answers *answers, FILE *to)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;
        const char *problem = picture_text(page, "agent.settings_problem");

        if (problem[0] != 0) {
            (void)fprintf(to,
                          "Agent: %s keeps its former settings: %s (rule %d)\n",
                          picture_word(page, "agent.node"),
                          problem,
                          RULE_SETTINGS_REFUSED);
        }
    }
}
