#include "tools/hactl/settings/document.h"

#include <stdlib.h>
#include <string.h>

#include "base/system/address.h"
#include "store/document/document.h"
#include "tools/hactl/common/stranger.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/settings/document_text.h"
#include "tools/hactl/settings/settings_restart.h"

#define PATH "/hawser/document"
#define AGAIN_MS 100
#define REQUEST_BYTES_MAX ((size_t)2 * 1024 * 1024) /* what an agent takes */

_Static_assert(DOCUMENT_ENTRIES_MAX == 4096 && DOCUMENT_BYTES_MAX == 480 * 1024,
               "as the message says");

/* Nobody had the page. One that refuses says more than one that is silent. */
static enum exit_status
report_no_page(struct change *ch, const struct answers *answers)
{
    for (size_t i = 0; i < answers->n; i++) {
        const struct answer *a = &answers->at[i];

        if (stranger_knows_not(a)) {
            (void)stranger_say(a, ch->context->options.verb, ch->text, sizeof ch->text);
            return change_report(ch, EXIT_REFUSED, "");
        }
        if (a->status == 422) {
            return change_fail(ch, EXIT_REFUSED, "%s", picture_text(a->json, "text"));
        }
    }
    return hactl_unreachable(ch->context, answers);
}

/* Agents that have the newest version come first from now on, and silent ones last. */
static void
prefer_newest(struct agents *agents, const struct answers *answers, int64_t newest)
{
    struct agents sorted = *agents;

    sorted.n = 0;
    for (size_t i = 0; i < 2 * answers->n; i++) {
        const struct answer *a = &answers->at[i < answers->n ? i : i - answers->n];
        const bool is_newest = a->status == 200 && picture_int(a->json, "version") == newest;

        if (is_newest == (i < answers->n)) {
            (void)snprintf(sorted.urls[sorted.n++], HACTL_URL_MAX, "%s", a->url);
        }
    }
    *agents = sorted;
}

enum exit_status
document_fetch(struct change *ch, const char *path, json_t **out)
{
    enum exit_status status = EXIT_YES;
    struct answers answers;
    json_t *best = NULL;

    client_ask_all(&ch->context->agents, path, &answers);
    for (size_t i = 0; i < answers.n; i++) {
        json_t *page = answers.at[i].json;

        if (answers.at[i].status == 200 && json_is_integer(json_object_get(page, "version")) &&
            (best == NULL || picture_int(page, "version") > picture_int(best, "version"))) {
            best = page;
        }
    }
    if (best == NULL) {
        status = report_no_page(ch, &answers);
    } else {
        prefer_newest(&ch->context->agents, &answers, picture_int(best, "version"));
    }
    *out = json_incref(best);
    answers_free(&answers);
    return status;
}

enum exit_status
document_section(
    struct change *ch, struct context *c, const char *section, json_t **entries, int64_t *version)
{
    json_t *page = NULL;

    enum exit_status status = change_init(ch, c);

    status = status == EXIT_YES ? document_fetch(ch, PATH, &page) : status;
    const json_t *all = json_object_get(page, "entries");

    *version = picture_int(page, "version");
    *entries = json_array();
    for (size_t i = 0; i < json_array_size(all); i++) {
        if (strcmp(picture_text(json_array_get(all, i), "section"), section) == 0) {
            (void)json_array_append(*entries, json_array_get(all, i));
        }
    }
    json_decref(page);
    return status;
}

static enum exit_status
resolve_node(struct change *ch, const char *who, char out[64])
{
    struct answers answers;

    if (address_normalise(who, out)) {
        return EXIT_YES;
    }
    const json_t *picture = change_look(ch, &answers, false);

    if (picture == NULL) {
        return change_report(ch, EXIT_UNREACHABLE, "");
    }
    const json_t *member = picture_member(picture, who);
    const char *hint = picture_member_hint(picture, who);

    (void)snprintf(out, 64, "%s", picture_text(member, "address"));
    answers_free(&answers);
    if (out[0] != 0) {
        return EXIT_YES;
    }
    return change_fail(ch, EXIT_REFUSED, "--on %.80s: no member has this name%s", who, hint);
}

enum exit_status
document_scope(struct change *ch, char out[64])
{
    const struct options *o = &ch->context->options;

    if (o->role != NULL &&
        (o->on != NULL || (strcmp(o->role, "primary") != 0 && strcmp(o->role, "standby") != 0))) {
        named_fputs("hactl: use only one of --role primary, --role standby and --on NODE\n",
                    ch->context->err);
        return EXIT_USAGE;
    }
    (void)snprintf(out, 64, "%s", o->role != NULL ? o->role : "all");
    return o->on == NULL ? EXIT_YES : resolve_node(ch, o->on, out);
}

