/*
 * rules_digest.h - the data of a former primary are compared with the others' WAL by content.
 * docs/internals/protocol.md, section 5.
 */
#ifndef HA_CORE_RULES_DIGEST_H
#define HA_CORE_RULES_DIGEST_H

#include "agent/core/replication/candidate.h"
#include "agent/core/view/view.h"

enum digest_verdict {
    DIGEST_PENDING = 0,
    DIGEST_PASSED, /* a member has the same records, or none can tell */
    DIGEST_DIFFERS,
};

/* For stopped data whose WAL ends at `end_lsn`. `others` are the members whose WAL counts. */
enum digest_verdict digest_compare(struct core *core,
                                   struct effect_list *fx,
                                   const struct candidate *const others[],
                                   size_t n,
                                   uint64_t end_lsn);

/* Answers another member's question, and ends the own one when the server is started. */
void digest_watch(struct core *core, struct effect_list *fx);

/* The own question or answer, for the status. */
struct wal_digest digest_said(const struct core *core);

#endif
