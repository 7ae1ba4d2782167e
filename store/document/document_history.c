/*
 * A revision is a u32 length, the time, who, the note, and then its edits: whether the entry was
 * added, the u16 number of entries kept before it, and the entry as a document has it.
 */
#include "store/document/document_history.h"

#include <string.h>

#include "base/level.h"

#define EDIT_HEAD_BYTES 3

_Static_assert(2 * (DOCUMENT_BYTES_MAX + EDIT_HEAD_BYTES * DOCUMENT_ENTRIES_MAX) +
                       COMMAND_BYTES_MAX <=
                   DOCUMENT_HISTORY_BYTES_MAX,
               "the history has room for any one change");

/* Moves the reader behind its next entry. */
static bool
take_entry(struct codec_reader *r, struct document_entry *out)
{
    const size_t n = r->failed ? 0 : document_entry_read((const char *)r->at, r->left, out);

    (void)codec_get_span(r, n);
    return n > 0;
}

/* Of an entry that was read from bytes, where its section stands before its scope. */
static size_t
entry_length(const struct document_entry *e)
{
    return (size_t)(e->value - e->scope) + strlen(e->value) + 2;
}

static bool
is_same_entry(const struct document_entry *a, const struct document_entry *b)
{
    return a->section == b->section && strcmp(a->value, b->value) == 0 &&
           strcmp(a->name, b->name) == 0 && strcmp(a->scope, b->scope) == 0;
}

/* ---- differences ---- */

static void
open_side(struct document_diff_side *side, const char *bytes, size_t len)
{
    struct document_entry e;

    codec_reader_init(&side->rest, bytes, len);
    side->n_taken = 0;
    side->n_entries = 0;
    for (struct codec_reader r = side->rest; take_entry(&r, &e); side->n_entries++) {
        const size_t n = document_section_is_ordered(e.section) ? entry_length(&e) : 0;
        const char *const begin = e.scope - 1;
        uint64_t hash = 0xcbf29ce484222325U; /* FNV-1a */

        REQUIRE(side->n_entries < DOCUMENT_ENTRIES_MAX, "a document is valid");
        for (size_t i = 0; i < n; i++) {
            hash = (hash ^ (uint8_t)begin[i]) * 0x100000001b3U;
        }
        side->hashes[side->n_entries] = hash;
    }
}

/* How many lines of `side` stand before the next one of `other`; SIZE_MAX when it does not come.
 * Two lines with one hash would only make the differences longer than they need be. */
static size_t
distance_to(const struct document_diff_side *side, const struct document_diff_side *other)
{
    const uint64_t hash = other->hashes[other->n_taken];

    for (size_t i = side->n_taken; i < side->n_entries; i++) {
        if (side->hashes[i] == hash) {
            return i - side->n_taken;
        }
    }
    return SIZE_MAX;
}

/* Of two different entries at the heads of both sides: was the later document's added? */
static bool
is_addition(const struct document_diff *diff,
            const struct document_entry *before,
            const struct document_entry *after)
{
    const int order = document_entry_compare(before, after);

    if (order != 0 || !document_section_is_ordered(before->section)) {
        return order > 0;
    }
    const size_t n_to_add = distance_to(&diff->after, &diff->before);

    return n_to_add != SIZE_MAX && n_to_add <= distance_to(&diff->before, &diff->after);
}

void
document_diff_open(struct document_diff *diff,
                   const struct document *before,
                   const struct document *after)
{
    open_side(&diff->before, before->bytes, before->len);
    open_side(&diff->after, after->bytes, after->len);
}

static bool
take_from(struct document_diff_side *side, struct document_entry *out)
{
    const bool is_taken = take_entry(&side->rest, out);

    side->n_taken += is_taken;
    return is_taken;
}

