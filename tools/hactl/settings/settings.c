/*
 * `hactl settings` and its commands: docs/guide/settings.md.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/memory.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/settings/adopt.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_text.h"
#include "tools/hactl/settings/settings_edit.h"
#include "tools/hactl/settings/settings_import.h"
#include "tools/hactl/settings/settings_list.h"
#include "tools/hactl/settings/settings_restart.h"
#include "tools/hactl/verbs.h"

static enum exit_status
usage(const struct change *ch, const char *text)
{
    named_fprintf(ch->context->err, "hactl: %s\n", text);
    return EXIT_USAGE;
}

static bool
is_version(const char *word)
{
    return word[0] != 0 && strlen(word) <= 18 && word[strspn(word, "0123456789")] == 0;
}

/* NAME=VALUE, or NAME for `unset`; NULL when the word is not that. */
static json_t *
change_of(const char *op, const char *scope, const char *word)
{
    char *name = MUST(strdup(word));
    json_t *change = NULL;

    char *value = strchr(name, '=');
    const char *section = strncmp(name, "HA_", 3) == 0 ? "agent" : "postgres";

    if (value != NULL) {
        *value++ = 0;
        document_unquote(value);
    }
    if (name[0] != 0 && (value != NULL) == (strcmp(op, "set") == 0)) {
        change = document_change(op, section, scope, name, value);
    }
    free(name);
    return change;
}

static enum exit_status
set_or_unset(struct change *ch)
{
    const struct options *o = &ch->context->options;
    json_t *changes = json_array();
    char scope[64];
    enum exit_status status = document_scope(ch, scope);

    for (int i = 1; i < o->n_words && status == EXIT_YES; i++) {
        if (json_array_append_new(changes, change_of(o->words[0], scope, o->words[i])) != 0) {
            status =
                usage(ch, named_text("usage: hactl settings set NAME=VALUE..., or unset NAME..."));
        }
    }
    if (status == EXIT_YES) {
        status = document_send(ch, DOCUMENT_ANY_VERSION, changes);
    }
    if (status == EXIT_YES && strcmp(o->words[0], "set") == 0) {
        adopt_warn_of_overrides(ch);
    }
    json_decref(changes);
    return status;
}

static enum exit_status
show(struct change *ch)
{
    const struct context *c = ch->context;
    char path[64] = "/hawser/document";
    json_t *page;

    if (c->options.n_words == 2) {
        if (!is_version(c->options.words[1])) {
            return usage(ch,
                         named_text("the version must be a number. To list the versions, run: "
                                    "hactl settings history"));
        }
        (void)snprintf(path, sizeof path, "/hawser/document?version=%.18s", c->options.words[1]);
    }
    const enum exit_status status = document_fetch(ch, path, &page);

    if (status == EXIT_YES && c->options.is_json) {
        render_json(page, c->out);
    } else if (status == EXIT_YES) {
        document_print(page, c->out);
    }
    json_decref(page);
    return status;
}

static void
print_revision(const struct context *c, const json_t *revision)
{
    const time_t seconds = (time_t)(picture_int(revision, "wall_ms") / 1000);
    const char *note = picture_text(revision, "note");
    char when[32] = "?";
    struct tm utc;

    if (gmtime_r(&seconds, &utc) != NULL) {
        (void)strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &utc);
    }
    (void)fprintf(c->out,
                  "version %s, %s, by %s%s%s\n",
                  picture_number(revision, "version"),
                  when,
                  picture_word(revision, "who"),
                  note[0] == 0 ? "" : ": ",
                  note);
    document_print_diff(json_object_get(revision, "diff"), "  ", c->out);
    if (picture_bool(revision, "is_diff_left_out")) {
        named_fprintf(c->advice,
                      "  (too many changes to list; run: hactl settings show %s)\n",
                      picture_number(revision, "version"));
    }
}

static enum exit_status
history(struct change *ch)
{
    const struct context *c = ch->context;
    json_t *page;
    const enum exit_status status = document_fetch(ch, "/hawser/document/history", &page);
    const json_t *list = json_object_get(page, "history");

    if (status != EXIT_YES) {
        return status;
    }
    if (c->options.is_json) {
        render_json(list, c->out);
    } else if (json_array_size(list) == 0) {
        (void)fputs("the cluster's settings have not been changed yet\n", c->out);
    }
    for (size_t i = 0; i < json_array_size(list) && !c->options.is_json; i++) {
        print_revision(c, json_array_get(list, i));
    }
    json_decref(page);
    return status;
}

static enum exit_status
revert(struct change *ch)
{
    const char *version = ch->context->options.words[1];
    json_t *answer;

    if (!is_version(version)) {
        return usage(
            ch,
            named_text(
                "the version must be a number. To list the versions, run: hactl settings history"));
    }
    json_t *body = json_pack("{s:I}", "revert", (json_int_t)strtoll(version, NULL, 10));
    const enum exit_status status = document_post(ch, DOCUMENT_ANY_VERSION, body, &answer);

    if (status == EXIT_YES) {
        document_report(ch->context, answer, true);
        settings_restart_tell(ch, answer);
    }
    json_decref(answer);
    json_decref(body);
    return status;
}

static const struct {
    const char *name;
    const char *args;
    int words_min; /* behind its name */
    int words_max;
    bool has_scope; /* --on and --role mean something to it */
    enum exit_status (*run)(struct change *ch);
} COMMANDS[] = {
    {"list", "[NAME...]", 0, HACTL_WORDS_MAX, false, settings_list},
    {"show", "[VERSION]", 0, 1, false, show},
    {"set", "NAME=VALUE...", 1, HACTL_WORDS_MAX, true, set_or_unset},
    {"unset", "NAME...", 1, HACTL_WORDS_MAX, true, set_or_unset},
    {"edit", "", 0, 0, false, settings_edit},
    {"apply", "FILE", 1, 1, false, settings_apply},
    {"import", "FILE", 1, 1, false, settings_import},
    {"adopt", "[NAME...]", 0, HACTL_WORDS_MAX, true, adopt_run},
    {"history", "", 0, 0, false, history},
    {"revert", "VERSION", 1, 1, false, revert},
};

static enum exit_status
list_commands(const struct context *c)
{
    for (size_t i = 0; i < HA_COUNT_OF(COMMANDS); i++) {
        named_fprintf(c->err,
                      "%s hactl settings %s%s%s%s\n",
                      i == 0 ? named_text("hactl: usage:") : "             ",
                      COMMANDS[i].name,
                      COMMANDS[i].args[0] == 0 ? "" : " ",
                      COMMANDS[i].args,
                      COMMANDS[i].has_scope ? " [--on NODE | --role ROLE]" : "");
    }
    return EXIT_USAGE;
}

enum exit_status
verb_settings(struct context *c)
{
    const struct options *o = &c->options;
    const char *name = o->n_words == 0 ? COMMANDS[0].name : o->words[0];
    const int n = o->n_words == 0 ? 0 : o->n_words - 1;
    struct change ch;

    for (size_t i = 0; i < HA_COUNT_OF(COMMANDS); i++) {
        if (strcmp(COMMANDS[i].name, name) == 0 && n >= COMMANDS[i].words_min &&
            n <= COMMANDS[i].words_max &&
            (COMMANDS[i].has_scope || (o->on == NULL && o->role == NULL))) {
            const enum exit_status status = change_init(&ch, c);

            return status == EXIT_YES ? COMMANDS[i].run(&ch) : status;
        }
    }
    return list_commands(c);
}
