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

/* What this server runs with, and the word that its ALTER SYSTEM settings are declared now. */
void settings_on_read(struct agent *agent,
                      const struct http_request *request,
                      struct http_exchange *exchange);
void settings_on_adopted(struct agent *agent,
                         const struct http_request *request,
                         struct http_exchange *exchange);

#endif
