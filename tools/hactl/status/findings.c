#include "tools/hactl/status/findings.h"

#include <stdlib.h>
#include <string.h>

#include "base/manual.h"
#include "base/memory.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/status/older.h"

static bool
is_same(const json_t *a, const json_t *b)
{
    return strcmp(picture_text(a, "text"), picture_text(b, "text")) == 0;
}

static void
add_once(json_t *list, json_t *finding)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (is_same(json_array_get(list, i), finding)) {
            return;
        }
    }
    (void)json_array_append(list, finding);
}

static bool
is_reported_by(const json_t *finding, const json_t *page)
{
    const char *reporter = picture_text(finding, "reporter");

    return reporter[0] != 0 && strcmp(reporter, picture_text(page, "agent.address")) == 0;
}

static const json_t *
answer_of_reporter(const struct answers *answers, const json_t *finding)
{
    for (size_t i = 0; i < answers->n; i++) {
        if (is_reported_by(finding, answers->at[i].json)) {
            return answers->at[i].json;
        }
    }
    return NULL;
}

/* Only hactl sees the answers side by side, so no agent finds that one has older settings. */
static void
add_hactls_own(json_t *list, const json_t *best)
{
    const json_t *warning;
    size_t i;

    json_array_foreach(json_object_get(best, "drift"), i, warning)
    {
        if (strcmp(picture_text(warning, "code"), "document_behind") == 0 &&
            json_object_get(best, "findings") != NULL) {
            older_add_warning(list, warning);
        }
    }
}

json_t *
findings_gather(const struct answers *answers, const json_t *best)
{
    json_t *list = json_array();
    json_t *all = json_incref(json_object_get(best, "findings"));
    json_t *finding;
    size_t k;

    all = all != NULL ? all : older_findings(best);
    json_array_foreach(all, k, finding)
    {
        const json_t *page = answer_of_reporter(answers, finding);

        if (page == NULL || page == best) {
            add_once(list, finding);
        }
    }
    json_decref(all);
    add_hactls_own(list, best);
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;

        all = json_incref(json_object_get(page, "findings"));
        all = all != NULL ? all : older_own_findings(page);
        json_array_foreach(all, k, finding)
        {
            if (is_reported_by(finding, page)) {
                add_once(list, finding);
            }
        }
        json_decref(all);
    }
    return list;
}

char *
findings_say_to_do(const json_t *finding)
{
    const char *to_do = picture_text(finding, "do");
    const char *command = picture_text(finding, "command");
    const bool is_said =
        strstr(to_do, command) != NULL || strstr(picture_text(finding, "text"), command) != NULL;
    char *text = NULL;

    REQUIRE((is_said ? asprintf(&text, "%s", to_do)
                     : asprintf(&text, "%s `%s`", to_do[0] != 0 ? to_do : "Type:", command)) >= 0,
            "there is memory");
    return text;
}

void
findings_print_one(const struct context *c,
                   const json_t *best,
                   const json_t *finding,
                   bool has_label)
{
    char *to_do = findings_say_to_do(finding);
    char *text = NULL;
    size_t len = 0;
    FILE *to = MUST(open_memstream(&text, &len));

    if (has_label && picture_text(finding, "label")[0] != 0) {
        (void)fprintf(to, "%s: ", picture_text(finding, "label"));
    }
    (void)fputs(picture_word(finding, "text"), to);
    if (picture_text(finding, "last_known")[0] != 0) {
        (void)fprintf(to, " (as of %s)", picture_text(finding, "last_known"));
    }
    if (picture_text(finding, "muted_until")[0] != 0) {
        (void)fprintf(to, " (muted until %s)", picture_text(finding, "muted_until"));
    }
    if (c->options.is_verbose && picture_text(finding, "since")[0] != 0) {
        (void)fprintf(
            to, " (%s, since %s)", picture_word(finding, "code"), picture_text(finding, "since"));
    }
    (void)fprintf(to, "\n%s%s%s", to_do[0] ? "  What to do: " : "", to_do, to_do[0] ? "\n" : "");
    if (picture_text(finding, "see")[0] != 0) {
        (void)fprintf(to, MANUAL_SEE "%s\n", picture_text(finding, "see"));
    }
    REQUIRE(fclose(to) == 0, "there is memory");
    if (c->options.is_verbose) {
        plain_print_times(text, c->out);
    } else {
        plain_print(picture_bool(finding, "is_quoting") ? NULL : best, text, c->out);
    }
    free(text);
    free(to_do);
}
