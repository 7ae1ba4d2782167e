#include "tools/hadeploy/io/records.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/names.h"

#define TOLD_MAX 50
#define TIMED_OUT 124 /* the exit status of timeout(1) */

struct record {
    struct record *next;
    const char *text;
    bool is_verdict; /* a message or a step, which may rest on an answer that is missing */
};

static struct record *records;
static struct record **records_tail = &records;
static json_t *questions;
static json_t *places; /* by variable, its file and line */
static struct part *all_parts;
static bool is_faulty;

bool
parts_read(const char *at, const char *end)
{
    size_t n = 0;

    for (const char *field = at; field < end && *field != '\0'; field += strlen(field) + 1) {
        n++;
    }
    all_parts = calloc(n / 3 + 1, sizeof *all_parts);
    REQUIRE(all_parts != NULL, "memory");
    all_parts[n / 3].text = format("%s", "");
    for (struct part *p = all_parts; p < all_parts + n / 3; p++) {
        const char *size = at + strlen(at) + 1;
        const char *mode = size + strlen(size) + 1;

        p->name = at;
        p->size = strtoul(size, NULL, 10);
        p->is_executable = (strtoul(mode, NULL, 8) & S_IXUSR) != 0;
        at = mode + strlen(mode) + 1;
    }
    at++;
    for (struct part *p = all_parts; p->name != NULL; at += p->size, p++) {
        if (at > end || p->size > (size_t)(end - at)) {
            return false;
        }
        p->text = calloc(p->size + 2, 1);
        REQUIRE(p->text != NULL, "memory");
        memcpy(p->text, at, p->size);
    }
    return n % 3 == 0 && at == end;
}

const struct part *
parts(void)
{
    return all_parts;
}

const struct part *
part(const char *name)
{
    const struct part *p = all_parts;

    while (p->name != NULL && !same(p->name, name)) {
        p++;
    }
    return p;
}

void
tell(const char *text)
{
    const char *word = format("%.*s", (int)strcspn(text, " "), text);
    struct record *r = malloc(sizeof *r);

    REQUIRE(r != NULL, "memory");
    *r = (struct record){.text = text, .is_verdict = !names_contain("set value place doing", word)};
    *records_tail = r;
    records_tail = &r->next;
    is_faulty |= names_contain("fault die", word);
}

void
refuse_unless_forced(const char *danger, const char *remedy)
{
    if (request.force) {
        TELL("warn %s", danger);
    } else {
        TELL("fault %s. %s. To accept this risk and continue, run: %s",
             danger,
             remedy,
             command_again("--force"));
    }
}

bool
may_tell(bool is_fault)
{
    static unsigned counts[2] = {0};

    if (++counts[is_fault] == TOLD_MAX + 1) {
        TELL("note only the first %d %s are shown", TOLD_MAX, is_fault ? "errors" : "notes");
    }
    return counts[is_fault] <= TOLD_MAX;
}

const char *
env_place(const char *name)
{
    return text_of(places, name);
}

void
env_export(const char *name, const char *value)
{
    env_set(name, value);
    TELL("set %s=%s", name, value);
}

void
env_export_from(const char *name, const char *value, const char *path, unsigned line)
{
    env_export(name, value);
    places = places != NULL ? places : json_object();
    put_text(places, name, format("%s line %u", path, line));
    TELL("place %s=%s", name, env_place(name));
}

json_t *
words_add(json_t *words, const char *const *more)
{
    for (; *more != NULL; more++) {
        (void)json_array_append_new(words, json_string_nocheck(*more));
    }
    return words;
}

struct outcome
ask(const char *key, const json_t *words)
{
    const struct part *status = part(format("answers/%s.status", key));

    if (status->name == NULL) {
        questions = questions != NULL ? questions : json_object();
        (void)json_object_set_new(questions, key, json_deep_copy(words));
        return (struct outcome){UNANSWERED, "", ""};
    }
    return (struct outcome){(int)strtol(status->text, NULL, 10),
                            part(format("answers/%s", key))->text,
                            part(format("answers/%s.complaint", key))->text};
}

const char *
error_of(const struct outcome *answer)
{
    const char *all = "";

    EACH_IN(line, lines_of(answer->complaint)) {
        if (strstr(all, line) == NULL) {
            all = format("%s%s%s", all, *all != '\0' ? "; " : "", line);
        }
    }
    if (*all != '\0') {
        return format("\"%s\"", all);
    }
    return answer->status == TIMED_OUT ? "Docker did not respond in time"
           : answer->status == 0       ? "Docker's output is incomplete"
                                       : format("exit status %d", answer->status);
}

void
step(const json_t *words)
{
    for (size_t i = 0; i < json_array_size(words); i++) {
        TELL("word %s", text_at(words, i));
    }
    tell("step ");
}

void
records_forget(void)
{
    records = NULL;
    records_tail = &records;
}

void
records_end(void)
{
    const json_t *words;
    const char *key;

    for (const struct record *r = records; r != NULL; r = r->next) {
        if (questions == NULL || !r->is_verdict) {
            (void)printf("%s%c", r->text, '\0');
        }
    }
    json_object_foreach(questions, key, words)
    {
        for (size_t i = 0; i < json_array_size(words); i++) {
            (void)printf("word %s%c", text_at(words, i), '\0');
        }
        (void)printf("ask %s%c", key, '\0');
    }
    exit(fflush(stdout) == 0 ? 0 : 1);
}

void
await_answers(void)
{
    if (questions != NULL) {
        records_end();
    }
}

void
end_if_faulty(void)
{
    if (is_faulty) {
        DIE("nothing was changed. Fix the errors above, then run this command again");
    }
}

const char *
command_line(const char *command)
{
    return format("%s %s%s", request.program, command, request.options);
}

const char *
command_again(const char *option)
{
    const char *command = request.command == CMD_INIT ? command_line("deploy") : request.typed;

    return format("%s%s %s", env_get("TYPED_VARIABLES"), command, option);
}
