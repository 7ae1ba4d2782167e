/*
 * members_wait.h - waiting for a change of members.
 */
#ifndef HA_TOOLS_HACTL_MEMBERS_WAIT_H
#define HA_TOOLS_HACTL_MEMBERS_WAIT_H

#include "tools/hactl/common/change.h"

/* False if Raft has no leader for longer than an election takes. */
bool members_wait_for_leader(const struct change *ch);

/* Until `address` is a member of any kind. */
enum exit_status members_wait_admitted(struct change *ch, const char *address);

/* Until `comes` has caught up and counts, and the machine of `goes` can be switched off. Either may
 * be "". Shows the progress; without --timeout, each progress starts the time again. */
enum exit_status
members_wait(struct change *ch, const char *comes, bool as_reader, const char *goes);

#endif
