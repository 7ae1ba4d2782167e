#include "store/document/tag.h"

#include <string.h>

#include "base/label.h"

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

bool
tag_is_on(const char *value)
{
    return strcmp(value, "true") == 0 || strcmp(value, "on") == 0;
}
