/*
 * First the values are declared, then each agent removes from postgresql.auto.conf what now says
 * the same as the declaration. No server has another value in between, and either half can be
 * repeated.
 */
#include "tools/hactl/settings/adopt.h"

#include <string.h>
#include <strings.h>

#include "base/quote.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/settings/document.h"

#define PAGE "/hawser/settings/node"
#define ALTERED "set on this node only"
#define OF_MEMBER "declared for this node"
#define LOOK_AGAIN_MS 100

static bool
is_named_from(const struct options *o, const json_t *row, const char *source)
{
    bool is_named = o->n_words == 1;

    for (int i = 1; i < o->n_words; i++) {
        const char *name = picture_text(row, "name");
        const size_t len = strcspn(o->words[i], "=");

        is_named = is_named || (strlen(name) == len && strncasecmp(o->words[i], name, len) == 0);
    }
    return is_named && strcmp(picture_text(row, "source"), source) == 0;
}

static bool
is_chosen(const struct options *o, const json_t *row)
{
    return is_named_from(o, row, ALTERED);
}

void
adopt_warn_of_overrides(struct change *ch)
{
    const struct options *o = &ch->context->options;
    struct answers answers;

    client_ask_all(&ch->context->agents, PAGE, &answers);
    for (const struct answer *a = answers.at; a < answers.at + answers.n; a++) {
        const json_t *rows = json_object_get(a->json, "settings");
        const char *address = picture_text(a->json, "address");

        for (size_t i = 0; i < json_array_size(rows); i++) {
            const json_t *row = json_array_get(rows, i);
            const char *name = picture_text(row, "name");

            if (is_chosen(o, row)) {
                named_fprintf(ch->context->err,
                              "hactl: warning: on %s, a value set with ALTER SYSTEM overrides %s. "
                              "To use the cluster's value, run ALTER SYSTEM RESET there\n",
                              address,
                              name);
            } else if (o->on == NULL && is_named_from(o, row, OF_MEMBER)) {
                named_fprintf(ch->context->err,
                              "hactl: warning: %s keeps its own value of %s. To use the cluster's "
                              "value, run: hactl settings unset %s --on %s\n",
                              address,
                              name,
                              quote_shell(name).text,
                              address);
            }
        }
    }
    answers_free(&answers);
}

/* With --on only that member's values are meant. */
static bool
is_in_scope(const struct options *o, const char *scope, const struct answer *a)
{
    return a->status == 200 &&
           (o->on == NULL || strcmp(picture_text(a->json, "address"), scope) == 0);
}

/* Adds the node's values to `values`, by name. False when one cannot be adopted. */
static bool
collect(struct change *ch, const json_t *page, json_t *values)
{
    const json_t *rows = json_object_get(page, "settings");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *name = picture_text(row, "name");
        const json_t *seen = json_object_get(values, name);
        json_t *value = json_object_get(row, "configured");

        if (!is_chosen(&ch->context->options, row)) {
            continue;
        }
        if (seen != NULL && !json_equal(seen, value)) {
            change_note(ch,
                        "%.64s has different values on different members. Adopt each value with "
                        "--on NODE, or run ALTER SYSTEM RESET where you do not want it",
                        name);
            return false;
        }
        /* A secret is never shown, so it cannot be sent back: null says that it is only removed. */
        (void)json_object_set(values, name, picture_bool(row, "is_masked") ? json_null() : value);
    }
    return true;
}

static enum exit_status
find_values(struct change *ch, const char *scope, json_t *values)
{
    const struct options *o = &ch->context->options;
    enum exit_status status = EXIT_UNREACHABLE;
    struct answers answers;

    client_ask_all(&ch->context->agents, PAGE, &answers);
    change_note(
        ch,
        "could not get the settings from the selected members. To check them, run: hactl status");
    for (size_t i = 0; i < answers.n && status != EXIT_REFUSED; i++) {
        if (is_in_scope(o, scope, &answers.at[i])) {
            status = collect(ch, answers.at[i].json, values) ? EXIT_YES : EXIT_REFUSED;
        } else if (answers.at[i].status != 200 && o->on == NULL) {
            named_fprintf(ch->context->err,
                          "hactl: warning: %s does not respond, so its ALTER SYSTEM settings stay "
                          "as they are\n",
                          answers.at[i].url);
        }
    }
    answers_free(&answers);
    for (int i = 1; i < o->n_words && status == EXIT_YES; i++) {
        bool is_found = false;

        for (void *at = json_object_iter(values); at != NULL;
             at = json_object_iter_next(values, at)) {
            is_found = is_found || strcasecmp(json_object_iter_key(at), o->words[i]) == 0;
        }
        if (!is_found) {
            change_note(ch, "ALTER SYSTEM has not set %.64s", o->words[i]);
            status = EXIT_REFUSED;
        }
    }
    return status;
}

