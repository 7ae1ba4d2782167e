/*
 * document_edit.h - a request to change the document: read, judged by each consumer, proposed, and
 * answered. An agent works on one at a time.
 */
#ifndef HA_SHELL_DOCUMENT_EDIT_H
#define HA_SHELL_DOCUMENT_EDIT_H

#include "agent/shell/settings/document.h"

/* The document or its history, and a change of it. */
void document_on_read(struct agent *agent,
                      const struct http_request *request,
                      struct http_exchange *exchange);
void document_on_change(struct agent *agent,
                        const struct http_request *request,
                        struct http_exchange *exchange);

/* The same for a change of Patroni's /config; `changes` is from patroni_config_read(). */
void document_on_config(struct agent *agent,
                        const struct http_request *request,
                        const char *changes,
                        struct http_exchange *exchange);

/*
 * A change that the agent makes itself, while agent->edit is NULL. `candidate` is a changed copy of
 * the current document, and is copied. Its section `tag` is not judged. `done` may run before
 * the call returns.
 */
void document_edit_as_agent(struct agent *agent,
                            const struct document *candidate,
                            const char *note,
                            document_verdict done);

/* For a judge: the change brings back rules that were in use before, here or in another cluster. */
bool document_edit_has_stored_rules(const struct agent *agent);

/* What became of the proposal: EFFECT_REPLY with AGENT_TOKEN_DOCUMENT. */
void document_on_reply(struct agent *agent, const struct err *outcome);

#endif
