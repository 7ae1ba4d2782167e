/*
 * document.h - what the operator has declared about PostgreSQL, access, roles, tags and the agent.
 *
 * The document is one list of entries with a version. Raft replicates it next to struct state,
 * which has only its version: the core never copies or reads it. See docs/guide/settings.md.
 *
 * In most sections an entry is identified by its name and scope, and entries are sorted by them.
 * The sections hba and ident are lists of lines: their names are empty, and their order is the
 * operator's. Every text is UTF-8 without control characters. Values are stored without quoting.
 *
 * Memory: plain data of 480 kB, so keep it off the stack, and copy it with document_copy(), which
 *         touches only what is in use. A zeroed struct is the empty document. Entries point into
 *         the document and are valid until it changes.
 */
#ifndef HA_STORE_DOCUMENT_H
#define HA_STORE_DOCUMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

#define DOCUMENT_BYTES_MAX 491520 /* an entry takes its three texts and four bytes */
#define DOCUMENT_ENTRIES_MAX 4096
#define DOCUMENT_SMALL_BYTES_MAX 49152 /* the same below LEVEL_LARGE */
#define DOCUMENT_SMALL_ENTRIES_MAX 512
#define DOCUMENT_NAME_MAX 128   /* with its NUL */
#define DOCUMENT_VALUE_MAX 2048 /* with its NUL */

/* A scope is one of these words, or the address of a member. */
#define DOCUMENT_SCOPE_ALL "all"
#define DOCUMENT_SCOPE_PRIMARY "primary"
#define DOCUMENT_SCOPE_STANDBY "standby"

enum document_section {
    DOCUMENT_POSTGRES = 0, /* names are in lower case */
    DOCUMENT_HBA,
    DOCUMENT_IDENT,
    DOCUMENT_ROLE,
    DOCUMENT_DATABASE,
    DOCUMENT_TAG,
    DOCUMENT_AGENT,
    DOCUMENT_SECTION_COUNT,
};

struct document_entry {
    uint8_t section; /* enum document_section */
    const char *scope;
    const char *name;
    const char *value;
};

struct document {
    uint64_t version; /* grows by one with every change; 0 = nothing was ever declared */
    size_t len;
    /* For each entry its section in one byte, then scope, name and value, each with a NUL. */
    char bytes[DOCUMENT_BYTES_MAX];
};

/* A member, as far as scopes are concerned. */
struct document_place {
    const char *address;
    bool is_primary;
};

/* ---- reading ---- */

/* "postgres", "hba", ... */
const char *document_section_name(uint8_t section);

/* The section of that name, or DOCUMENT_SECTION_COUNT. */
uint8_t document_section_of(const char *name);

/* True for hba and ident. */
bool document_section_is_ordered(uint8_t section);

/*
 * Walks over all entries: `for (size_t at = 0; document_next(doc, &at, &entry);)`. False at the
 * end.
 */
bool document_next(const struct document *doc, size_t *at, struct document_entry *out);

/*
 * The same over the entries of one section that hold at `place`. Of several entries with one name
 * only the most specific holds: a member's before a role's, and that before the one for all. Lines
 * come in their order.
 */
bool document_next_at(const struct document *doc,
                      uint8_t section,
                      struct document_place place,
                      size_t *at,
                      struct document_entry *out);

/* The value of that name that holds at `place`, or NULL. */
const char *document_value(const struct document *doc,
                           uint8_t section,
                           struct document_place place,
                           const char *name);

/* True when the document has this very entry, with its value; not for lines. */
bool document_has(const struct document *doc, const struct document_entry *entry);

/* True when the entries of that section are not the same in both. */
bool document_section_differs(const struct document *a, const struct document *b, uint8_t section);

/* ---- changing a candidate; the version stays, and after an error everything does ---- */

void document_copy(struct document *to, const struct document *from);

/*
 * Adds the entry or replaces its value; not for lines. HA_EINVAL or HA_ETOOBIG with a text that
 * never shows the value. The entry must not point into `doc`.
 */
int document_set(struct document *doc,
                 const struct document_entry *entry,
                 struct err *err) HA_MUST_CHECK;

/* Removes the entry with that section, scope and name. False when there is none. */
bool document_unset(struct document *doc, const struct document_entry *entry);

/* For many changes: it knows where each entry begins, while nothing else changes the document. */
struct document_draft {
    struct document *doc;
    size_t n_entries;
    uint32_t begins[DOCUMENT_ENTRIES_MAX + 1]; /* the last one is the document's end */
};

void document_draft_open(struct document_draft *draft, struct document *doc);

/* As document_set(), or adds a line as the `number`th of its section, from 1; 0 = the last. */
int document_draft_put(struct document_draft *draft,
                       const struct document_entry *entry,
                       size_t number,
                       struct err *err) HA_MUST_CHECK;

/* As document_unset(), or removes the `number`th line of the entry's section. */
bool document_draft_remove(struct document_draft *draft,
                           const struct document_entry *entry,
                           size_t number);

/* HA_ETOOBIG for valid bytes of a document that not every member at that level could read. */
int
document_check_size(const char *bytes, size_t len, uint8_t level, struct err *err) HA_MUST_CHECK;

/* ---- bytes from elsewhere ---- */

/* Reads one entry from any bytes. Returns its length, or 0 when there is no whole one. */
size_t document_entry_read(const char *bytes, size_t len, struct document_entry *out);

/* The order of a document, as strcmp() says it. All lines of one section are equal in it. */
int document_entry_compare(const struct document_entry *a, const struct document_entry *b);

/* HA_OK when a document may have this entry, else HA_EINVAL. `err` may be NULL. */
int document_entry_check(const struct document_entry *entry, struct err *err);

/* True for bytes that the functions above can have made: equal entries are equal bytes. */
bool document_bytes_are_valid(const char *bytes, size_t len);

/* True for UTF-8 without control characters. */
bool document_text_is_printable(const char *text);

#endif
