#include "tools/hactl/site/site.h"

#include <stdlib.h>
#include <string.h>

#include "tools/hactl/common/polling.h"
#include "tools/hactl/status/advice.h"
#include "tools/hactl/verbs.h"

#define AGAIN_MS 100

/* What the holder has found at the other site, or NULL. Without data it is no standby leader. */
static const json_t *
other_site(const struct answers *answers, const json_t *best)
{
    const char *holder = picture_text(best, "reign.holder");

    for (size_t i = 0; i < answers->n && holder[0] != 0; i++) {
        if (strcmp(picture_text(answers->at[i].json, "agent.address"), holder) == 0) {
            return json_object_get(json_object_get(answers->at[i].json, "site"), "other");
        }
    }
    return NULL;
}

void
site_print(const struct answers *answers, const json_t *best, FILE *to)
{
    const char *role = picture_text(best, "site.role");
    const json_t *other = other_site(answers, best);

    if (strcmp(role, "demoting") == 0) {
        (void)fputs("Site: this cluster is becoming a standby cluster of the other site\n", to);
    }
    if (strcmp(role, "standby") != 0) {
        return;
    }
    (void)fputs("Site: this is a standby cluster, which accepts no writes", to);
    if (picture_text(other, "primary")[0] != 0) {
        (void)fprintf(to,
                      "; the other site's primary is %s, %s bytes ahead of this cluster",
                      picture_text(other, "primary"),
                      picture_number(other, "lag"));
    } else if (picture_text(other, "problem")[0] != 0) {
        (void)fprintf(to, "; %s", picture_text(other, "problem"));
    }
    if (picture_text(best, "site.last_lsn")[0] != 0) {
        (void)fprintf(to,
                      "; the last change that this cluster wrote is at the WAL position %s:%s",
                      picture_number(best, "site.timeline"),
                      picture_text(best, "site.last_lsn"));
    }
    (void)fputc('\n', to);
}

/* ---- demote-cluster ---- */

/* No reign that could write has a lease once a standby leader has one. */
static bool
is_demoted(const json_t *best, int64_t changes, char done[SITE_DONE_MAX])
{
    if (picture_int(best, "site.changes") <= changes ||
        picture_text(best, "site.standby_leader")[0] == 0) {
        return false;
    }
    if (picture_text(best, "site.last_lsn")[0] != 0) {
        named_snprintf(done,
                       SITE_DONE_MAX,
                       "demoted: this cluster accepts no more writes. To continue at the other "
                       "site without data loss, run there:\n"
                       "hactl promote-cluster --after %s:%s",
                       picture_number(best, "site.timeline"),
                       picture_text(best, "site.last_lsn"));
    } else if (picture_bool(best, "site.wrote_last")) {
        (void)snprintf(
            done,
            SITE_DONE_MAX,
            named_format(
                "demoted: this cluster accepts no more writes. Its primary did not shut down "
                "cleanly, so its WAL archive and the other site might lack the latest commits. To "
                "continue at the other site anyway, run there: hactl promote-cluster --force"));
    } else {
        (void)snprintf(done, SITE_DONE_MAX, "demoted: this cluster replicates from the other site");
    }
    return true;
}

/* Only the agent of the last primary knows it. That member keeps the WAL until it follows a primary
 * at the other site, so the operator still has the choice. */
static bool
is_wal_left(struct change *ch, const struct answers *answers)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;

        if (picture_text(page, "site.unarchived_lsn")[0] != 0) {
            change_note(ch,
                        "this cluster accepts no more writes, but its WAL from %s onward was not "
                        "archived. If the other site takes over now, you can never restore to a "
                        "time between that position and the other site's first backup.\n"
                        "To keep that WAL, repair the archive, and cancel the switchover here:\n"
                        "hactl promote-cluster --force --candidate %s\n"
                        "To accept the gap in the backups instead, run at the other site:\n"
                        "hactl promote-cluster --after %s:%s",
                        picture_text(page, "site.unarchived_lsn"),
                        picture_text(page, "agent.address"),
                        picture_number(page, "site.timeline"),
                        picture_text(page, "site.last_lsn"));
            return true;
        }
    }
    return false;
}

