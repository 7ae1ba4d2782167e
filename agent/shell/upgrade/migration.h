/*
 * migration.h - the part of the migration that changes the settings.
 *
 * Release 0.3.0 never dropped a user's replication slot, and its clusters kept that behaviour in
 * later releases. The primary of such a cluster stores it once as hawser.give_up_slots=off. The
 * raise of the level comes first: agent/core/upgrade/migration.h.
 */
#ifndef HA_SHELL_MIGRATION_H
#define HA_SHELL_MIGRATION_H

struct agent;
struct event;

/* After each step, and before its effects start a server. Returns the request for the core's next
 * step, or NULL. */
const struct event *agent_migration_follow(struct agent *agent);

/* EFFECT_REPLY with AGENT_TOKEN_MIGRATION. */
void agent_migration_on_proposed(void);

#endif
