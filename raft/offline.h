/*
 * offline.h - the log of a member whose Raft does not run: what it says, and a new beginning.
 *
 * For a change of addresses (docs/internals/protocol.md, section 6). All calls block. A change that
 * was interrupted must be made again before Raft starts.
 *
 * Memory: the struct is plain data of some 1.7 MB.
 */
#ifndef HA_RAFT_OFFLINE_H
#define HA_RAFT_OFFLINE_H

#include "store/disk/fs.h"
#include "store/document/document_history.h"
#include "store/state/state.h"

struct raft_offline {
    uint64_t term;
    uint64_t last_term; /* of the last entry; 0 = the log is empty */
    uint64_t last_index;
    size_t n_voters; /* of the newest configuration */
    uint64_t voters[HA_MEMBER_SLOTS];
    struct state state; /* after all entries, committed or not */
    struct document_store document;
};

int raft_offline_read(struct fs *fs, const char *dir, struct raft_offline *out, struct err *err)
    HA_MUST_CHECK;

/* Replaces the log with a snapshot of the state and the document of `from`, at its `last_index` and
 * `term`. The member `id` is the only server there. */
int raft_offline_lead(struct fs *fs,
                      const char *dir,
                      const struct raft_offline *from,
                      uint64_t id,
                      struct err *err) HA_MUST_CHECK;

/* Empties the log. The member votes for nobody until a leader has added it, and refuses every
 * leader of a term before `term`. */
int
raft_offline_follow(struct fs *fs, const char *dir, uint64_t term, struct err *err) HA_MUST_CHECK;

#endif
