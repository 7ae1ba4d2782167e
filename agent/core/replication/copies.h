/*
 * copies.h - which member has more WAL than the successor, or may have (S2).
 *
 * Every member with a database counts, whether or not it may be the primary itself.
 * docs/internals/protocol.md, section 4.
 */
#ifndef HA_CORE_COPIES_H
#define HA_CORE_COPIES_H

#include "agent/core/replication/candidate.h"

/* In each step, on every member: any of them may lead Raft when the primary is lost. */
void copies_watch(struct core *core);

/* The most that this agent has heard `c` replay of the newest timeline. A disk may lose it. */
uint64_t copies_replayed_lsn(const struct core *core, const struct candidate *c);

/* Of `all`, the running standby with the most WAL if that is more than `to` has; else `to`. */
const struct candidate *copies_fullest(const struct core *core,
                                       const struct candidate *all,
                                       size_t n,
                                       const struct candidate *to);

/* `to` is known to have all that the last primary wrote. */
bool copies_is_complete(const struct core *core, const struct candidate *to);

/* True, and said, while a member that cannot send WAL now may have more than `to`. */
bool copies_are_awaited(struct core *core, struct effect_list *fx, const struct candidate *to);

/* True, and said, while this member has led Raft too shortly to have heard every reader. */
bool copies_await_readers(struct core *core, struct effect_list *fx);

/* Its status says how far its WAL reaches, or it has none that an election could use. */
bool copies_shows_its_wal(const struct core *core, const struct candidate *c);

/* The data of the last primary have less than it wrote, so the end of their WAL proves nothing. */
bool copies_has_writer_lost_wal(const struct core *core);

/* Every member has shown its WAL, and none has more than `to`. */
bool copies_has_all_that_is_left(const struct core *core, const struct candidate *to);

#endif
