/*
 * guides.h - how an agent finds a cluster whose present members it does not know.
 *
 * Those members call it, because they list it. While the agent has no leader, it reads the status
 * of any caller that has the cluster's secret. A caller of its own cluster becomes a guide, and is
 * treated as a peer until the log has brought the members. docs/internals/protocol.md, section 6.
 *
 * Memory: plain data; all zero is an empty set.
 */
#ifndef HA_CORE_GUIDES_H
#define HA_CORE_GUIDES_H

#include "agent/core/view/view.h"

struct guides {
    char at[HA_MEMBERS_MAX][HA_ADDRESS_MAX]; /* "" = free entry */
    size_t next;
    uint64_t members_generation; /* that the last guide has named */
};

/* True while an unknown address may connect. */
bool guides_may_call(const struct core *core, const char *address);

/* For a status from an unknown address. True if the sender has become a guide. */
bool guides_note(struct guides *guides,
                 const struct core *core,
                 const char *address,
                 const struct status *status);

/* Forgets the guides once the agent knows as much as they did. */
void guides_dismiss(struct guides *guides, const struct core *core);

#endif
