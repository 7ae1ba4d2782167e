/*
 * document_history.h - the document with its latest changes: who made each, when, and what it did.
 *
 * A change is kept as the entries that it removed and added, so an earlier version is computed from
 * the current one. Every member computes the same history from the same log.
 *
 * Memory: plain data of some 1.7 MB; zeroed, it is the empty document without a history. What is
 *         read from a store points into it.
 */
#ifndef HA_STORE_DOCUMENT_HISTORY_H
#define HA_STORE_DOCUMENT_HISTORY_H

#include "base/codec.h"
#include "store/document/document.h"
#include "store/document/document_change.h"

#define DOCUMENT_REVISIONS_MAX 100
#define DOCUMENT_HISTORY_BYTES_MAX 1310720 /* the change of a whole document into another fits */
#define DOCUMENT_SMALL_HISTORY_BYTES_MAX 131072 /* the same below LEVEL_LARGE */
#define DOCUMENT_STORE_BYTES_MAX (16 + DOCUMENT_BYTES_MAX + DOCUMENT_HISTORY_BYTES_MAX)

struct document_store {
    struct document current;
    size_t history_len;
    uint8_t history[DOCUMENT_HISTORY_BYTES_MAX]; /* oldest first */
};

/* An entry that a change removed or added. A new value is one of each. */
struct document_edit {
    bool is_added;
    uint16_t n_kept; /* entries between the edit before and this one */
    struct document_entry entry;
};

/* The change that made a version. */
struct document_revision {
    uint64_t wall_ms;
    char who[COMMAND_WHO_MAX];
    char note[HA_WHY_MAX];
    struct codec_reader edits; /* for document_revision_next() */
};

/* Walks over the differences of two documents. */
struct document_diff {
    struct document_diff_side {
        struct codec_reader rest;
        size_t n_taken;
        size_t n_entries;
        uint64_t hashes[DOCUMENT_ENTRIES_MAX]; /* by which a line is looked for */
    } before, after;
};

void document_diff_open(struct document_diff *diff,
                        const struct document *before,
                        const struct document *after);
bool document_diff_next(struct document_diff *diff, struct document_edit *out);

/* Takes the document of a COMMAND_DOCUMENT that was applied. The oldest changes make room. */
void document_store_advance(struct document_store *store,
                            const struct document_change *change,
                            uint8_t level);

/* Touches only what is in use. */
void document_store_copy(struct document_store *to, const struct document_store *from);

/* The oldest version that document_store_at() has. */
uint64_t document_store_oldest(const struct document_store *store);

/* The change that made that version. False when it is not, or no longer, remembered. */
bool document_store_revision(const struct document_store *store,
                             uint64_t version,
                             struct document_revision *out);
bool document_revision_next(struct document_revision *revision, struct document_edit *out);

/* The document as it was at that version. False, with *out spoilt, if it is not remembered. */
bool document_store_at(const struct document_store *store, uint64_t version, struct document *out);

/* Writes at most DOCUMENT_STORE_BYTES_MAX. */
void document_store_put(struct codec_writer *w, const struct document_store *store);

/*
 * Reads all of `r`, and returns the document's version; 0 for bytes that are not a valid store of a
 * version above 0, and *out is as it was then. `out` may be NULL, to check only.
 */
uint64_t document_store_get(struct codec_reader r, struct document_store *out);

#endif
