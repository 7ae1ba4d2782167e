/*
 * declared.h - connects declared access, roles and databases with the document, the log and the
 * status. The work is done in agent/postgres/access and agent/postgres/catalog.
 */
#ifndef HA_SHELL_DECLARED_H
#define HA_SHELL_DECLARED_H

#include "agent/shell/settings/document.h"

/* As consumers of the document: see struct document_consumer. */
void agent_access_judge(struct agent *agent,
                        const struct document *before,
                        const struct document *candidate,
                        document_verdict verdict);
void
agent_access_follow(struct agent *agent, const struct document *doc, struct document_place place);
void agent_catalog_judge(struct agent *agent,
                         const struct document *before,
                         const struct document *candidate,
                         document_verdict verdict);
void
agent_catalog_follow(struct agent *agent, const struct document *doc, struct document_place place);

/* Call it after each step of the core. */
void agent_access_step(struct agent *agent);

/* Sets board->bypassed_rule. */
void agent_access_find_bypassed(const struct agent *agent, struct api_board *board);

/* Reads HA_HBA_FILE, HA_IDENT_FILE and the roles' password files again. */
void agent_declared_reload(struct agent *agent);

/* GET /hawser/logins: the declared roles that have a password file, and its name. Gateways before
 * 0.7.0 need it during an update. */
void agent_declared_on_logins(struct agent *agent,
                              const struct http_request *request,
                              struct http_exchange *exchange);

/* Valid until the loop goes on. */
struct api_declared agent_declared_view(const struct agent *agent);

#endif
