#include "agent/events/notify/message.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/require.h"
#include "base/text.h"

#define TAIL_BYTES 320 /* for the count of what is left out, and for the verdict */

static const struct {
    const char *key;
    const char *lead; /* NULL = the severity */
} LISTS[] = {{"began", NULL}, {"lasting", "NOT RESOLVED YET"}, {"ended", "RESOLVED"}};

static const char *
text_or(const json_t *object, const char *key, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text != NULL ? text : otherwise;
}

static const char *
text_of(const json_t *object, const char *key)
{
    return text_or(object, key, "");
}

static bool
is_shown(const json_t *finding)
{
    return json_object_get(finding, "cause") == NULL;
}

/* The lists are in the order of the status, so the first finding is the gravest of its list. */
static const json_t *
first_of(const json_t *news, const char *key)
{
    const json_t *list = json_object_get(news, key);
    size_t i = 0;

    while (i < json_array_size(list) && !is_shown(json_array_get(list, i))) {
        i++;
    }
    return json_array_get(list, i);
}

bool
message_is_alarm(const json_t *news)
{
    return first_of(news, "began") != NULL || first_of(news, "lasting") != NULL;
}

bool
message_is_critical(const json_t *news)
{
    return first_of(news, "lasting") != NULL ||
           strcmp(text_of(first_of(news, "began"), "severity"), "critical") == 0;
}

void
message_title(const json_t *news, char out[MESSAGE_TITLE_MAX])
{
    const json_t *first = NULL;
    size_t n = 0;

    for (size_t i = 0; i < HA_COUNT_OF(LISTS); i++) {
        const json_t *list = json_object_get(news, LISTS[i].key);

        first = first != NULL ? first : first_of(news, LISTS[i].key);
        for (size_t k = 0; k < json_array_size(list); k++) {
            n += is_shown(json_array_get(list, k));
        }
    }
    const char *subject = text_of(first, "subject");
    const int len = snprintf(out,
                             MESSAGE_TITLE_MAX,
                             "%.30s: %s%.30s%s%.40s%s",
                             text_of(news, "cluster"),
                             first == NULL            ? "a test notification"
                             : message_is_alarm(news) ? ""
                                                      : "resolved: ",
                             text_of(first, "code"),
                             subject[0] != 0 ? " (" : "",
                             subject,
                             subject[0] != 0 ? ")" : "");

    if (n > 1) {
        (void)snprintf(out + len, MESSAGE_TITLE_MAX - (size_t)len, ", and %zu more", n - 1);
    }
    for (char *at = out; *at != 0; at++) {
        if (!isalnum((unsigned char)*at) && strchr(":(),.-", *at) == NULL) {
            *at = ' ';
        }
    }
}

/* No name can end a block of code, or begin a line of its own. */
static void
put_plain(FILE *to, const char *text)
{
    for (; *text != 0; text++) {
        if (*text != '`') {
            (void)fputc((unsigned char)*text < ' ' || *text == 0x7f ? ' ' : *text, to);
        }
    }
}

static void
put_line(FILE *to, const char *lead, const char *text)
{
    if (text[0] != 0) {
        (void)fputs(lead, to);
        put_plain(to, text);
        (void)fputc('\n', to);
    }
}

static void
put_finding(FILE *to, const json_t *finding, const char *lead, bool has_ended)
{
    const char *command = text_or(finding, "shown_command", text_of(finding, "command"));
    const char *to_do = text_of(finding, "do");
    const bool introduces_command = to_do[0] != 0 && to_do[strlen(to_do) - 1] == ':';

    for (const char *at = lead != NULL ? lead : text_of(finding, "severity"); *at != 0; at++) {
        (void)fputc(toupper((unsigned char)*at), to);
    }
    put_line(to, ": ", text_of(finding, "text"));
    if (!has_ended) {
        put_line(to, "", text_of(finding, "risk"));
        put_line(to, "What to do: ", to_do);
        if (introduces_command ||
            (strstr(to_do, command) == NULL && strstr(text_of(finding, "text"), command) == NULL)) {
            put_line(to, introduces_command ? "" : "Run: ", command);
        }
        (void)fprintf(to, "Since %.16s UTC; ", text_of(finding, "since"));
        put_plain(to, text_of(finding, "code"));
        put_line(to, "; see ", text_of(finding, "see"));
    }
    (void)fputc('\n', to);
}

char *
message_text(const json_t *news, size_t limit)
{
    char *text = NULL;
    size_t len = 0;
    size_t kept = 0;
    size_t n_left = 0;
    FILE *to = MUST(open_memstream(&text, &len));

    REQUIRE(limit > 2 * TAIL_BYTES, "a message has room for a finding");
    if (json_is_true(json_object_get(news, "is_test"))) {
        put_line(to, "This is a test notification from ", text_of(news, "node"));
    }
    for (size_t i = 0; i < HA_COUNT_OF(LISTS); i++) {
        const json_t *list = json_object_get(news, LISTS[i].key);

        for (size_t k = 0; k < json_array_size(list); k++) {
            if (!is_shown(json_array_get(list, k))) {
                continue;
            }
            put_finding(to, json_array_get(list, k), LISTS[i].lead, i + 1 == HA_COUNT_OF(LISTS));
            REQUIRE(fflush(to) == 0, "there is memory");
            n_left += kept != 0 && len > limit - TAIL_BYTES;
            kept = kept == 0 || len <= limit - TAIL_BYTES ? len : kept;
        }
    }
    REQUIRE(fclose(to) == 0, "there is memory");
    kept = kept == 0 ? len : kept;
    const bool is_cut = kept > limit - TAIL_BYTES;

    kept = is_cut ? limit - TAIL_BYTES : kept;
    while (((unsigned char)text[kept] & 0xc0) == 0x80) {
        kept--;
    }
    char *whole = NULL;
    char now[200];

    to = MUST(open_memstream(&whole, &len));
    (void)fprintf(to, "%.*s%s", (int)kept, text, is_cut ? "...\n" : "");
    if (n_left > 0) {
        (void)fprintf(to, "And %zu more.\n", n_left);
    }
    (void)snprintf(now, sizeof now, "%s", text_of(news, "now"));
    text_make_printable(now);
    put_line(to, "Current status: ", now);
    if (message_is_alarm(news)) {
        (void)fputs("For the full status, run: ", to);
        put_plain(to, text_or(news, "command_name", "hactl"));
        (void)fputs(" status\n", to);
    }
    REQUIRE(fclose(to) == 0, "there is memory");
    free(text);
    return whole;
}