bool
document_diff_next(struct document_diff *diff, struct document_edit *out)
{
    for (out->n_kept = 0;; out->n_kept++) {
        struct codec_reader ahead[] = {diff->before.rest, diff->after.rest};
        struct document_entry before;
        struct document_entry after;
        const bool has_before = take_entry(&ahead[0], &before);
        const bool has_after = take_entry(&ahead[1], &after);

        if (!has_before || !has_after || !is_same_entry(&before, &after)) {
            out->is_added = has_after && (!has_before || is_addition(diff, &before, &after));
            return take_from(out->is_added ? &diff->after : &diff->before, &out->entry);
        }
        (void)take_from(&diff->before, &before);
        (void)take_from(&diff->after, &after);
    }
}

/* ---- reading the history ---- */

static bool
take_revision(struct codec_reader *history, struct document_revision *out)
{
    struct codec_reader r = codec_get_span(history, codec_get_u32(history));

    out->wall_ms = codec_get_u64(&r);
    codec_get_text(&r, out->who, sizeof out->who);
    codec_get_text(&r, out->note, sizeof out->note);
    out->edits = r;
    return !r.failed;
}

bool
document_revision_next(struct document_revision *revision, struct document_edit *out)
{
    out->is_added = codec_get_bool(&revision->edits);
    out->n_kept = codec_get_u16(&revision->edits);
    return take_entry(&revision->edits, &out->entry);
}

static struct codec_reader
history_of(const struct document_store *store)
{
    struct codec_reader r;

    codec_reader_init(&r, store->history, store->history_len);
    return r;
}

static size_t
count_revisions(struct codec_reader history)
{
    size_t n = 0;

    for (; codec_has_more(&history); n++) {
        (void)codec_get_span(&history, codec_get_u32(&history));
    }
    return n;
}

uint64_t
document_store_oldest(const struct document_store *store)
{
    return store->current.version - count_revisions(history_of(store));
}

bool
document_store_revision(const struct document_store *store,
                        uint64_t version,
                        struct document_revision *out)
{
    struct codec_reader history = history_of(store);

    for (uint64_t v = document_store_oldest(store) + 1; take_revision(&history, out); v++) {
        if (v == version) {
            return true;
        }
    }
    return false;
}

/*
 * Takes the additions of a revision out of the document, or (`is_adding`) puts its removals back.
 * In this order, nothing in between is bigger than the documents before and after.
 */
static bool
undo_half(struct document *doc, struct document_revision revision, bool is_adding)
{
    struct document_edit edit;
    struct document_entry e;
    size_t at = 0;

    while (document_revision_next(&revision, &edit)) {
        const size_t len = entry_length(&edit.entry);

        for (unsigned i = 0; i < edit.n_kept; i++) {
            if (!document_next(doc, &at, &e)) {
                return false;
            }
        }
        if (edit.is_added && !is_adding) {
            if (len > doc->len - at || memcmp(doc->bytes + at, edit.entry.scope - 1, len) != 0) {
                return false;
            }
            doc->len -= len;
            memmove(doc->bytes + at, doc->bytes + at + len, doc->len - at);
        } else if (!edit.is_added && is_adding) {
            if (len > DOCUMENT_BYTES_MAX - doc->len) {
                return false;
            }
            memmove(doc->bytes + at + len, doc->bytes + at, doc->len - at);
            memcpy(doc->bytes + at, edit.entry.scope - 1, len);
            doc->len += len;
            at += len;
        }
    }
    return true;
}

bool
document_store_at(const struct document_store *store, uint64_t version, struct document *out)
{
    struct document_revision revision;

    for (document_copy(out, &store->current); out->version > version; out->version--) {
        if (!document_store_revision(store, out->version, &revision) ||
            !undo_half(out, revision, false) || !undo_half(out, revision, true)) {
            return false;
        }
    }
    return out->version == version && document_bytes_are_valid(out->bytes, out->len);
}

/* ---- writing it ---- */

static void
make_room(struct document_store *store, size_t len, uint8_t level)
{
    const size_t room =
        level >= LEVEL_LARGE ? DOCUMENT_HISTORY_BYTES_MAX : DOCUMENT_SMALL_HISTORY_BYTES_MAX;
    struct codec_reader rest = history_of(store);

    REQUIRE(len <= room, "the document is not too big for its level");
    for (size_t n = count_revisions(rest); n >= DOCUMENT_REVISIONS_MAX || rest.left + len > room;
         n--) {
        (void)codec_get_span(&rest, codec_get_u32(&rest));
    }
    memmove(store->history, rest.at, rest.left);
    store->history_len = rest.left;
}

