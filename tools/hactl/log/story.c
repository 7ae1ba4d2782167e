#include "tools/hactl/log/story.h"

#include <stdlib.h>
#include <string.h>

#include "base/manual.h"
#include "base/require.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/plain.h"

#define SAME_WITHIN_MS 15000 /* agents notice the same thing at different moments */
#define EVENTS_MAX 1000      /* of one agent; it keeps fewer */

struct entry {
    json_t *json;
    const char *kind;
    const char *subject;
    int64_t reign;
    uint64_t wall_ms;
    size_t place;    /* in the answers, so that events of one moment keep their order */
    uint32_t agents; /* bit i: answer i has it */
    json_t *seen_by; /* NULL: it repeats an earlier entry */
};

static int
compare(const void *left, const void *right)
{
    const struct entry *a = left;
    const struct entry *b = right;

    if (a->wall_ms != b->wall_ms) {
        return a->wall_ms < b->wall_ms ? -1 : 1;
    }
    return a->place < b->place ? -1 : a->place > b->place;
}

static bool
is_once_a_reign(const char *kind)
{
    return strcmp(kind, "failover") == 0 || strcmp(kind, "switchover_end") == 0 ||
           strcmp(kind, "first_primary") == 0;
}

static bool
repeats(const struct entry *later, const struct entry *earlier)
{
    if (earlier->seen_by == NULL || strcmp(later->kind, earlier->kind) != 0) {
        return false;
    }
    if (is_once_a_reign(later->kind)) {
        return later->reign == earlier->reign;
    }
    return (later->agents & earlier->agents) == 0 &&
           later->wall_ms - earlier->wall_ms <= SAME_WITHIN_MS &&
           strcmp(later->subject, earlier->subject) == 0;
}

static size_t
collect(const struct answers *answers, struct entry *entries)
{
    size_t n = 0;

    for (size_t i = 0; i < answers->n; i++) {
        const json_t *records = json_object_get(answers->at[i].json, "records");

        for (size_t k = 0; k < json_array_size(records) && k < EVENTS_MAX; k++, n++) {
            json_t *json = json_array_get(records, k);

            entries[n] = (struct entry){.json = json,
                                        .kind = picture_text(json, "event"),
                                        .subject = picture_text(json, "subject"),
                                        .reign = picture_int(json, "reign"),
                                        .wall_ms = (uint64_t)picture_int(json, "wall_ms"),
                                        .place = n,
                                        .agents = 1U << i};
        }
    }
    return n;
}

json_t *
story_of_events(const struct answers *answers)
{
    struct entry *entries = calloc(answers->n * EVENTS_MAX + 1, sizeof *entries);
    json_t *story = json_array();

    REQUIRE(entries != NULL, "there is memory");
    const size_t n = collect(answers, entries);

    qsort(entries, n, sizeof *entries, compare);
    for (size_t i = 0; i < n; i++) {
        struct entry *e = &entries[i];
        size_t k = i;

        while (k > 0 && !repeats(e, &entries[k - 1])) {
            k--;
        }
        struct entry *first = k > 0 ? &entries[k - 1] : e;

        if (first == e && json_is_object(e->json)) {
            e->seen_by = json_array();
            (void)json_object_set_new(e->json, "seen_by", e->seen_by);
            (void)json_array_append(story, e->json);
        }
        first->agents |= e->agents;
        (void)json_array_append_new(first->seen_by, json_string(picture_word(e->json, "node")));
    }
    free(entries);
    return story;
}

void
story_print_event(const json_t *event, bool is_verbose, FILE *to)
{
    char when[PLAIN_TIME_MAX];

    (void)fprintf(to, "%s  ", plain_time(picture_word(event, "time"), when));
    if (is_verbose) {
        (void)fprintf(to, "reign %-3s ", picture_number(event, "reign"));
    }
    (void)fprintf(to, "%-19s %s", picture_word(event, "event"), picture_word(event, "text"));
    if (is_verbose && picture_int(event, "rule") != 0) {
        (void)fprintf(to, " (rule %s)", picture_number(event, "rule"));
    }
    (void)fputc('\n', to);
}

void
story_print_log_line(const json_t *line, FILE *to)
{
    (void)fprintf(to,
                  "%s %s %-5s ev=%s",
                  picture_word(line, "ts"),
                  picture_word(line, "node"),
                  picture_word(line, "level"),
                  picture_word(line, "event"));
    if (picture_int(line, "rule") != 0) {
        (void)fprintf(to, " rule=%s", picture_number(line, "rule"));
    }
    (void)fprintf(to, " %s\n", picture_text(line, "msg"));
}
