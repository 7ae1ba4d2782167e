/*
 * hactl create-cluster: lets empty agents create a cluster, although an earlier one might exist.
 */
#include "tools/hactl/common/change.h"
#include "tools/hactl/verbs.h"

#define PATH "/hawser/create-cluster"

/* Without the force nothing changes, so no agent is forced while another one would refuse. Prints
 * what each agent waits for, and keeps the agents that have answered in `waiting`. */
static enum exit_status
ask_agents(struct change *ch, const struct answers *answers, struct agents *waiting)
{
    struct context *c = ch->context;
    json_t *body = json_pack("{s:b}", "force", false);
    enum exit_status status = EXIT_YES;

    for (size_t i = 0; i < answers->n && status == EXIT_YES; i++) {
        if (answers->at[i].json == NULL) {
            continue;
        }
        struct answer a;

        (void)snprintf(waiting->urls[waiting->n], HACTL_URL_MAX, "%s", answers->at[i].url);
        client_post(waiting, waiting->n++, PATH, body, &a);
        change_note(ch, "%s: %s", a.url, a.json != NULL ? picture_text(a.json, "text") : a.error);
        ch->reason = answer_reason(a.json);
        if (ch->reason != REASON_NEEDS_FORCE) {
            status = a.status == 0 ? EXIT_UNREACHABLE : EXIT_REFUSED;
        } else {
            (void)fprintf(c->advice,
                          "%s: %s\n",
                          picture_text(answers->at[i].json, "agent.address"),
                          picture_text(a.json, "text"));
        }
        answer_free(&a);
    }
    json_decref(body);
    (void)fflush(c->advice);
    return status;
}

/* The first agents may create the cluster before the last is asked, so only the result counts. */
static enum exit_status
force_agents(struct change *ch, const struct agents *waiting)
{
    json_t *body = json_pack("{s:b}", "force", true);
    struct answers answers;
    char done[64];

    for (size_t i = 0; i < waiting->n; i++) {
        struct answer a;

        client_post(waiting, i, PATH, body, &a);
        answer_free(&a);
    }
    json_decref(body);
    change_restart_clock(ch);
    const json_t *best = change_look(ch, &answers, true);

    if (best == NULL) {
        return change_report(ch, EXIT_NO, "");
    }
    (void)snprintf(done, sizeof done, "created the cluster %s", picture_text(best, "cluster_id"));
    answers_free(&answers);
    return change_report(ch, EXIT_YES, done);
}

enum exit_status
verb_create_cluster(struct context *context)
{
    struct agents waiting = {.client = context->agents.client};
    struct answers answers;
    struct change ch;
    enum exit_status status = change_init(&ch, context);

    if (status != EXIT_YES) {
        return status;
    }
    const bool is_any = picture_ask(context, &answers) != NULL;

    status = is_any ? ask_agents(&ch, &answers, &waiting) : EXIT_UNREACHABLE;
    answers_free(&answers);
    if (status != EXIT_YES) {
        return is_any ? change_report(&ch, status, "")
                      : change_fail(&ch, status, "no agent accepts the request");
    }
    if (context->options.is_forced) {
        return force_agents(&ch, &waiting);
    }
    change_note(
        &ch,
        "nothing was changed. A new cluster starts with an empty database, unless its primary has "
        "a data directory or a backup to restore. Members of an earlier cluster cannot join it, "
        "and no backup is deleted. To create the new cluster, run: hactl create-cluster --force");
    ch.reason = REASON_NEEDS_FORCE;
    return change_report(&ch, EXIT_REFUSED, "");
}
