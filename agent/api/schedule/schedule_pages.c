#include "agent/api/schedule/schedule_pages.h"

#include <stdio.h>

#include "agent/api/api_json.h"
#include "base/system/timestamp.h"

static const char *
name_of(const struct picture *p, const char *address)
{
    const struct picture_member *m = address[0] == '\0' ? NULL : conditions_member(p, address);

    return m == NULL ? address : m->name;
}

static const char *
prefix(const char *text, const char *value)
{
    return value[0] == '\0' ? "" : text;
}

void
schedule_describe(const struct picture *p, const struct schedule *s, char out[SCHEDULE_TEXT_MAX])
{
    const struct restart_conditions *c = &s->conditions;
    char at[TIMESTAMP_MAX];

    timestamp_format(s->at_s, at);
    (void)snprintf(out,
                   SCHEDULE_TEXT_MAX,
                   "%s%s%.63s%s%.63s at %s%s%s%s%s%s",
                   schedule_action_name(s->action),
                   prefix(s->action == SCHEDULE_RESTART ? " of " : " from ", s->member),
                   name_of(p, s->member),
                   prefix(" to ", s->candidate),
                   name_of(p, s->candidate),
                   at,
                   prefix(", if its role is ", c->role),
                   c->role,
                   prefix(", if PostgreSQL is older than ", c->version),
                   c->version,
                   c->is_pending ? ", if a restart is pending" : "");
}

unsigned
schedule_count(const struct picture *p, enum schedule_phase phase)
{
    struct schedule s;
    unsigned n = 0;

    for (size_t at = 0; schedule_next(p->view->document, &at, &s);) {
        n += s.phase == phase;
    }
    return n;
}

static void
put_time(json_t *object, const char *key, int64_t at_s)
{
    char text[TIMESTAMP_MAX];

    timestamp_format(at_s, text);
    put_text(object, key, text);
}

void
schedule_put_all(json_t *object, const struct picture *p)
{
    json_t *list = json_array();
    struct schedule s;

    for (size_t at = 0; schedule_next(p->view->document, &at, &s);) {
        json_t *o = json_object();
        char text[SCHEDULE_TEXT_MAX];

        schedule_describe(p, &s, text);
        put_text(o, "action", schedule_action_name(s.action));
        put_time(o, "at", s.at_s);
        put_text(o, "phase", schedule_phase_name(s.phase));
        put_bool(o, "is_due", s.at_s * 1000 <= (int64_t)p->view->wall_ms);
        put_text_or_null(o, "member", s.member);
        put_text_or_null(o, "candidate", s.candidate);
        conditions_put(o, &s.conditions);
        put_text(o, "text", text);
        put_text_or_null(o, "why", s.why);
        (void)json_array_append_new(list, o);
    }
    if (json_array_size(list) > 0) {
        (void)json_object_set(object, "scheduled", list);
    }
    json_decref(list);
}

void
schedule_put_switchover(json_t *object, const struct picture *p)
{
    struct schedule s;

    if (!schedule_find(p->view->document, SCHEDULE_SWITCHOVER, "", &s) ||
        s.phase == SCHEDULE_MISSED) {
        return;
    }
    json_t *o = json_object();

    put_time(o, "at", s.at_s);
    if (s.member[0] != '\0' || p->leader != NULL) {
        put_text(o, "from", s.member[0] != '\0' ? name_of(p, s.member) : p->leader->name);
    }
    if (s.candidate[0] != '\0') {
        put_text(o, "to", name_of(p, s.candidate));
    }
    (void)json_object_set_new(object, "scheduled_switchover", o);
}

void
schedule_put_restart(json_t *object, const struct picture *p, const char *address)
{
    struct schedule s;

    if (!schedule_find(p->view->document, SCHEDULE_RESTART, address, &s) ||
        s.phase == SCHEDULE_MISSED) {
        return;
    }
    json_t *o = json_object();

    put_time(o, "schedule", s.at_s);
    conditions_put(o, &s.conditions);
    (void)json_object_set_new(object, "scheduled_restart", o);
}
