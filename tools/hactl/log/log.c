/*
 * hactl log and hactl events: what all agents have to report, in one order.
 */
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "tools/hactl/common/change.h"
#include "tools/hactl/log/records.h"
#include "tools/hactl/log/story.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/verbs.h"

#define FOLLOW_MS 500
#define CURSOR_MAX 48
#define TAIL_DIGITS_MAX 9

/* How far the log of each agent has been printed. */
struct reader {
    char cursors[HACTL_AGENTS_MAX][CURSOR_MAX];
    bool is_missing[HACTL_AGENTS_MAX];
};

/* Takes --node and --tail. `tail` becomes SIZE_MAX where all is wanted. */
static enum exit_status
prepare(struct context *c, size_t *tail)
{
    const char *wanted = c->options.tail;
    struct change ch = {.context = c, .until_ms = client_now_ms() + CLIENT_ASK_MS};
    char address[64];
    uint64_t n_lines = SIZE_MAX;

    if (wanted != NULL &&
        (strlen(wanted) > TAIL_DIGITS_MAX || !number_parse(wanted, SIZE_MAX, &n_lines))) {
        named_fprintf(c->err, "hactl: --tail %s: expected a number of lines\n", wanted);
        return EXIT_USAGE;
    }
    *tail = (size_t)n_lines;
    if (c->options.node != NULL && !change_speak_to(&ch, c->options.node, address)) {
        return change_report(&ch, EXIT_REFUSED, "");
    }
    return EXIT_YES;
}

static size_t
first_shown(const json_t *records, size_t tail)
{
    return json_array_size(records) > tail ? json_array_size(records) - tail : 0;
}

static enum exit_status
announce(struct context *c)
{
    struct change ch;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    json_t *body = json_pack("{s:s}", "weakened", c->options.weakened);

    status = change_post(&ch, "/hawser/events", body);
    json_decref(body);
    return change_report(&ch, status, "the event is recorded");
}

enum exit_status
verb_events(struct context *c)
{
    struct answers answers;
    size_t tail;
    enum exit_status status = prepare(c, &tail);

    if (status != EXIT_YES || c->options.weakened != NULL) {
        return status != EXIT_YES ? status : announce(c);
    }
    client_ask_all(&c->agents, "/hawser/events", &answers);
    json_t *story = story_of_events(&answers);

    while (first_shown(story, tail) > 0) {
        (void)json_array_remove(story, 0);
    }
    if (c->options.is_json) {
        render_json(story, c->out);
    }
    for (size_t i = 0; !c->options.is_json && i < json_array_size(story); i++) {
        story_print_event(json_array_get(story, i), c->options.is_verbose, c->out);
    }
    json_decref(story);
    (void)fflush(c->out);
    status = records_judge(c, &answers);
    answers_free(&answers);
    return status;
}

static void
print_lines(const struct context *c, const struct answers *answers, size_t tail)
{
    json_t *lines = records_merge(answers, "ts");

    for (size_t i = first_shown(lines, tail); i < json_array_size(lines); i++) {
        if (c->options.is_json) {
            (void)json_dumpf(json_array_get(lines, i), c->out, JSON_COMPACT);
            (void)fputc('\n', c->out);
        } else {
            story_print_log_line(json_array_get(lines, i), c->out);
        }
    }
    json_decref(lines);
    (void)fflush(c->out);
}

/* Prints what is new. An agent that does not answer is named once, and again after it was back. */
static enum exit_status
read_on(const struct context *c, struct reader *r, size_t tail)
{
    char path[32 + sizeof r->cursors];
    struct answers answers;
    struct answers news = {0};
    int len = snprintf(
        path, sizeof path, "/hawser/log%s?after=0", c->options.with_postgres ? "/all" : "");

    for (size_t i = 0; i < c->agents.n; i++) {
        len += snprintf(path + len, sizeof path - (size_t)len, ",%s", r->cursors[i]);
    }
    client_ask_all(&c->agents, path, &answers);
    print_lines(c, &answers, tail);
    for (size_t i = 0; i < answers.n; i++) {
        const char *cursor = picture_text(answers.at[i].json, "cursor");

        if (cursor[0] != 0 || !r->is_missing[i]) {
            news.at[news.n++] = answers.at[i];
        }
        r->is_missing[i] = cursor[0] == 0;
        if (cursor[0] != 0) {
            const size_t n = strspn(cursor, "0123456789abcdef-");

            (void)snprintf(r->cursors[i], CURSOR_MAX, "%.*s", (int)n, cursor);
        }
    }
    const enum exit_status status = records_judge(c, &news);

    answers_free(&answers);
    return status;
}

enum exit_status
verb_log(struct context *c)
{
    struct reader reader = {0};
    struct change ch;
    size_t tail;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES || (status = prepare(c, &tail)) != EXIT_YES) {
        return status;
    }
    status = read_on(c, &reader, tail);
    while (c->options.is_following && status != EXIT_REFUSED && !ferror(c->out)) {
        client_sleep_ms(FOLLOW_MS);
        (void)read_on(c, &reader, SIZE_MAX);
    }
    return status;
}
