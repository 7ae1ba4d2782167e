/*
 * upgrade_room.h - room for the standbys' copies in a major upgrade.
 */
#ifndef HA_CORE_UPGRADE_ROOM_H
#define HA_CORE_UPGRADE_ROOM_H

#include "agent/core/view/view.h"

/* Of the attempt in the log, as its holder sees the standbys. */
struct upgrade_price upgrade_room_price(const struct core *core);

/* This member has its data from before the last upgrade, in PGDATA or beside it. */
bool upgrade_room_keeps_old(const struct core *core);

/* This standby needs the room of those data for its copy, and may remove them. */
bool upgrade_room_needs_old(const struct core *core);

#endif
