/*
 * tag.h - the tags of a member in the document.
 *
 * Their scope is the member's address. One that an operator has set hides the one of the same name
 * that comes from a label of the member's node (base/label.h).
 *
 * Memory: tags point into the document.
 */
#ifndef HA_STORE_TAG_H
#define HA_STORE_TAG_H

#include "store/document/document.h"

struct tag {
    const char *name; /* without LABEL_PREFIX */
    const char *value;
    bool is_label;
};

/* The tag that an entry of the section stands for. */
struct tag tag_of(const struct document_entry *entry);

/* Walks over the tags that hold for a member, from `*at` = 0. False at the end. */
bool tag_next(const struct document *doc, const char *address, size_t *at, struct tag *out);

/* True for nofailover, nosync, noloadbalance and clonefrom. */
bool tag_is_switch(const char *name);

/* The value as it is stored: the word of a switch in lower case, anything else as it is. */
const char *tag_canonical(const struct document_entry *entry);

/* Reads the value of a switch in any letter case, for 0.2.0 stored it as it was typed. False, and
 * nothing is written, for another word. */
bool tag_parse_switch(const char *value, bool *is_on);

/* The same, where another word means off. */
bool tag_is_on(const char *value);

#endif
