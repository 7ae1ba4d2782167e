/*
 * hactl hba and hactl ident: the declared lines of pg_hba.conf and pg_ident.conf.
 */
#include <stdlib.h>
#include <string.h>

#include "store/document/document.h"
#include "tools/hactl/common/editor.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/settings/document_faults.h"
#include "tools/hactl/settings/document_text.h"
#include "tools/hactl/settings/hba_rule.h"
#include "tools/hactl/settings/restored.h"
#include "tools/hactl/status/render.h"
#include "tools/hactl/verbs.h"

#define LOOK_AGAIN_MS 50
#define BLANKS " \t"

/* The name of a database node that answers and has not judged that version yet, or NULL. */
static const char *
find_late(const struct answers *answers, int64_t version)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;
        const json_t *self = picture_member(page, picture_text(page, "agent.address"));

        if (strcmp(picture_text(self, "kind"), "database") == 0 &&
            picture_int(page, "agent.access_version") < version) {
            return picture_word(page, "agent.node");
        }
    }
    return NULL;
}

/* Tells what the nodes make of the lines, once they have that version. */
static enum exit_status
await_nodes(const struct change *ch, int64_t version)
{
    struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS};
    const char *late;

    do {
        late = find_late(polling_ask_all(&polling, "/hawser/status"), version);
    } while (late != NULL && polling_again(&polling));
    const bool is_done =
        render_access_problems(&polling.answers, ch->context->err) == 0 && late == NULL;

    if (late != NULL) {
        named_fprintf(ch->context->err,
                      "hactl: %s has not applied the new lines yet, so it still uses the old ones. "
                      "To see why, run: hactl status\n",
                      late);
    }
    polling_end(&polling);
    return is_done ? EXIT_YES : EXIT_NO;
}

static enum exit_status
list(const struct change *ch, const json_t *lines)
{
    const struct context *c = ch->context;

    if (c->options.is_json) {
        render_json(lines, c->out);
    } else if (json_array_size(lines) == 0) {
        (void)fputs("no lines have been added\n", c->out);
    }
    for (size_t i = 0; i < json_array_size(lines) && !c->options.is_json; i++) {
        (void)fprintf(c->out, "%3zu  %s\n", i + 1, picture_text(json_array_get(lines, i), "value"));
    }
    return await_nodes(ch, 0);
}

/* `number` counts from 1; 0 adds at the end. `line` is NULL to remove one. */
static void
append_change(json_t *changes, const char *section, long number, const char *line)
{
    json_t *change = document_change(line != NULL ? "add" : "remove", section, NULL, NULL, line);

    if (number > 0) {
        (void)json_object_set_new(change, "line", json_integer(number));
    }
    (void)json_array_append_new(changes, change);
}

/* Cuts a line and those that continue it off `text`. Returns how many lines of the file it took. */
static size_t
take_line(char **text)
{
    char *const line = *text;
    char *at = line;
    size_t len = 0;
    size_t n_taken = 1;

    for (; *at != 0 && (*at != '\n' || (at > line && at[-1] == '\\')); at++) {
        if (*at != '\n') {
            line[len++] = *at;
        } else {
            len--;
            n_taken++;
        }
    }
    *text = at + (*at == '\n');
    line[len] = 0;
    return n_taken;
}

/* The line as the document takes it. A comment stays, but may be in any encoding. */
static char *
tidy_line(char *line)
{
    size_t len = strlen(line);
    bool is_in_quotes = false;
    char *comment = line;

    while (len > 0 && strchr(BLANKS, line[len - 1]) != NULL) {
        line[--len] = 0;
    }
    for (; *comment != 0 && (is_in_quotes || *comment != '#'); comment++) {
        is_in_quotes ^= *comment == '"';
    }
    json_t *text = json_string(comment);

    for (; text == NULL && *comment != 0; comment++) {
        *comment = (char)((unsigned char)*comment > '~' ? '?' : *comment);
    }
    json_decref(text);
    return line + strspn(line, BLANKS);
}

/* PostgreSQL rejects a client that matches no line, but Hawser's default rule would admit it. A
 * file that only rejects cannot be a server's complete file, so it is meant for that rule. */
static void
close_rules(const struct context *c, json_t *changes)
{
    static const char *const ENDS[] = {"host all all all reject", "local all all reject"};

    if (!hba_rule_admits_any(changes) && hba_rule_is_reached(changes, ENDS[0])) {
        named_fputs(
            "hactl: warning: this file only rejects clients, so all other clients can still "
            "log in with a password\n",
            c->err);
        return;
    }
    for (size_t i = 0; i < HA_COUNT_OF(ENDS); i++) {
        if (!hba_rule_is_reached(changes, ENDS[i])) {
            continue;
        }
        append_change(changes, "hba", 0, ENDS[i]);
        named_fprintf(
            c->err,
            "hactl: note: PostgreSQL rejects clients that match no rule of a file, so this "
            "rule is added at the end: %s\n",
            ENDS[i]);
    }
}

