#include "agent/config/spelling.h"

#include <ctype.h>
#include <search.h>
#include <stdio.h>
#include <string.h>

#include "agent/config/variable.h"
#include "base/memory.h"
#include "base/names.h"
#include "base/number.h"
#include "base/units.h"

#define WORDS_BYTES_MAX 64
#define SECOND_MS UINT64_C(1000)
#define DAY_MS (86400 * SECOND_MS)

#define FIELD(member) .field = {.size = 0}
#define GATEWAY_FIELD(member) .gateway_field = {.size = 0}
#define THEN(function) .then = NULL
#define BY(function) .by = NULL
static const struct config_variable ROWS[] = {
#include "agent/config/variables.def"
    {.name = NULL},
};

/* A word needs a NUL, so it is copied. Each has its own place, which no later call changes. */
static const char *
word_at(const struct config_variable *v, uint8_t index)
{
    static char copies[HA_COUNT_OF(ROWS)][WORDS_BYTES_MAX];
    const char *word = v->words;
    size_t len = names_next(&word);

    REQUIRE(strlen(v->words) < WORDS_BYTES_MAX, "the words of a row are few");
    for (; index > 0; index--) {
        word += len;
        len = names_next(&word);
    }
    return memcpy(&copies[v - ROWS][word - v->words], word, len);
}

static int
compare_texts(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Each distinct text is kept once, for the life of the process. */
static const char *
lasting(const char *text)
{
    static void *all;
    char **found = tfind(text, &all, compare_texts);

    return *(found != NULL ? found
                           : (char **)MUST(tsearch(MUST(strdup(text)), &all, compare_texts)));
}

/* For a span that is stored as a plain number: the milliseconds in its unit. Otherwise 0. */
static uint64_t
plain_unit_ms(const struct config_variable *v)
{
    if (v->type != VARIABLE_NUMBER) {
        return 0;
    }
    return strstr(v->name, "_MS") != NULL ? 1 : strcmp(v->name, "HA_SLOT_TTL") == 0 ? SECOND_MS : 0;
}

/* Writes the span as a number of `unit_ms` with `suffix`, if that number is a whole one. */
static const char *
counted_in(const char *value, uint64_t unit_ms, const char *suffix)
{
    char text[UNITS_TEXT_MAX];
    uint64_t ms;
    uint64_t seconds;

    if (!units_parse(UNITS_MILLISECONDS, value, &ms)) {
        return value;
    }
    /* A span of minutes or more drops the fraction of a second that its decimals leave. */
    if (unit_ms > 1 && units_parse(UNITS_SECONDS, value, &seconds)) {
        ms = seconds * SECOND_MS;
    }
    if (ms % unit_ms != 0) {
        return value;
    }
    (void)snprintf(text, sizeof text, "%llu%s", (unsigned long long)(ms / unit_ms), suffix);
    return lasting(text);
}

static const char *
with_released_unit(const struct config_variable *v, const char *value)
{
    const enum units_kind kind = v->type == VARIABLE_BYTES ? UNITS_BYTES : UNITS_SECONDS;
    const uint64_t unit_ms = plain_unit_ms(v);
    char text[UNITS_TEXT_MAX];
    uint64_t amount;

    if (unit_ms != 0) {
        return counted_in(value, unit_ms, "");
    }
    if (strcmp(v->name, "HA_BACKUP_KEEP") == 0 && strcmp(value, "0") != 0) {
        return counted_in(value, DAY_MS, "d");
    }
    if (v->type != VARIABLE_BYTES && v->type != VARIABLE_INTERVAL) {
        return value;
    }
    if (kind == UNITS_SECONDS && !units_parse(kind, value, &amount)) {
        return counted_in(value, SECOND_MS, "s");
    }
    return units_respell(kind, value, text) ? lasting(text) : value;
}

const char *
spelling_canonical(const char *name, const char *value)
{
    const struct config_variable *v =
        value == NULL ? NULL : variable_find(ROWS, name, strlen(name));
    uint8_t index;

    if (v == NULL) {
        return value;
    }
    if (v->words != NULL && config_parse_choice(name, value, v->words, &index, NULL) == HA_OK) {
        return word_at(v, index);
    }
    if (v->type == VARIABLE_NUMBER || v->type == VARIABLE_BYTES || v->type == VARIABLE_INTERVAL) {
        while (value[0] == '0' && isdigit((unsigned char)value[1])) {
            value++;
        }
    }
    return with_released_unit(v, value);
}

/* Returns 0 for a value that is no span. */
static uint64_t
span_ms(const struct config_variable *v, const char *value)
{
    uint64_t number = 0;

    if (number_parse(value, UINT32_MAX, &number)) {
        return number * plain_unit_ms(v);
    }
    return units_parse(UNITS_MILLISECONDS, value, &number) ? number : 0;
}

void
spelling_warn(const char *name, const char *value, struct err *warnings)
{
    const struct config_variable *v = variable_find(ROWS, name, strlen(name));
    char words[UNITS_WORDS_MAX];

    if (v == NULL || v->short_below == NULL || value == NULL) {
        return;
    }
    const char *canonical = spelling_canonical(name, value);
    const uint64_t ms = span_ms(v, canonical);

    /* Where 0 is not allowed, the least value is the way to write "do not wait". */
    if (ms == 0 || ms >= span_ms(v, v->short_below) ||
        (v->least != NULL && strcmp(v->least, "1") == 0 && ms == 1)) {
        return;
    }
    units_describe_ms(ms, words);
    (void)err_add(warnings,
                  "this time is unusually short, but Hawser uses it. If you meant a longer time, "
                  "set it with a larger unit: s for seconds, m for minutes, h for hours or d for "
                  "days (a month is 30d)",
                  "%s=%s (%s)",
                  name,
                  canonical,
                  words);
}
