#include "agent/api/upgrade/api_upgrade.h"

#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"
#include "store/state/upgrade.h"

static const char *const GOALS[UPGRADE_GOAL_COUNT] = {"all", "hold", "check"};

static json_t *
record_json(const struct core *core)
{
    static const char *const PHASES[UPGRADE_PHASE_COUNT] = {
        "none", "begun", "converted", "checked", "undone", "done"};
    const struct upgrade_record *r = &core->state.upgrade;
    const uint8_t phase = upgrade_phase(&core->state);
    json_t *o = json_object();

    put_u64(o, "number", r->number);
    put_text(o, "phase", PHASES[phase]);
    put_int(o, "from", r->plan.from);
    put_int(o, "to", r->plan.to);
    put_text(o, "goal", GOALS[r->plan.goal]);
    put_text(o, "mode", upgrade_mode_text(r->plan.mode));
    put_text_or_null(o, "why", phase == r->phase ? r->why : "the primary changed during this step");
    put_bool(o, "has_way_back", upgrade_is_live(&core->state));
    put_bool(o, "keeps_old_data", r->keeps_old);
    put_bool(o, "needs_tending", r->needs_tending);
    put_bool(o, "has_own_old_data", core->upgrade.disk.old_number != 0);
    put_text_or_null(o, "own_problem", core->upgrade.problem);
    return o;
}

void
api_upgrade_put(json_t *status, const struct core *core)
{
    const uint64_t majors = core->config.majors;

    if (core->state.upgrade.number != 0) {
        (void)json_object_set_new(status, "upgrade", record_json(core));
    }
    if ((majors & (majors - 1)) != 0) {
        json_t *list = json_array();

        for (unsigned major = 0; major <= UPGRADE_MAJOR_MAX; major++) {
            if ((majors >> major & 1) != 0) {
                (void)json_array_append_new(list, json_integer(major));
            }
        }
        (void)json_object_set_new(status, "postgres_majors", list);
    }
}

void
api_upgrade_put_metrics(struct metrics_page *page, const struct core *core)
{
    const struct upgrade_record *r = &core->state.upgrade;

    metrics_gauge(page,
                  "hawser_upgrade_running",
                  "1 while a major upgrade has begun and can be undone.",
                  upgrade_is_live(&core->state));
    metrics_gauge(page,
                  "hawser_upgrade_unfinished",
                  "1 after a major upgrade, until its old data are removed.",
                  r->keeps_old || r->needs_tending || core->upgrade.disk.old_number != 0);
}

static bool
is_text(const json_t *body, const char *key, const char *wanted)
{
    const char *text = json_string_value(json_object_get(body, key));

    return text != NULL && strcmp(text, wanted) == 0;
}

static bool
parse_plan(const json_t *body, struct upgrade_plan *plan)
{
    const json_int_t to = json_integer_value(json_object_get(body, "to"));

    while (plan->goal < UPGRADE_GOAL_COUNT && !is_text(body, "goal", GOALS[plan->goal])) {
        plan->goal++;
    }
    while (plan->mode < UPGRADE_MODE_COUNT &&
           !is_text(body, "mode", upgrade_mode_text(plan->mode))) {
        plan->mode++;
    }
    plan->to = (uint8_t)to;
    return to > 0 && to <= UPGRADE_MAJOR_MAX && plan->goal < UPGRADE_GOAL_COUNT &&
           plan->mode < UPGRADE_MODE_COUNT;
}

bool
api_upgrade_parse(const json_t *body, struct event *out, struct api_answer *refusal)
{
    struct upgrade_command *c = &out->request.upgrade;
    const json_t *force = json_object_get(body, "force");
    const json_t *one_copy = json_object_get(body, "one_copy");
    const size_t n = json_object_size(body);

    if (is_text(body, "step", "begin") && n == (json_is_boolean(one_copy) ? 5U : 4U) &&
        parse_plan(body, &c->plan)) {
        c->step = UPGRADE_STEP_BEGIN;
        c->plan.allows_one_copy = json_is_true(one_copy);
    } else if (is_text(body, "step", "switch") && n == 1) {
        c->step = UPGRADE_STEP_SWITCH;
    } else if (is_text(body, "step", "undo") && n == 1) {
        c->step = UPGRADE_STEP_UNDO;
    } else if (is_text(body, "step", "finish") && n == (json_is_boolean(force) ? 2U : 1U)) {
        c->step = UPGRADE_STEP_FINISH;
        out->request.is_forced = json_is_true(force);
    } else {
        api_answer_error(
            refusal,
            400,
            "the request body must have \"step\": begin (with \"to\": a major version, \"goal\": "
            "check, hold or all, \"mode\": copy, clone or link), switch, undo or finish");
        return false;
    }
    return true;
}

void
api_upgrade_report(const char *lines, uint64_t number, struct api_answer *out)
{
    json_t *list = json_array();

    for (const char *end; (end = strchr(lines, '\n')) != NULL; lines = end + 1) {
        (void)json_array_append_new(list, json_stringn(lines, (size_t)(end - lines)));
    }
    api_answer_json(out, 200, json_pack("{s:o,s:I}", "lines", list, "number", (json_int_t)number));
}
