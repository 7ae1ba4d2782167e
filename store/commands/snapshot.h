/*
 * snapshot.h - the whole state as bytes: in the form of its level (base/level.h), with a CRC32C at
 * the end.
 */
#ifndef HA_STORE_SNAPSHOT_H
#define HA_STORE_SNAPSHOT_H

#include "base/err.h"
#include "store/document/document_history.h"
#include "store/state/state.h"

#define SNAPSHOT_BYTES_MAX 65536

/* Bytes written, or 0 when `size` is too small. SNAPSHOT_BYTES_MAX is always enough. */
size_t snapshot_encode(const struct state *state, void *out, size_t size);

/*
 * Replaces *state. HA_EVERSION: of a level that this program does not speak. On an error *state is
 * as it was.
 */
int snapshot_decode(struct state *state, const void *bytes, size_t len) HA_MUST_CHECK;

/*
 * The same with the document, which the two above leave out: Raft's snapshots. Together with
 * DOCUMENT_STORE_BYTES_MAX, SNAPSHOT_BYTES_MAX is enough. One that lacks its document is
 * HA_ECORRUPT; it is only checked where `document` is NULL.
 */
size_t snapshot_encode_whole(const struct state *state,
                             const struct document_store *document,
                             void *out,
                             size_t size);
int snapshot_decode_whole(struct state *state,
                          struct document_store *document,
                          const void *bytes,
                          size_t len) HA_MUST_CHECK;

/* The level of one that snapshot_decode() refused with HA_EVERSION. */
uint8_t snapshot_level(const void *bytes, size_t len);

#endif
