#include "store/document/document_move.h"

#include <stdio.h>
#include <string.h>

#include "store/document/tag.h"

#define ADDRESS_CHARACTERS "0123456789abcdef.:"

/* Tags for all are Hawser's own records, such as schedules. */
static bool
names_members(const struct document_entry *e)
{
    if (e->section == DOCUMENT_TAG) {
        return strcmp(e->scope, DOCUMENT_SCOPE_ALL) == 0 || strcmp(tag_of(e).name, "upstream") == 0;
    }
    return e->section == DOCUMENT_AGENT && strcmp(e->name, "HA_CLONE_FROM") == 0;
}

/* Replaces whole addresses, each once. False if `out` is too small. */
static bool
translate(const struct move *move, const char *text, char *out, size_t size)
{
    size_t used = 0;

    out[0] = 0;
    while (*text != 0 && used < size) {
        const size_t run = strspn(text, ADDRESS_CHARACTERS);
        const int len = run > 0 ? (int)run : 1;
        char word[HA_ADDRESS_MAX + 1];

        (void)snprintf(word, sizeof word, "%.*s", len, text);
        const char *to = move_target(move, word);

        used += (size_t)snprintf(out + used,
                                 size - used,
                                 "%.*s",
                                 to != NULL ? HA_ADDRESS_MAX : len,
                                 to != NULL ? to : text);
        text += len;
    }
    return used < size;
}

int
document_move(const struct document *from,
              const struct move *move,
              struct document_draft *draft,
              struct err *err)
{
    char name[DOCUMENT_NAME_MAX];
    char value[DOCUMENT_VALUE_MAX];
    struct document_entry e;
    int rc = HA_OK;

    for (size_t at = 0; rc == HA_OK && document_next(from, &at, &e);) {
        const char *scope = move_target(move, e.scope);

        if (move_takes_over(move, e.scope)) {
            continue; /* of a former member; the history of the document keeps it */
        }
        if (names_members(&e)) {
            if (!translate(move, e.name, name, sizeof name) ||
                !translate(move, e.value, value, sizeof value)) {
                return err_set(err, HA_ETOOBIG, "%s would be too long", e.name);
            }
            e.name = name;
            e.value = value;
        }
        e.scope = scope != NULL ? scope : e.scope;
        rc = document_draft_put(draft, &e, 0, err);
    }
    return rc;
}