/* What was forced is no switchover: the other site is the primary already. */
static enum exit_status
wait_demoted(struct change *ch, int64_t changes, char done[SITE_DONE_MAX])
{
    struct polling polling = {.change = ch, .every_ms = AGAIN_MS};
    const bool is_forced = ch->context->options.is_forced;
    bool is_done = false;

    do {
        const json_t *best = polling_look(&polling, ch);

        if (best != NULL) {
            is_done = is_demoted(best, changes, done);
            picture_reason(&polling.answers, best, ch->text, sizeof ch->text);
            ch->has_ended = is_done && !is_forced && is_wal_left(ch, &polling.answers);
        }
    } while (!is_done && polling_again(&polling));
    polling_end(&polling);
    if (is_done && is_forced) {
        (void)snprintf(done,
                       SITE_DONE_MAX,
                       "demoted: this cluster accepts no more writes, and discards the commits "
                       "that the other site's primary does not have");
    }
    return is_done && !ch->has_ended ? EXIT_YES : EXIT_NO;
}

enum exit_status
verb_demote_cluster(struct context *c)
{
    struct change ch;
    struct answers answers;
    char done[SITE_DONE_MAX] = "";
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    const json_t *best = change_look(&ch, &answers, false);

    if (best == NULL) {
        return change_report(&ch, EXIT_UNREACHABLE, "");
    }
    const int64_t changes = picture_int(best, "site.changes");

    answers_free(&answers);
    if (!change_confirm(&ch,
                        "Stop all writes to this cluster, and replicate from the other site?")) {
        return EXIT_NO;
    }
    json_t *body = json_pack("{s:b}", "force", c->options.is_forced);
    const struct polling polling = {.change = &ch, .every_ms = AGAIN_MS};

    do {
        status = change_post(&ch, "/hawser/demote-cluster", body);
    } while (ch.http_status == 503 && polling_again(&polling));
    json_decref(body);
    return change_report(&ch, status == EXIT_YES ? wait_demoted(&ch, changes, done) : status, done);
}

/* ---- promote-cluster ---- */

/* "2:0/3000060" as the body of a request, or NULL. */
static json_t *
after_json(const char *text)
{
    static const char HEX[] = "0123456789abcdefABCDEF";
    const size_t digits = strspn(text, "0123456789");
    const char *lsn = text + digits + (text[digits] == ':');
    const size_t high = strspn(lsn, HEX);
    const size_t low = lsn[high] == '/' ? strspn(lsn + high + 1, HEX) : 0;

    if (digits == 0 || digits > 9 || text[digits] != ':' || high == 0 || high > 7 || low == 0 ||
        low > 8 || lsn[high + 1 + low] != 0) {
        return NULL;
    }
    return json_pack("{s:I, s:I}",
                     "timeline",
                     (json_int_t)strtol(text, NULL, 10),
                     "after",
                     (json_int_t)picture_lsn_bytes(lsn));
}

/* The member whose data count: the one that is named, else the standby leader, else the best. */
static const json_t *
member_to_ask(const struct options *o, const json_t *best)
{
    const char *who =
        o->candidate != NULL ? o->candidate : picture_text(best, "site.standby_leader");
    const json_t *m = who[0] != 0 ? picture_member(best, who) : advice_successor(best, false);

    if (m == NULL && o->candidate == NULL) { /* it says why not */
        m = picture_member(best, picture_text(best, "agent.address"));
    }
    return m;
}