static enum exit_status
declare(struct change *ch, const char *scope, json_t *values, json_t **answer)
{
    json_t *changes = json_array();
    json_t *body = json_pack("{s:o}", "changes", changes);
    enum exit_status status;

    for (void *at = json_object_iter(values); at != NULL; at = json_object_iter_next(values, at)) {
        const char *value = json_string_value(json_object_iter_value(at));

        if (value != NULL) {
            (void)json_array_append_new(
                changes,
                document_change("set", "postgres", scope, json_object_iter_key(at), value));
        }
    }
    status = json_array_size(changes) == 0 ? document_fetch(ch, "/hawser/document", answer)
                                           : document_post(ch, DOCUMENT_ANY_VERSION, body, answer);
    json_decref(body);
    return status;
}

/* True when the node has no chosen setting of ALTER SYSTEM left; else ch->text says which. */
static bool
is_clean(struct change *ch, const json_t *page)
{
    const json_t *rows = json_object_get(page, "settings");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (is_chosen(&ch->context->options, json_array_get(rows, i))) {
            change_note(ch,
                        "%.60s still has its own value of %.64s from ALTER SYSTEM. Either the "
                        "cluster's value for that member is different, or the value contains a "
                        "secret. Set it with hactl settings set, and then run this command again",
                        picture_word(page, "name"),
                        picture_text(json_array_get(rows, i), "name"));
            return false;
        }
    }
    return true;
}

/* One round over the nodes: each that has read `version` is asked to remove. True: none has to. */
static bool
tell_nodes(struct change *ch, const char *scope, int64_t version, bool *has_all_read)
{
    const struct context *c = ch->context;
    struct answers answers;
    bool is_done = true;

    *has_all_read = true;
    client_ask_all(&c->agents, PAGE, &answers);
    for (size_t i = 0; i < answers.n; i++) {
        const json_t *page = answers.at[i].json;
        struct answer told;

        if (!is_in_scope(&c->options, scope, &answers.at[i]) || is_clean(ch, page)) {
            continue;
        }
        is_done = false;
        if (picture_int(page, "version") < version) {
            *has_all_read = false;
            continue;
        }
        client_post(&c->agents, i, "/hawser/settings/adopted", NULL, &told);
        answer_free(&told);
    }
    answers_free(&answers);
    return is_done;
}

static enum exit_status
remove_from_nodes(struct change *ch, const char *scope, int64_t version)
{
    const struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS};
    bool has_all_read = false;
    bool were_all_told = false;

    while (!tell_nodes(ch, scope, version, &has_all_read)) {
        if (were_all_told || !polling_again(&polling)) {
            return change_report(ch, EXIT_NO, "");
        }
        were_all_told = has_all_read;
    }
    return EXIT_YES;
}

enum exit_status
adopt_run(struct change *ch)
{
    const struct context *c = ch->context;
    json_t *values = json_object();
    json_t *answer = NULL;
    char scope[64];
    enum exit_status status = document_scope(ch, scope);

    if (status == EXIT_YES) {
        status = find_values(ch, scope, values);
        if (status != EXIT_YES || json_object_size(values) == 0) {
            (void)change_report(ch, status, "nothing to adopt: ALTER SYSTEM has set nothing");
        }
    }
    if (status == EXIT_YES && json_object_size(values) > 0) {
        status = declare(ch, scope, values, &answer);
    }
    if (status == EXIT_YES && answer != NULL) {
        document_report(c, answer, true);
        if (!c->options.is_dry_run) {
            status = remove_from_nodes(ch, scope, picture_int(answer, "version"));
        }
    }
    json_decref(answer);
    json_decref(values);
    return status;
}