json_t *
document_change(
    const char *op, const char *section, const char *scope, const char *name, const char *value)
{
    const char *const keys[] = {"op", "section", "scope", "name", "value"};
    const char *const texts[] = {op, section, scope, name, value};
    json_t *change = json_object();

    for (size_t i = 0; i < HA_COUNT_OF(keys); i++) {
        if (texts[i] != NULL && json_object_set_new(change, keys[i], json_string(texts[i])) != 0) {
            json_decref(change);
            return json_null();
        }
    }
    return change;
}

/* Why no agent would take the request, or NULL. */
static const char *
request_fault(const json_t *body)
{
    const json_t *changes = json_object_get(body, "changes");
    size_t n_put = 0;

    for (size_t i = 0; i < json_array_size(changes); i++) {
        if (json_is_null(json_array_get(changes, i))) {
            return "a name or a value is not UTF-8. Switch your terminal or file to UTF-8, and try "
                   "again";
        }
        n_put += json_object_get(json_array_get(changes, i), "value") != NULL;
    }
    return n_put > DOCUMENT_ENTRIES_MAX ||
                   json_dumpb(body, NULL, 0, JSON_COMPACT) > REQUEST_BYTES_MAX
               ? DOCUMENT_TOO_BIG
               : NULL;
}

/* The whole text: PostgreSQL's words may be longer than ch->text. */
enum exit_status
document_refuse(struct change *ch, const char *text)
{
    if (ch->context->options.is_json) {
        change_print_json(ch, json_pack("{s:b, s:s}", "done", false, "text", text));
    }
    named_fprintf(ch->context->err, "hactl: refused: %s\n", text);
    return EXIT_REFUSED;
}

/*
 * Asks one agent after the other, again and again, until one has decided. The request names its
 * version, so it takes effect at most once. Returns EXIT_YES with that agent's answer, or reports
 * the failure.
 */
static enum exit_status
post_until_decided(struct change *ch, const json_t *body, struct answer *a)
{
    const struct agents *agents = &ch->context->agents;
    char refusal[sizeof ch->text] = "";
    bool may_be_pending = false;
    bool was_accepted = false;

    for (size_t i = 0; i == 0 || client_now_ms() < ch->until_ms; i++) {
        client_post(agents, i % agents->n, PATH, body, a);
        if (a->json != NULL && a->status < 500 && !stranger_knows_not(a)) {
            return EXIT_YES;
        }
        /* An agent that is too old, or has another secret, gives the same answer each time. */
        if (refusal[0] == 0 && (stranger_knows_not(a) || a->status == 401)) {
            (void)snprintf(
                refusal, sizeof refusal, "%s: %s", a->url, stranger_reason(ch->context, a));
        }
        was_accepted |= a->status >= 500;
        may_be_pending |= a->status != 503 && !picture_bool(body, "dry_run");
        if (a->json != NULL || i == 0) {
            change_note(ch,
                        "%s: %.600s%s",
                        a->url,
                        a->json != NULL ? picture_text(a->json, "text") : a->error,
                        may_be_pending ? named_text(". The change might still take effect, so "
                                                    "check with: hactl settings history")
                                       : "");
        }
        answer_free(a);
        if ((i + 1) % agents->n != 0) {
            continue;
        }
        if (refusal[0] != 0 && !was_accepted) {
            return change_fail(ch, EXIT_REFUSED, "%s", refusal);
        }
        client_sleep_ms(AGAIN_MS);
    }
    return change_report(ch, EXIT_UNREACHABLE, "");
}

static enum exit_status
name_version(struct change *ch, int64_t version, json_t *body)
{
    json_t *newest = NULL;

    if (version == DOCUMENT_ANY_VERSION) {
        const enum exit_status status = document_fetch(ch, PATH, &newest);

        if (status != EXIT_YES) {
            return status;
        }
        version = picture_int(newest, "version");
        json_decref(newest);
    }
    (void)json_object_set_new(body, "version", json_integer(version));
    const char *fault = request_fault(body);

    return fault == NULL ? EXIT_YES : change_fail(ch, EXIT_REFUSED, "%s", fault);
}