void
document_store_copy(struct document_store *to, const struct document_store *from)
{
    document_copy(&to->current, &from->current);
    to->history_len = from->history_len;
    memmove(to->history, from->history, from->history_len);
}

void
document_store_advance(struct document_store *store,
                       const struct document_change *change,
                       uint8_t level)
{
    struct document *const doc = &store->current;
    size_t len = 8 + 2 + strlen(change->who) + 2 + strlen(change->note);
    struct document_diff diff;
    struct document_edit edit;
    struct codec_writer w;

    REQUIRE(change->replaces == doc->version, "a document replaces the one before it");
    open_side(&diff.before, doc->bytes, doc->len);
    open_side(&diff.after, change->bytes, change->len);
    for (struct document_diff measured = diff; document_diff_next(&measured, &edit);) {
        len += EDIT_HEAD_BYTES + entry_length(&edit.entry);
    }
    make_room(store, 4 + len, level);
    codec_writer_init(&w, store->history + store->history_len, 4 + len);
    codec_put_u32(&w, (uint32_t)len);
    codec_put_u64(&w, change->wall_ms);
    codec_put_text(&w, change->who);
    codec_put_text(&w, change->note);
    while (document_diff_next(&diff, &edit)) {
        codec_put_bool(&w, edit.is_added);
        codec_put_u16(&w, edit.n_kept);
        codec_put_bytes(&w, edit.entry.scope - 1, entry_length(&edit.entry));
    }
    ENSURE(!w.failed && w.len == w.size, "a revision is as long as it was measured");
    store->history_len += w.len;
    doc->version++;
    doc->len = change->len;
    if (doc->len > 0) {
        memcpy(doc->bytes, change->bytes, doc->len);
    }
}

/* ---- as bytes ---- */

void
document_store_put(struct codec_writer *w, const struct document_store *store)
{
    codec_put_u64(w, store->current.version);
    codec_put_u32(w, (uint32_t)store->current.len);
    codec_put_bytes(w, store->current.bytes, store->current.len);
    codec_put_u32(w, (uint32_t)store->history_len);
    codec_put_bytes(w, store->history, store->history_len);
}

/* Whether the edits fit the versions is found out by who goes back to one. */
static bool
is_valid_history(struct codec_reader history)
{
    struct document_revision revision;
    struct document_edit edit;

    while (codec_has_more(&history)) {
        if (!take_revision(&history, &revision) || !document_text_is_printable(revision.who) ||
            !document_text_is_printable(revision.note)) {
            return false;
        }
        while (codec_has_more(&revision.edits)) {
            if (!document_revision_next(&revision, &edit) ||
                document_entry_check(&edit.entry, NULL) != HA_OK) {
                return false;
            }
        }
    }
    return true;
}

uint64_t
document_store_get(struct codec_reader r, struct document_store *out)
{
    const uint64_t version = codec_get_u64(&r);
    const struct codec_reader doc = codec_get_span(&r, codec_get_u32(&r));
    const struct codec_reader history = codec_get_span(&r, codec_get_u32(&r));

    if (!codec_reader_is_done(&r) || version == 0 || version > INT64_MAX ||
        history.left > DOCUMENT_HISTORY_BYTES_MAX ||
        !document_bytes_are_valid((const char *)doc.at, doc.left) || !is_valid_history(history) ||
        count_revisions(history) > DOCUMENT_REVISIONS_MAX || count_revisions(history) > version) {
        return 0;
    }
    if (out != NULL) {
        out->current.version = version;
        out->current.len = doc.left;
        memcpy(out->current.bytes, doc.at, doc.left);
        out->history_len = history.left;
        memcpy(out->history, history.at, history.left);
    }
    return version;
}
