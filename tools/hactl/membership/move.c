/*
 * The steps of docs/internals/protocol.md, section 6: all agents wait, the logs are compared, and
 * the member with the newest one is told last. Each run begins anew, so any run can be repeated.
 */
#include "tools/hactl/membership/move.h"

#include <string.h>

#include "tools/hactl/common/change.h"
#include "tools/hactl/membership/move_plan.h"

#define LOOK_AGAIN_MS 200
#define REPEAT "; run this command again"

struct mover {
    struct change change;
    struct move_plan plan;
    struct agents agents; /* in the order of the plan */
    struct answers answers;
};

/* With the scheme and the port of the first agent that hactl knows. */
static void
add_url(const struct context *c, const char *address, struct agents *out)
{
    const char *known = c->agents.urls[0];
    const char *colon = strrchr(known, ':');
    const bool has_port = colon != NULL && colon[1 + strspn(colon + 1, "0123456789")] == 0;
    const bool is_v6 = strchr(address, ':') != NULL;

    (void)snprintf(out->urls[out->n++],
                   HACTL_URL_MAX,
                   "%s://%s%.60s%s%.6s",
                   strncmp(known, "http://", 7) == 0 ? "http" : "https",
                   is_v6 ? "[" : "",
                   address,
                   is_v6 ? "]" : "",
                   has_port ? colon : "");
}

static void
ask(struct mover *m)
{
    answers_free(&m->answers);
    client_ask_all(&m->agents, MOVE_PATH, &m->answers);
    for (size_t i = 0; i < m->plan.n; i++) {
        m->plan.at[i].said = m->answers.at[i].status == 200 ? m->answers.at[i].json : NULL;
    }
}

static bool
judge(struct mover *m, const char *outcome)
{
    struct err err = {0};

    if (move_plan_judge(&m->plan, m->change.context->options.dead, &err) == HA_OK) {
        return true;
    }
    change_note(&m->change, "%s; %s", err.text, outcome);
    return false;
}

static bool
is_given(const struct move_plan *plan, const char *address)
{
    for (size_t i = 0; i < plan->n; i++) {
        if (strcmp(plan->at[i].address, address) == 0) {
            return true;
        }
    }
    return false;
}

/* Copies of the machines would become a second cluster with the same ID. */
static bool
are_originals_gone(struct mover *m)
{
    struct agents former = {.client = m->agents.client};
    struct answers answers;
    bool are_gone = true;

    for (size_t i = 0; i < m->plan.n; i++) {
        const char *address = picture_text(m->plan.at[i].member, "address");

        if (!is_given(&m->plan, address)) {
            add_url(m->change.context, address, &former);
        }
    }
    client_ask_all(&former, "/hawser/status", &answers);
    for (size_t i = 0; are_gone && i < answers.n; i++) {
        are_gone = strcmp(picture_text(answers.at[i].json, "cluster_id"),
                          picture_text(m->plan.source->said, "cluster_id")) != 0;
        change_note(&m->change,
                    "an agent of this cluster still responds at the old address %s. Stop that "
                    "agent first. Nothing was changed",
                    answers.at[i].url);
    }
    answers_free(&answers);
    return are_gone;
}

static bool
order(struct mover *m, const struct move_wish *w, json_t *take_body)
{
    struct answer a;

    (void)json_object_set(take_body, "id", json_object_get(w->member, "id"));
    client_post(&m->agents, (size_t)(w - m->plan.at), MOVE_PATH, take_body, &a);
    const bool is_taken = a.status == 200;

    change_note(&m->change,
                "%s: %s" REPEAT,
                a.url,
                a.json != NULL ? picture_text(a.json, "text") : a.error);
    answer_free(&a);
    json_decref(take_body);
    return is_taken;
}

static bool
is_late(struct mover *m)
{
    client_sleep_ms(LOOK_AGAIN_MS);
    return client_now_ms() >= m->change.until_ms;
}

