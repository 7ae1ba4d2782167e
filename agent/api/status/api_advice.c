#include "agent/api/status/api_advice.h"

#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/backup/backup_pages.h"
#include "agent/api/findings/board.h"
#include "agent/core/advice/advice.h"
#include "agent/core/failover/loss.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/replication/rules_slots.h"

#define CUT_OVERLAP 24 /* the end of a cause that was cut, by which it is found in the whole one */

const char *
api_last_failure(const struct picture *p, const struct picture_member *m)
{
    const struct api_board *board = p->view == NULL ? NULL : p->view->board;

    if (board == NULL) {
        return "";
    }
    return m->is_self ? board->failure
                      : get_text(json_object_get(board->reports, m->address), "failure");
}

/* A member's status has little room for a cause, so its report has the whole message. If the cause
 * of `m` is in `text` and was cut, this returns the text with the rest of it; else NULL. */
static json_t *
with_whole_cause(const struct picture *p, const struct picture_member *m, const char *text)
{
    const char *why = m->status.why;
    const char *at = strstr(text, why);
    const size_t size = strlen(why) + 1;

    if ((size != RULE_TEXT_MAX && size != RULE_TEXT_OLDER_MAX) || at == NULL) {
        return NULL;
    }
    const char *rest = strstr(api_last_failure(p, m), why + strlen(why) - CUT_OVERLAP);

    if (rest == NULL) {
        return NULL;
    }
    at += strlen(why);
    rest += CUT_OVERLAP;
    return json_sprintf("%.*s%.*s%s", (int)(at - text), text, (int)strcspn(rest, ";"), rest, at);
}

void
api_put_cause(json_t *o, const char *key, const struct picture *p, const char *text)
{
    put_text(o, key, text);
    for (size_t i = 0; i < p->n; i++) {
        json_t *whole = with_whole_cause(p, &p->members[i], text);

        if (whole != NULL) {
            (void)json_object_set_new(o, key, whole);
        }
    }
}

const char *
api_last_words(const struct picture *p, const char *address)
{
    const struct api_board *board = p->view == NULL ? NULL : p->view->board;

    return board == NULL ? "" : get_text(json_object_get(board->reports, address), "last_words");
}

static void
add_last_words(json_t *o, const struct picture *p, const struct advice *advice)
{
    for (size_t i = 0; i < advice->n_absent; i++) {
        const char *words = api_last_words(p, advice->absent[i]);

        if (words[0] != 0) {
            json_t *why = json_sprintf("%s; the agent of %s exited with this error: %s",
                                       get_text(o, "why"),
                                       advice->absent[i],
                                       words);

            (void)json_object_set_new(o, "why", why);
        }
    }
}

json_t *
api_advice_json(const struct picture *p)
{
    struct advice advice;
    char sentence[ADVICE_STEPS_MAX * ADVICE_TEXT_MAX] = "";
    size_t len = 0;

    core_advise(p, backup_is_restoring(p), &advice);
    if (advice.problem == PROBLEM_NONE) {
        return json_null();
    }
    json_t *o = json_object();
    json_t *steps = json_array();
    json_t *absent = json_array();

    for (const struct advice_step *s = advice.steps; s < advice.steps + advice.n_steps; s++) {
        json_t *step = json_object();

        put_text(step, "action", advice_action_code(s->action));
        put_text_or_null(step, "member", s->member);
        put_text(step, "text", s->text);
        (void)json_array_append_new(steps, step);
        len += (size_t)snprintf(sentence + len, sizeof sentence - len, "%s", s->text);
    }
    for (size_t i = 0; i < advice.n_absent; i++) {
        (void)json_array_append_new(absent, json_string(advice.absent[i]));
    }
    put_text(o, "code", advice_problem_code(advice.problem));
    api_put_cause(o, "why", p, advice.why);
    add_last_words(o, p, &advice);
    put_text_or_null(o, "risk", advice.risk);
    put_text(o, "do", sentence);
    put_text_or_null(o, "command", advice.command);
    if (strcmp(advice.shown_command, advice.command) != 0) {
        put_text(o, "shown_command", advice.shown_command);
    }
    (void)json_object_set_new(o, "steps", steps);
    (void)json_object_set_new(o, "absent", absent);
    return o;
}

void
api_ranks_put(json_t *member, const struct core *core, uint64_t id)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_successors(core, list);
    const struct candidate *c = candidate_find(list, n, id);
    const struct candidate *holder = candidate_find(list, n, core->state.holder);
    const unsigned failover = candidate_rank(
        core, list, n, core->state.sysid == 0 ? OCCASION_ANY_DATA : OCCASION_FAILOVER, c);
    const unsigned switchover = candidate_rank(core, list, n, OCCASION_SWITCHOVER, c);

    if (failover != 0) {
        put_int(member, "failover_rank", failover);
    }
    if (switchover != 0) {
        struct loss loss;

        put_int(member, "switchover_rank", switchover);
        loss_judge(core, c, true, &loss);
        if (loss.text[0] != 0 && !state_is_following(&core->state)) {
            put_text(member, "at_risk", loss.text);
        }
    }
    if (switchover != 0 && holder != NULL && holder->is_fresh &&
        slots_count_lost(holder->status, c->status) != 0) {
        put_bool(member, "may_lack_slots", true);
    }
}