enum exit_status
site_post_promotion(struct change *ch, const json_t *body)
{
    struct context *c = ch->context;
    const struct agents all = c->agents;
    struct answers answers;
    const json_t *best = change_look(ch, &answers, false);
    const json_t *m = best == NULL ? NULL : member_to_ask(&c->options, best);
    enum exit_status status = best == NULL ? EXIT_UNREACHABLE : EXIT_REFUSED;
    char url[HACTL_URL_MAX];

    ch->http_status = 0;
    if (best == NULL) {
        return status;
    }
    change_note(ch, "the cluster has no such member. To list the members, run: hactl members");
    if (m != NULL) {
        change_url_of(ch, &answers, picture_text(m, "address"), url);
        memcpy(c->agents.urls[0], url, sizeof url);
        c->agents.n = 1;
        status = change_post(ch, "/hawser/promote-cluster", body);
        c->agents = all;
    }
    answers_free(&answers);
    return status;
}

/* While the agent says "not yet": the last record may still be on its way. */
static enum exit_status
ask_to_promote(struct change *ch, json_t *take_body)
{
    const struct polling polling = {.change = ch, .every_ms = AGAIN_MS};
    enum exit_status status;

    do {
        status = site_post_promotion(ch, take_body);
    } while (ch->http_status == 503 && polling_again(&polling));
    json_decref(take_body);
    return status;
}

enum exit_status
site_wait_promoted(struct change *ch, uint64_t last_lsn, const char *loss, char done[SITE_DONE_MAX])
{
    struct polling polling = {.change = ch, .every_ms = AGAIN_MS};

    do {
        const json_t *best = polling_look(&polling, ch);

        if (best != NULL && picture_leader(best)[0] != 0 && picture_bool(best, "reign.is_opened")) {
            const uint64_t fork_lsn = picture_lsn_bytes(picture_text(best, "reign.fork_lsn"));

            if (last_lsn != 0 && fork_lsn <= last_lsn) {
                change_note(
                    ch,
                    "%.60s is now the primary, but it lacks the last %llu bytes of the source's "
                    "WAL. Do not delete the source, because it still has those commits",
                    picture_leader(best),
                    (unsigned long long)(last_lsn + 1 - fork_lsn));
                polling_end(&polling);
                return EXIT_NO;
            }
            (void)snprintf(done,
                           SITE_DONE_MAX,
                           "promoted: %.60s is the primary; %.900s",
                           picture_leader(best),
                           loss);
        }
        if (best != NULL) {
            picture_reason(&polling.answers, best, ch->text, sizeof ch->text);
        }
    } while (done[0] == 0 && polling_again(&polling));
    polling_end(&polling);
    return done[0] != 0 ? EXIT_YES : EXIT_NO;
}

enum exit_status
verb_promote_cluster(struct context *c)
{
    const struct options *o = &c->options;
    json_t *after = o->after == NULL ? NULL : after_json(o->after);
    const uint64_t last_lsn = (uint64_t)picture_int(after, "after");
    struct change ch;
    char loss[sizeof ch.text] = "";
    char done[SITE_DONE_MAX] = "";
    enum exit_status status = change_init(&ch, c);

    if (status == EXIT_YES && o->after != NULL && (after == NULL || o->is_forced)) {
        named_fputs("hactl: --after expects TIMELINE:LSN, as printed by hactl demote-cluster, and "
                    "cannot be combined with --force\n",
                    c->err);
        status = EXIT_USAGE;
    }
    if (status != EXIT_YES) {
        json_decref(after);
        return status;
    }
    if (after != NULL) { /* that it is the last one is the operator's word, and no agent's */
        (void)snprintf(loss,
                       sizeof loss,
                       "it has applied all changes up to %s, so no data is lost unless the other "
                       "site accepted writes after that position",
                       o->after);
    }
    status = ask_to_promote(&ch, after != NULL ? after : json_pack("{s:b}", "force", false));
    if (status == EXIT_REFUSED && o->is_forced && ch.reason == REASON_NEEDS_FORCE) {
        (void)snprintf(loss, sizeof loss, "%s", ch.loss);
        status = ask_to_promote(&ch, json_pack("{s:b}", "force", true));
    }
    return change_report(
        &ch, status == EXIT_YES ? site_wait_promoted(&ch, last_lsn, loss, done) : status, done);
}
