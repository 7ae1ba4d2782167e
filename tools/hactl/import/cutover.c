#include "tools/hactl/import/cutover.h"

#include <string.h>

#include "tools/hactl/common/change.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/import/check.h"
#include "tools/hactl/site/site.h"

#define AGAIN_MS 10 /* clients wait meanwhile */
#define WAIT_MS 600000
#define PROMOTION_MS 60000
#define HOW "create standby.signal in its data directory, and restart it"

struct cutover {
    struct change change;
    struct source *source;
    struct check check;
    char sysid[24];
    struct source_server end; /* the last primary, as it has proved its end */
};

/* False if a server may have, or get, WAL beyond the head's; the change's text says which. */
static bool
is_still(struct cutover *o, const struct source_server *v)
{
    struct change *ch = &o->change;

    if (!v->has_answered) {
        change_note(ch,
                    "%s does not answer, so it may be taking writes unseen: start it as a standby, "
                    "with standby.signal in its data directory (%.200s)",
                    v->address,
                    v->problem.text);
    } else if (strcmp(v->sysid, o->sysid) != 0) {
        change_note(ch, "%s has another system identifier than this cluster", v->address);
    } else if (v->is_primary) {
        change_note(ch, "%s still takes writes: " HOW, v->address);
    } else if (v->has_patroni) {
        change_note(ch, "Patroni runs at %s again, and may promote it: stop Patroni", v->address);
    } else {
        return true;
    }
    return false;
}

/* The server whose shutdown has ended the source's WAL, by a new look; else NULL. */
static const struct source_server *
prove(struct cutover *o)
{
    source_look(o->source);
    for (size_t i = 0; i < o->source->n; i++) {
        if (!is_still(o, &o->source->servers[i])) {
            return NULL;
        }
    }
    const struct source_server *head = source_head(o->source);

    if (head->has_upstream || !head->has_shut_down) {
        change_note(&o->change,
                    "%s has the most WAL, but is no primary that was shut down cleanly. If it was "
                    "the primary, promote it and restart it as a standby once more; else add the "
                    "primary to STANDBY_OF",
                    head->address);
        return NULL;
    }
    return head;
}

/* A request without force promotes nothing. Its refusal shows a missing secret, or a pause, while
 * the source still serves. */
static enum exit_status
rehearse(struct change *ch)
{
    json_t *body = json_pack("{s:b}", "force", false);
    const enum exit_status status = site_post_promotion(ch, body);

    json_decref(body);
    return ch->reason == REASON_OTHER_SITE_HAS_PRIMARY || ch->reason == REASON_NEEDS_FORCE
               ? EXIT_YES
               : status;
}

static enum exit_status
judge(struct cutover *o, const json_t *picture)
{
    struct change *ch = &o->change;
    const json_t *leader = picture_member(picture, picture_text(picture, "site.standby_leader"));

    if (strcmp(picture_text(picture, "site.role"), "standby") != 0) {
        change_note(ch, "this cluster follows no other one");
        return EXIT_REFUSED;
    }
    check_run(o->source, picture, &o->check);
    (void)snprintf(o->sysid, sizeof o->sysid, "%s", picture_text(picture, "sysid"));
    for (size_t i = 0; i < o->source->n; i++) {
        const struct source_server *v = &o->source->servers[i];

        if (!v->has_answered && !is_still(o, v)) {
            return EXIT_REFUSED;
        }
        if (v->has_patroni) {
            change_note(ch,
                        "Patroni runs at %s, and would promote a server again: run patronictl "
                        "pause --wait, and stop Patroni on all its nodes",
                        v->address);
            return EXIT_REFUSED;
        }
    }
    if (o->check.n_obstacles > 0) {
        check_print(&o->check, o->source, ch->context->err);
        change_note(ch, "the source does not pass hactl import check");
        return EXIT_REFUSED;
    }
    if (source_head(o->source)->is_primary && !picture_bool(leader, "is_streaming")) {
        change_note(ch, "this cluster does not stream from the source: see hactl import status");
        return EXIT_REFUSED;
    }
    return EXIT_YES;
}

