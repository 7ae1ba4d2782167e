#include "store/document/tag.h"

#include <string.h>

#include "base/label.h"
#include "base/require.h"

static const struct switch_word {
    const char *text;
    bool is_on;
} WORDS[] = {{"true", true}, {"false", false}, {"on", true}, {"off", false}};

struct tag
tag_of(const struct document_entry *entry)
{
    const bool is_label = strncmp(entry->name, LABEL_PREFIX, strlen(LABEL_PREFIX)) == 0;

    return (struct tag){.name = entry->name + (is_label ? strlen(LABEL_PREFIX) : 0),
                        .value = entry->value,
                        .is_label = is_label};
}

bool
tag_next(const struct document *doc, const char *address, size_t *at, struct tag *out)
{
    const struct document_place place = {.address = address};
    struct document_entry entry;

    while (document_next(doc, at, &entry)) {
        if (entry.section != DOCUMENT_TAG || strcmp(entry.scope, address) != 0) {
            continue;
        }
        *out = tag_of(&entry);
        if (!out->is_label || document_value(doc, DOCUMENT_TAG, place, out->name) == NULL) {
            return true;
        }
    }
    return false;
}

bool
tag_is_switch(const char *name)
{
    return strcmp(name, "nofailover") == 0 || strcmp(name, "nosync") == 0 ||
           strcmp(name, "noloadbalance") == 0 || strcmp(name, "clonefrom") == 0;
}

static const struct switch_word *
find_word(const char *value)
{
    for (size_t i = 0; i < HA_COUNT_OF(WORDS); i++) {
        const char *word = WORDS[i].text;
        size_t n = 0;

        while (word[n] != 0 && (value[n] == word[n] || value[n] == word[n] - 'a' + 'A')) {
            n++;
        }
        if (word[n] == 0 && value[n] == 0) {
            return &WORDS[i];
        }
    }
    return NULL;
}

const char *
tag_canonical(const struct document_entry *entry)
{
    const struct switch_word *word = find_word(entry->value);

    return word != NULL && tag_is_switch(tag_of(entry).name) ? word->text : entry->value;
}

bool
tag_parse_switch(const char *value, bool *is_on)
{
    const struct switch_word *word = find_word(value);

    if (word != NULL) {
        *is_on = word->is_on;
    }
    return word != NULL;
}

bool
tag_is_on(const char *value)
{
    bool is_on = false;

    return tag_parse_switch(value, &is_on) && is_on;
}
