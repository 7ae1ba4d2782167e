/*
 * carried.h - puts the settings that a backup has brought along into the document, once.
 * See agent/postgres/access/pg_carried.h.
 */
#ifndef HA_SHELL_CARRIED_H
#define HA_SHELL_CARRIED_H

#include "agent/shell/settings/document.h"

/* As a consumer of the document. It must come after the consumer of the access rules. */
void
agent_carried_follow(struct agent *agent, const struct document *doc, struct document_place place);

/* Call it after each step of the core. */
void agent_carried_step(struct agent *agent);

/* True until clients can log in to the restored data, or only the owner can continue. */
bool agent_carried_is_under_way(const struct agent *agent);

#endif
