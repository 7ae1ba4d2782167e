/*
 * readers.h - who hears whom where members have no vote. See decision 46.
 *
 * A voter sends its status to everybody. A reader sends its own to the holder and to Raft's leader,
 * and to the members that its stream comes from or goes to. So the messages grow with the number of
 * readers, and not with its square.
 *
 * Pure.
 */
#ifndef HA_CORE_READERS_H
#define HA_CORE_READERS_H

#include <stdbool.h>

#include "agent/core/view/view.h"

/* No quorum needs the member at that address; of one that is none, by what is declared. */
bool core_is_reader_at(const struct core *core, const char *address);

/* The same of this member. */
bool core_is_reader(const struct core *core);

/* A message for "every other member" goes to that address. */
bool core_tells(const struct core *core, const struct message *message, const char *address);

/* That member sends its status here, so that silence means something. */
bool core_watches(const struct core *core, const struct member *member);

#endif