/* The entries of a page that are in a section of the changes, to be released. */
static json_t *
entries_for(const json_t *page, const json_t *changes)
{
    const json_t *all = json_object_get(page, "entries");
    json_t *sections = json_object();
    json_t *entries = json_array();

    for (size_t i = 0; i < json_array_size(changes); i++) {
        (void)json_object_set(
            sections, picture_text(json_array_get(changes, i), "section"), json_true());
    }
    for (size_t i = 0; i < json_array_size(all); i++) {
        if (json_object_get(sections, picture_text(json_array_get(all, i), "section")) != NULL) {
            (void)json_array_append(entries, json_array_get(all, i));
        }
    }
    json_decref(sections);
    return entries;
}

/*
 * Moves `version` on to the newest one if the changes mean the same there: the agents themselves
 * make versions, for a backup or a schedule. Any agent's answer is enough, because a version
 * that is not the newest is refused once more.
 */
static bool
moves_on(struct change *ch, int64_t *version, const json_t *changes)
{
    struct answers all;
    struct answers old;
    char path[64];
    bool is_same = false;

    (void)snprintf(path, sizeof path, PATH "?version=%lld", (long long)*version);
    client_ask_all(&ch->context->agents, PATH, &all);
    client_ask_all(&ch->context->agents, path, &old);
    for (size_t i = 0; i < all.n && !is_same; i++) {
        json_t *now = entries_for(all.at[i].json, changes);
        json_t *then = entries_for(old.at[i].json, changes);
        const int64_t newest = picture_int(all.at[i].json, "version");

        is_same = all.at[i].status == 200 && old.at[i].status == 200 && newest > *version &&
                  json_equal(now, then);
        *version = is_same ? newest : *version;
        json_decref(now);
        json_decref(then);
    }
    answers_free(&all);
    answers_free(&old);
    return is_same;
}

enum exit_status
document_ask(struct change *ch, int64_t version, json_t *body, json_t **answer)
{
    enum exit_status status;
    struct answer a;

    *answer = NULL;
    if (ch->context->options.is_dry_run) {
        (void)json_object_set_new(body, "dry_run", json_true());
    }
    if (ch->has_stored_rules) {
        (void)json_object_set_new(body, "stored_rules", json_true());
    }
    for (;;) {
        status = name_version(ch, version, body);
        status = status == EXIT_YES ? post_until_decided(ch, body, &a) : status;
        if (status != EXIT_YES) {
            return status;
        }
        if (picture_int(a.json, "code") != HA_EEXIST || client_now_ms() >= ch->until_ms ||
            (version != DOCUMENT_ANY_VERSION &&
             !moves_on(ch, &version, json_object_get(body, "changes")))) {
            break;
        }
        answer_free(&a);
    }
    *answer = json_incref(a.json);
    ch->reason = answer_reason(a.json);
    status = a.status == 200 ? EXIT_YES : EXIT_REFUSED;
    answer_free(&a);
    return status;
}

enum exit_status
document_post(struct change *ch, int64_t version, json_t *body, json_t **answer)
{
    const enum exit_status status = document_ask(ch, version, body, answer);

    if (status != EXIT_YES && *answer != NULL) {
        (void)document_refuse(ch, picture_text(*answer, "text"));
        json_decref(*answer);
        *answer = NULL;
    }
    return status;
}

void
document_report(const struct context *c, const json_t *answer, bool has_diff)
{
    const json_t *diff = json_object_get(answer, "diff");
    const char *version = picture_number(answer, "version");

    if (picture_text(answer, "warning")[0] != 0) {
        named_fprintf(c->err, "hactl: warning: %s\n", picture_text(answer, "warning"));
    }
    if (c->options.is_json) {
        render_json(answer, c->out);
        return;
    }
    if (has_diff) {
        document_print_diff(diff, "", c->out);
    }
    if (picture_bool(answer, "is_changed")) {
        (void)fprintf(c->out, "version %s of the settings is now in effect\n", version);
    } else if (json_array_size(diff) > 0) {
        (void)fprintf(c->out,
                      "this change is valid, but was not applied; version %s of the settings "
                      "remains in effect\n",
                      version);
    } else {
        (void)fprintf(
            c->out, "nothing to change; version %s of the settings remains in effect\n", version);
    }
}

enum exit_status
document_send(struct change *ch, int64_t version, json_t *changes)
{
    json_t *body = json_pack("{s:O}", "changes", changes);
    json_t *answer;
    const enum exit_status status = document_post(ch, version, body, &answer);

    if (status == EXIT_YES) {
        document_report(ch->context, answer, true);
        settings_restart_tell(ch, answer);
    }
    json_decref(answer);
    json_decref(body);
    return status;
}