/* All that can fail before the source stops. */
static enum exit_status
prepare(struct cutover *o)
{
    struct change *ch = &o->change;
    struct answers answers;
    const json_t *best = change_look(ch, &answers, false);

    if (best == NULL) {
        return EXIT_UNREACHABLE;
    }
    enum exit_status status = judge(o, best);

    answers_free(&answers);
    if (status != EXIT_YES || !source_head(o->source)->is_primary) {
        return status;
    }
    if (!ch->context->options.is_waiting) {
        (void)is_still(o, source_head(o->source));
        return EXIT_REFUSED;
    }
    return rehearse(ch);
}

/* Each request has a proof of its own: the agent may have to wait for the last record. */
static enum exit_status
promote(struct cutover *o)
{
    struct change *ch = &o->change;
    const struct polling polling = {.change = ch, .every_ms = AGAIN_MS};

    for (;;) {
        const struct source_server *end = prove(o);
        enum exit_status status = EXIT_REFUSED;

        if (end != NULL) { /* the agent wants its replay to be past the last byte */
            json_t *body = json_pack("{s:I, s:I}",
                                     "timeline",
                                     (json_int_t)end->timeline,
                                     "after",
                                     (json_int_t)end->lsn - 1);

            o->end = *end;
            status = site_post_promotion(ch, body);
            json_decref(body);
        }
        if ((end != NULL ? ch->http_status != 503 : !ch->context->options.is_waiting) ||
            !polling_again(&polling)) {
            return status;
        }
    }
}

/* Somebody may have promoted the source between the proof and the promotion here. */
static enum exit_status
confirm(struct cutover *o, char done[SITE_DONE_MAX])
{
    struct change *ch = &o->change;
    char why[sizeof ch->text] = "its WAL has grown";
    char evidence[300];

    (void)snprintf(evidence,
                   sizeof evidence,
                   "%s: %.60s is read-only, its WAL ends with its shutdown at %u:%s, and all of it "
                   "was replayed here%s",
                   o->check.n_unlogged == 0 ? "nothing is lost"
                                            : "unlogged tables are empty, and nothing else is lost",
                   o->end.address,
                   o->end.timeline,
                   o->end.lsn_text,
                   o->check.needs_reindex ? ". Run hactl reindex before clients write" : "");
    ch->until_ms = client_now_ms() + PROMOTION_MS;
    if (site_wait_promoted(ch, o->end.lsn - 1, evidence, done) != EXIT_YES) {
        return EXIT_NO;
    }
    const struct source_server *end = prove(o);

    if (end != NULL && end->lsn == o->end.lsn && end->timeline == o->end.timeline) {
        return EXIT_YES;
    }
    if (end == NULL) {
        memcpy(why, ch->text, sizeof why);
    }
    change_note(ch,
                "this cluster takes writes now, and has all WAL up to %s. But the source has "
                "changed since, and may have more: %.230s",
                o->end.lsn_text,
                why);
    return EXIT_NO;
}

enum exit_status
cutover_run(struct context *c, struct source *source)
{
    struct cutover o = {.source = source};
    char done[SITE_DONE_MAX] = "";

    if (c->options.is_waiting && c->options.timeout_ms == 0) {
        c->options.timeout_ms = WAIT_MS;
    }
    enum exit_status status = change_init(&o.change, c);

    if (status != EXIT_YES) {
        return status;
    }
    status = prepare(&o);
    json_decref(o.check.findings);
    if (status == EXIT_YES && source_head(source)->is_primary) {
        (void)fprintf(c->err,
                      "hactl: ready; waiting for %s to become read-only: " HOW "\n",
                      source_head(source)->address);
        (void)fflush(c->err);
    }
    status = status == EXIT_YES ? promote(&o) : status;
    return change_report(&o.change, status == EXIT_YES ? confirm(&o, done) : status, done);
}
