#include "agent/api/status/api_tags.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "store/document/document_mask.h"
#include "store/document/tag.h"

#define QUERY_PREFIX "tag_"
#define WORD_MAX 80

static void
put_declared(json_t *tags, json_t *sources, const struct document *doc, const char *address)
{
    struct tag tag;

    for (size_t at = 0; doc != NULL && tag_next(doc, address, &at, &tag);) {
        if (tag_is_switch(tag.name)) {
            put_bool(tags, tag.name, tag_is_on(tag.value));
        } else if (strcmp(tag.name, "priority") == 0) {
            put_int(tags, tag.name, strtol(tag.value, NULL, 10));
        } else {
            const struct document_entry entry = {DOCUMENT_TAG, address, tag.name, tag.value};
            char shown[DOCUMENT_SHOWN_MAX];

            document_mask_value(&entry, shown);
            put_text(tags, tag.name, shown);
        }
        put_text(sources, tag.name, tag.is_label ? "label" : "declared");
    }
}

static void
put_switches(json_t *tags, json_t *sources, const struct status *st)
{
    const struct {
        const char *name;
        bool is_on;
    } switches[] = {{"nofailover", st->is_nofailover},
                    {"noloadbalance", st->is_noloadbalance},
                    {"nosync", st->is_nosync}};

    for (size_t i = 0; i < HA_COUNT_OF(switches); i++) {
        if (switches[i].is_on && json_object_get(tags, switches[i].name) == NULL) {
            put_bool(tags, switches[i].name, true);
            put_text(sources,
                     switches[i].name,
                     st->delay_ms != 0 || st->is_cascaded ? "implied" : "variable");
        }
    }
}

void
api_tags_put(json_t *object,
             const struct picture *p,
             const struct picture_member *m,
             bool has_sources)
{
    json_t *tags = json_object();
    json_t *sources = json_object();

    put_declared(tags, sources, p->view->document, m->address);
    put_switches(tags, sources, &m->status);
    if (json_object_size(tags) != 0) {
        (void)json_object_set(object, "tags", tags);
        if (has_sources) {
            (void)json_object_set(object, "tag_sources", sources);
        }
    }
    json_decref(tags);
    json_decref(sources);
}

static bool
has_value(const json_t *tag, const char *wanted)
{
    char number[24];
    bool is_on = false;

    if (json_is_boolean(tag)) {
        return tag_parse_switch(wanted, &is_on) && is_on == json_is_true(tag);
    }
    if (json_is_integer(tag)) {
        (void)snprintf(number, sizeof number, "%lld", (long long)json_integer_value(tag));
        return strcmp(wanted, number) == 0;
    }
    return json_is_string(tag) && strcmp(wanted, json_string_value(tag)) == 0;
}

/* `at` is where one word of a query begins. */
static bool
has_tag(const json_t *tags, const char *at)
{
    const size_t len = strcspn(at, "=&");
    char key[WORD_MAX];
    char value[WORD_MAX];

    if (len >= sizeof key) {
        return false;
    }
    memcpy(key, at, len);
    key[len] = 0;
    return http_query_get(at, key, value, sizeof value) &&
           has_value(json_object_get(tags, key + strlen(QUERY_PREFIX)), value);
}

bool
api_tags_pass(const struct picture *p, const char *query)
{
    bool passes = true;

    if (strstr(query, QUERY_PREFIX) == NULL) {
        return true;
    }
    json_t *own = json_object();

    if (p->self != NULL) {
        api_tags_put(own, p, p->self, false);
    }
    for (const char *at = query; passes && *at != 0; at += strspn(at, "&")) {
        passes = strncmp(at, QUERY_PREFIX, strlen(QUERY_PREFIX)) != 0 ||
                 has_tag(json_object_get(own, "tags"), at);
        at += strcspn(at, "&");
    }
    json_decref(own);
    return passes;
}