/* A primary is stopped last, or it would hand over to a member that stops next. */
static bool
stop_all(struct mover *m)
{
    const struct move_wish *late = NULL;

    for (size_t i = 0; i < 2 * m->plan.n; i++) {
        /* The loop does not run for zero. NOLINTNEXTLINE(clang-analyzer-core.DivideZero) */
        const struct move_wish *w = &m->plan.at[i % m->plan.n];

        if (!w->is_dead && picture_bool(w->said, "is_holder") == (i >= m->plan.n) &&
            !order(m, w, json_object())) {
            return false;
        }
    }
    do {
        ask(m);
        late = NULL;
        for (const struct move_wish *w = m->plan.at; w < m->plan.at + m->plan.n; w++) {
            late = !w->is_dead && !picture_bool(w->said, "is_waiting") ? w : late;
        }
    } while (late != NULL && !is_late(m));
    if (late != NULL) {
        change_note(&m->change, "%s has not restarted in time" REPEAT, late->node);
    }
    return late == NULL;
}

static json_t *
last_order(const struct move_plan *plan, const struct move_wish *to)
{
    json_t *members = json_array();

    for (const struct move_wish *w = plan->at; w < plan->at + plan->n; w++) {
        (void)json_array_append_new(
            members,
            json_pack("{s:s, s:s}", "id", picture_text(w->member, "id"), "address", w->address));
    }
    return json_pack("{s:s, s:I, s:I, s:o}",
                     "source",
                     picture_text(plan->source->member, "id"),
                     "start",
                     (json_int_t)picture_int(to->said, "start"),
                     "term",
                     (json_int_t)plan->term,
                     "members",
                     members);
}

/* The source goes on alone at first. So no other majority of logs may be left by then. */
static bool
start_all(struct mover *m)
{
    for (const struct move_wish *w = m->plan.at; w < m->plan.at + m->plan.n; w++) {
        if (!w->is_dead && w != m->plan.source && !order(m, w, last_order(&m->plan, w))) {
            return false;
        }
    }
    return order(m, m->plan.source, last_order(&m->plan, m->plan.source));
}

/* Without a dead member, the policy may want an operator's word before there is a primary. */
static bool
is_back(struct mover *m)
{
    struct answers answers;
    bool has_dead = false;
    bool have_all_the_log = true;

    client_ask_all(&m->agents, "/hawser/status", &answers);
    for (size_t i = 0; i < m->plan.n; i++) {
        has_dead = has_dead || m->plan.at[i].is_dead;
        have_all_the_log =
            have_all_the_log &&
            (m->plan.at[i].is_dead || picture_text(answers.at[i].json, "cluster_id")[0] != 0);
    }
    const bool is_it =
        have_all_the_log && (has_dead || picture_head(picture_best(&answers))[0] != 0);

    answers_free(&answers);
    return is_it;
}

static enum exit_status
carry_out(struct mover *m)
{
    struct change *ch = &m->change;

    ask(m);
    if (!judge(m, "nothing was changed")) {
        return change_report(ch, EXIT_REFUSED, "");
    }
    if (m->plan.is_done) {
        return change_report(ch, EXIT_YES, "the members already have these addresses");
    }
    if (!are_originals_gone(m)) {
        return change_report(ch, EXIT_REFUSED, "");
    }
    if (!change_confirm(ch, "Really restart all members with these addresses?")) {
        return EXIT_NO;
    }
    if (!stop_all(m) || !judge(m, "the members stay stopped until the move is complete" REPEAT) ||
        !start_all(m)) {
        return change_report(ch, EXIT_NO, "");
    }
    while (!is_back(m)) {
        if (is_late(m)) {
            return change_fail(ch,
                               EXIT_NO,
                               "the new addresses are recorded, but the cluster is not running "
                               "again yet. To see why, run: hactl status");
        }
    }
    return change_report(ch, EXIT_YES, "the new addresses are recorded");
}

enum exit_status
members_move(struct context *c)
{
    static struct mover m;
    struct err err = {0};

    if (move_plan_read(c->options.words + 1, (size_t)c->options.n_words - 1, &m.plan, &err) !=
        HA_OK) {
        named_fprintf(c->err, "hactl: members move: %s\n", err.text);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&m.change, c);

    if (status != EXIT_YES) {
        return status;
    }
    m.agents = (struct agents){.client = c->agents.client};
    for (size_t i = 0; i < m.plan.n; i++) {
        add_url(c, m.plan.at[i].address, &m.agents);
    }
    status = carry_out(&m);
    answers_free(&m.answers);
    return status;
}
