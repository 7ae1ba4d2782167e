#include "agent/api/schedule/schedule.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "base/memory.h"
#include "base/system/timestamp.h"

#define NAME_PREFIX "scheduled "

const char *
schedule_action_name(enum schedule_action action)
{
    return action == SCHEDULE_RESTART ? "restart" : "switchover";
}

const char *
schedule_phase_name(enum schedule_phase phase)
{
    return phase == SCHEDULE_WAITING ? "waiting" : phase == SCHEDULE_BEGUN ? "begun" : "missed";
}

bool
schedule_is_entry(const struct document_entry *entry)
{
    return entry->section == DOCUMENT_TAG && strcmp(entry->scope, DOCUMENT_SCOPE_ALL) == 0 &&
           strncmp(entry->name, NAME_PREFIX, strlen(NAME_PREFIX)) == 0;
}

static void
name_entry(const struct schedule *s, char out[DOCUMENT_NAME_MAX])
{
    if (s->action == SCHEDULE_RESTART) {
        (void)snprintf(out, DOCUMENT_NAME_MAX, NAME_PREFIX "restart of %s", s->member);
    } else {
        (void)snprintf(out, DOCUMENT_NAME_MAX, NAME_PREFIX "switchover");
    }
}

static bool
read_entry(const struct document_entry *entry, struct schedule *out)
{
    json_t *o = json_loads(entry->value, 0, NULL);
    char name[DOCUMENT_NAME_MAX];

    *out = (struct schedule){
        .action = strstr(entry->name, "restart") != NULL ? SCHEDULE_RESTART : SCHEDULE_SWITCHOVER,
        .generation = (uint64_t)json_integer_value(json_object_get(o, "generation")),
        .reign = (uint64_t)json_integer_value(json_object_get(o, "reign")),
        .boots = (uint64_t)json_integer_value(json_object_get(o, "boots"))};
    while (out->phase < SCHEDULE_PHASE_COUNT &&
           strcmp(schedule_phase_name(out->phase), get_text(o, "phase")) != 0) {
        out->phase++;
    }
    (void)snprintf(out->member, sizeof out->member, "%s", get_text(o, "member"));
    (void)snprintf(out->candidate, sizeof out->candidate, "%s", get_text(o, "candidate"));
    (void)snprintf(out->why, sizeof out->why, "%s", get_text(o, "why"));
    name_entry(out, name);
    const bool is_good = out->phase < SCHEDULE_PHASE_COUNT && strcmp(name, entry->name) == 0 &&
                         timestamp_parse(get_text(o, "at"), &out->at_s) == TIMESTAMP_ZONED &&
                         conditions_read(o, &out->conditions, NULL) == HA_OK;

    json_decref(o);
    return is_good;
}

bool
schedule_next(const struct document *doc, size_t *at, struct schedule *out)
{
    struct document_entry entry;

    while (doc != NULL && document_next(doc, at, &entry)) {
        if (schedule_is_entry(&entry) && read_entry(&entry, out)) {
            return true;
        }
    }
    return false;
}

bool
schedule_find(const struct document *doc,
              enum schedule_action action,
              const char *address,
              struct schedule *out)
{
    for (size_t at = 0; schedule_next(doc, &at, out);) {
        if (out->action == action &&
            (action == SCHEDULE_SWITCHOVER || strcmp(out->member, address) == 0)) {
            return true;
        }
    }
    return false;
}

static json_t *
value_json(const struct schedule *s)
{
    json_t *o = json_object();
    char at[TIMESTAMP_MAX];

    timestamp_format(s->at_s, at);
    put_text(o, "at", at);
    put_text(o, "phase", schedule_phase_name(s->phase));
    put_text(o, "member", s->member);
    if (s->candidate[0] != '\0') {
        put_text(o, "candidate", s->candidate);
    }
    conditions_put(o, &s->conditions);
    if (s->phase == SCHEDULE_MISSED) {
        put_text(o, "why", document_text_is_printable(s->why) ? s->why : "see the log");
    } else if (s->phase == SCHEDULE_BEGUN && s->action == SCHEDULE_RESTART) {
        put_u64(o, "boots", s->boots);
    } else if (s->phase == SCHEDULE_BEGUN) {
        put_u64(o, "generation", s->generation);
        put_u64(o, "reign", s->reign);
    }
    return o;
}

int
schedule_store(struct document *doc, const struct schedule *schedule, struct err *err)
{
    json_t *o = value_json(schedule);
    char *value = MUST(json_dumps(o, JSON_COMPACT));
    char name[DOCUMENT_NAME_MAX];

    name_entry(schedule, name);
    const struct document_entry entry = {DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, name, value};
    const int rc = document_set(doc, &entry, err);

    free(value);
    json_decref(o);
    return rc;
}

void
schedule_remove(struct document *doc, const struct schedule *schedule)
{
    char name[DOCUMENT_NAME_MAX];

    name_entry(schedule, name);
    const struct document_entry entry = {DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, name, ""};

    (void)document_unset(doc, &entry);
}

int
schedule_carry_over(const struct document *from, struct document *to, struct err *err)
{
    struct document_entry entry;
    struct schedule old;
    int rc = HA_OK;

    for (size_t at = 0; schedule_next(to, &at, &old); at = 0) {
        schedule_remove(to, &old);
    }
    for (size_t at = 0; rc == HA_OK && document_next(from, &at, &entry);) {
        rc = schedule_is_entry(&entry) ? document_set(to, &entry, err) : HA_OK;
    }
    return rc;
}

struct schedule_step
schedule_step_of(const struct picture *p,
                 const struct document *doc,
                 uint32_t server_version,
                 const struct schedule_memory *memory)
{
    struct schedule_facts facts = {.document_version = doc == NULL ? 0 : doc->version,
                                   .server_version = server_version};
    struct schedule *all = NULL;
    struct schedule one;

    for (size_t at = 0; schedule_next(doc, &at, &one);) {
        struct schedule *more = MUST(realloc(all, (facts.n + 1) * sizeof *all));

        all = more;
        all[facts.n++] = one;
    }
    facts.all = all;
    const struct schedule_step step = schedule_step(p, &facts, memory);

    free(all);
    return step;
}
