#include "agent/config/spelling.h"

#include <ctype.h>
#include <search.h>
#include <stdio.h>
#include <string.h>

#include "agent/config/variable.h"
#include "base/memory.h"
#include "base/names.h"
#include "base/units.h"

#define WORDS_BYTES_MAX 64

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

static const char *
with_released_unit(const struct config_variable *v, const char *value)
{
    const bool is_span = v->type == VARIABLE_INTERVAL || strcmp(v->name, "HA_BACKUP_KEEP") == 0;
    const bool is_in_ms = strstr(v->name, "_MS") != NULL;
    char text[UNITS_TEXT_MAX];
    uint64_t seconds;

    if ((is_span || v->type == VARIABLE_BYTES) &&
        units_respell(is_span ? UNITS_SECONDS : UNITS_BYTES, value, text)) {
        return lasting(text);
    }
    if (v->type == VARIABLE_NUMBER && (is_in_ms || strcmp(v->name, "HA_SLOT_TTL") == 0) &&
        units_parse(UNITS_SECONDS, value, &seconds)) {
        (void)snprintf(text, sizeof text, "%llu", seconds * (is_in_ms ? 1000ULL : 1));
        return lasting(text);
    }
    return value;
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
