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
                    "%s does not respond, so it might still be accepting writes. Start it as a "
                    "standby, with the file standby.signal in its data directory (%.200s)",
                    v->address,
                    v->problem.text);
    } else if (strcmp(v->sysid, o->sysid) != 0) {
        change_note(ch,
                    "%s has a different system identifier than this cluster, so it is not a copy "
                    "of the same database. Correct the addresses in STANDBY_OF",
                    v->address);
    } else if (v->is_primary) {
        change_note(ch, "%s still accepts writes. To make it read-only, " HOW, v->address);
    } else if (v->has_patroni) {
        change_note(ch,
                    "Patroni is running on %s again, and might promote that server. Stop Patroni",
                    v->address);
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
        change_note(
            &o->change,
            "the cutover could lose commits: %s has the newest data, but it is not a primary that "
            "was shut down cleanly. If it was the primary, promote it, and then restart it as a "
            "standby again. Otherwise add the real primary to STANDBY_OF",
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
        change_note(ch,
                    "there is nothing to cut over, because this cluster is not replicating from "
                    "another one");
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
                        "Patroni is running on %s, and would promote a server again. Run "
                        "`patronictl pause --wait`, and then stop Patroni on all of its machines",
                        v->address);
            return EXIT_REFUSED;
        }
    }
    if (o->check.n_obstacles > 0) {
        check_print(&o->check, o->source, ch->context->err);
        change_note(ch,
                    "the source does not pass hactl import check. Make the changes listed above, "
                    "and then run this command again");
        return EXIT_REFUSED;
    }
    if (source_head(o->source)->is_primary && !picture_bool(leader, "is_streaming")) {
        change_note(ch,
                    "this cluster is not replicating from the source. To see why, run: hactl "
                    "import status");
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
    char why[sizeof ch->text] = "it has written more WAL";
    char evidence[300 + COMMAND_NAME_MAX];

    (void)snprintf(
        evidence,
        sizeof evidence,
        "%s: the source %.60s is read-only, and this cluster has applied all of its "
        "changes up to its shutdown at %u:%s%s",
        o->check.n_unlogged == 0 ? "no data was lost"
                                 : "unlogged tables are empty, but no other data was lost",
        o->end.address,
        o->end.timeline,
        o->end.lsn_text,
        o->check.needs_reindex ? named_text(". Run hactl reindex before clients write") : "");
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
                "this cluster now accepts writes, and has all WAL up to %s. However, the source "
                "has changed since then, and might have newer commits: %.230s. Stop the source's "
                "clients, and keep the source until you have compared the data",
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
        named_fprintf(c->err,
                      "hactl: all checks passed. Waiting for you to make %s read-only: " HOW "\n",
                      source_head(source)->address);
        (void)fflush(c->err);
    }
    status = status == EXIT_YES ? promote(&o) : status;
    return change_report(&o.change, status == EXIT_YES ? confirm(&o, done) : status, done);
}