/* `numbers` gets the line of the file for each rule. */
static bool
load(const struct context *c, size_t n_lines, json_t *changes, json_t *numbers)
{
    const char *path = c->options.words[1];
    struct err faults = {0};
    size_t len;
    char *const text = editor_read_any(path, &len, c->err);

    if (text == NULL) {
        return false;
    }
    if (len == 0 && n_lines > 0) { /* as from `docker exec` without -i */
        (void)err_add(
            &faults, "to remove all lines, load a file with one blank line", "the file is empty");
    }
    for (size_t i = n_lines; i > 0; i--) {
        append_change(changes, c->options.verb, (long)i, NULL);
    }
    char *rest = text;

    for (size_t number = 1, n_taken; *rest != 0; number += n_taken) {
        char *line = rest;

        n_taken = take_line(&rest);
        line = tidy_line(line);
        if (line[0] == 0 || line[0] == '#') {
            continue;
        }
        append_change(changes, c->options.verb, 0, line);
        (void)json_array_append_new(numbers, json_integer((json_int_t)number));
        if (json_is_null(json_array_get(changes, json_array_size(changes) - 1))) {
            (void)err_add(&faults, "it is not UTF-8", "line %zu", number);
        } else if (strlen(line) >= DOCUMENT_VALUE_MAX) {
            (void)err_add(&faults, "a rule has at most 2047 bytes", "line %zu", number);
        }
    }
    free(text);
    if (faults.code == HA_OK && json_array_size(numbers) > 0 &&
        strcmp(c->options.verb, "hba") == 0) {
        close_rules(c, changes);
    }
    if (faults.code != HA_OK) {
        named_fprintf(c->err, "hactl: %s: %s\n", path, faults.text);
    }
    return faults.code == HA_OK;
}

static enum exit_status
refuse_file(struct change *ch, const json_t *refusal, const json_t *numbers)
{
    json_t *faults = json_array();

    document_faults_of_rules(refusal, numbers, faults);
    const enum exit_status status =
        document_faults_refuse(ch, ch->context->options.words[1], faults);

    json_decref(faults);
    return status;
}

static bool
is_command(const struct options *o, const char *name, int n_words)
{
    return o->n_words == n_words && strcmp(o->words[0], name) == 0;
}

static bool
is_hba(const struct context *c)
{
    return strcmp(c->options.verb, "hba") == 0;
}

/* The first line that matches counts, so a line behind the closing rejections would never do. */
static void
add(const struct context *c, const json_t *lines, json_t *changes)
{
    const char *line = c->options.words[1];
    const size_t place = is_hba(c) ? hba_rule_place(lines, line) : 0;
    const size_t n_before = place != 0 ? place - 1 : json_array_size(lines);
    const size_t hidden_by = is_hba(c) ? hba_rule_hidden_by(lines, n_before, line) : 0;

    if (hidden_by != 0) {
        named_fprintf(
            c->err,
            "hactl: warning: the new rule has no effect, because earlier rules already match all "
            "of its clients. To put it before them, run: hactl hba insert %zu 'LINE'\n",
            hidden_by);
    }
    append_change(changes, c->options.verb, (long)place, line);
}

/* False, with a message, when the command line says no change. */
static bool
read_command(const struct context *c, const json_t *lines, json_t *changes, json_t *numbers)
{
    const struct options *o = &c->options;
    char *end = NULL;
    const long number = o->n_words > 1 ? strtol(o->words[1], &end, 10) : 0;
    const bool has_number = number > 0 && *end == 0;

    if (is_command(o, "load", 2)) {
        return load(c, json_array_size(lines), changes, numbers);
    }
    if (is_command(o, "add", 2)) {
        add(c, lines, changes);
    } else if (is_command(o, "insert", 3) && has_number) {
        append_change(changes, o->verb, number, o->words[2]);
    } else if (is_command(o, "remove", 2) && has_number) {
        append_change(changes, o->verb, number, NULL);
    } else {
        named_fprintf(
            c->err,
            "hactl: usage: hactl %s [add 'LINE' | insert N 'LINE' | remove N | load FILE]\n",
            o->verb);
        return false;
    }
    return true;
}

/* Numbers of lines mean something in one version only, so a change that has some is for that. */
static enum exit_status
change_lines(struct change *ch, int64_t version, const json_t *lines)
{
    json_t *body = json_pack("{s:[]}", "changes");
    json_t *changes = json_object_get(body, "changes");
    json_t *numbers = json_array();
    json_t *answer = NULL;
    enum exit_status status = EXIT_USAGE;

    if (read_command(ch->context, lines, changes, numbers)) {
        const bool appends = is_command(&ch->context->options, "add", 2) &&
                             picture_int(json_array_get(changes, 0), "line") == 0;

        status = document_ask(ch, appends ? DOCUMENT_ANY_VERSION : version, body, &answer);
    }
    if (status == EXIT_REFUSED && answer != NULL) {
        status = json_array_size(numbers) > 0 ? refuse_file(ch, answer, numbers)
                                              : document_refuse(ch, picture_text(answer, "text"));
    }
    json_decref(numbers);
    if (status == EXIT_YES) {
        document_report(ch->context, answer, true);
    }
    if (status == EXIT_YES && !ch->context->options.is_dry_run) {
        status = is_hba(ch->context) && is_command(&ch->context->options, "load", 2)
                     ? restored_confirm_rules(ch)
                     : status;
        status = status == EXIT_YES ? await_nodes(ch, picture_int(answer, "version")) : status;
    }
    json_decref(answer);
    json_decref(body);
    return status;
}

/* Both verbs: the verb's name is that of the section. */
enum exit_status
verb_hba(struct context *c)
{
    struct change ch;
    json_t *lines = NULL;
    int64_t version = 0;
    enum exit_status status = document_section(&ch, c, c->options.verb, &lines, &version);

    if (status == EXIT_YES) {
        status = c->options.n_words == 0 ? list(&ch, lines) : change_lines(&ch, version, lines);
    }
    json_decref(lines);
    return status;
}

enum exit_status
verb_ident(struct context *c)
{
    return verb_hba(c);
}
