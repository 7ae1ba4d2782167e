/*
 * settings.h - PostgreSQL's settings in a running agent: the document's section `postgres`, and the
 * HTTP page of this node's values. See docs/guide/settings.md.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_SETTINGS_H
#define HA_SHELL_SETTINGS_H

#include "agent/shell/settings/document.h"

/* As a consumer of the document. Both are told of changes in every section, so that the status can
 * say which version the server has read. */
void settings_judge(struct agent *agent,
                    const struct document *before,
                    const struct document *candidate,
                    document_verdict verdict);
void settings_follow(struct agent *agent, const struct document *doc, struct document_place place);

/* Answers GET /hawser/settings/node and POST /hawser/settings/adopted. False for another path. */
bool settings_on_request(struct agent *agent,
                         const struct http_request *request,
                         struct http_exchange *exchange);

#endif
