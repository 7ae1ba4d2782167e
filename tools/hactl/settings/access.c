/*
 * hactl hba and hactl ident: the declared lines of pg_hba.conf and pg_ident.conf.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/hactl/output/json.h"
#include "tools/hactl/settings/document.h"
#include "tools/hactl/status/render.h"
#include "tools/hactl/verbs.h"

#define LOOK_AGAIN_MS 50
#define FILE_BYTES_MAX 65536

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
    struct answers answers;
    const char *late;

    for (;;) {
        client_ask_all(&ch->context->agents, "/hawser/status", &answers);
        late = find_late(&answers, version);
        if (late == NULL || client_now_ms() >= ch->until_ms) {
            break;
        }
        answers_free(&answers);
        client_sleep_ms(LOOK_AGAIN_MS);
    }
    const bool is_done = render_access_problems(&answers, ch->context->err) == 0 && late == NULL;

    if (late != NULL) {
        (void)fprintf(ch->context->err, "hactl: %s does not have the new lines yet\n", late);
    }
    answers_free(&answers);
    return is_done ? EXIT_YES : EXIT_NO;
}

static enum exit_status
list(const struct change *ch, const json_t *lines)
{
    const struct context *c = ch->context;

    if (c->options.is_json) {
        render_json(lines, c->out);
    } else if (json_array_size(lines) == 0) {
        (void)fputs("no lines are declared\n", c->out);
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

/* A line that is empty, or that continues another, becomes a comment, so that each line has the
 * number that it has in the file. */
static void
append_lines(json_t *changes, const char *section, char *text)
{
    size_t n_left_out = 0;

    while (*text != 0) {
        char *line = text;
        size_t len = 0;
        size_t n_joined = 0;

        for (; *text != 0 && (*text != '\n' || (len > 0 && line[len - 1] == '\\')); text++) {
            if (*text == '\n') {
                len--;
                n_joined++;
            } else if (*text != '\r') {
                line[len++] = *text;
            }
        }
        text += *text == '\n';
        line[len] = 0;
        if (line[strspn(line, " \t")] == 0) {
            n_left_out += n_joined + 1;
            continue;
        }
        for (; n_left_out > 0; n_left_out--) {
            append_change(changes, section, 0, "#");
        }
        append_change(changes, section, 0, line);
        n_left_out = n_joined;
    }
}

static bool
load(const struct context *c, size_t n_lines, json_t *changes)
{
    static char text[FILE_BYTES_MAX + 1];
    const char *path = c->options.words[1];
    FILE *file = fopen(path, "re");
    const size_t len = file == NULL ? 0 : fread(text, 1, sizeof text, file);
    const char *fault = file == NULL || ferror(file) != 0 ? strerror(errno) : NULL;

    if (file != NULL) {
        (void)fclose(file);
    }
    if (fault == NULL && (len == sizeof text || memchr(text, 0, len) != NULL)) {
        fault = "allowed: a text of 64 kB at most";
    }
    if (fault == NULL && len == 0 && n_lines > 0) { /* as from `docker exec` without -i */
        fault = "it is empty; to remove all lines, load a file with one blank line";
    }
    if (fault != NULL) {
        (void)fprintf(c->err, "hactl: %s: %s\n", path, fault);
        return false;
    }
    text[len] = 0;
    for (size_t i = 0; i < n_lines; i++) {
        append_change(changes, c->options.verb, 1, NULL);
    }
    append_lines(changes, c->options.verb, text);
    return true;
}

static bool
is_command(const struct options *o, const char *name, int n_words)
{
    return o->n_words == n_words && strcmp(o->words[0], name) == 0;
}

/* False, with a message, when the command line says no change. */
static bool
read_command(const struct context *c, size_t n_lines, json_t *changes)
{
    const struct options *o = &c->options;
    char *end = NULL;
    const long number = o->n_words > 1 ? strtol(o->words[1], &end, 10) : 0;
    const bool has_number = number > 0 && *end == 0;

    if (is_command(o, "load", 2)) {
        return load(c, n_lines, changes);
    }
    if (is_command(o, "add", 2)) {
        append_change(changes, o->verb, 0, o->words[1]);
    } else if (is_command(o, "insert", 3) && has_number) {
        append_change(changes, o->verb, number, o->words[2]);
    } else if (is_command(o, "remove", 2) && has_number) {
        append_change(changes, o->verb, number, NULL);
    } else {
        (void)fprintf(
            c->err,
            "hactl: usage: hactl %s [add 'LINE' | insert N 'LINE' | remove N | load FILE]\n",
            o->verb);
        return false;
    }
    return true;
}

/* Numbers of lines mean something in one version only, so the change is for that one. */
static enum exit_status
change_lines(struct change *ch, int64_t version, size_t n_lines)
{
    json_t *body = json_pack("{s:[]}", "changes");
    json_t *answer = NULL;
    enum exit_status status = read_command(ch->context, n_lines, json_object_get(body, "changes"))
                                  ? document_post(ch, version, body, &answer)
                                  : EXIT_USAGE;

    if (status == EXIT_YES) {
        document_report(ch->context, answer, true);
    }
    if (status == EXIT_YES && !ch->context->options.is_dry_run) {
        status = await_nodes(ch, picture_int(answer, "version"));
    }
    json_decref(answer);
    json_decref(body);
    return status;
}

/* The first line that matches counts. */
static void
warn_of_last_reject(const struct context *c, const json_t *lines)
{
    const size_t n = json_array_size(lines);
    const char *last = n == 0 ? "" : picture_text(json_array_get(lines, n - 1), "value");
    int end = 0;

    (void)sscanf(last, " host all all all reject%n", &end);
    if (end != 0 && is_command(&c->options, "add", 2)) {
        (void)fprintf(c->err,
                      "hactl: warning: line %zu rejects all clients before the new line counts; "
                      "to put one before it: hactl hba insert %zu 'LINE'\n",
                      n,
                      n);
    }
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
        warn_of_last_reject(c, lines);
        status = c->options.n_words == 0 ? list(&ch, lines)
                                         : change_lines(&ch, version, json_array_size(lines));
    }
    json_decref(lines);
    return status;
}

enum exit_status
verb_ident(struct context *c)
{
    return verb_hba(c);
}
