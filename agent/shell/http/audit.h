/*
 * audit.h - what goes into the audit, which is both the trail and the log's event `audit`.
 *
 * docs/guide/security.md lists it.
 */
#ifndef HA_SHELL_AUDIT_H
#define HA_SHELL_AUDIT_H

#include "agent/api/api.h"
#include "agent/shell/agent.h"

/* As soon as the state directory is this agent's; closing is harmless without that. */
void audit_open(struct agent *agent);
void audit_close(struct agent *agent);

/* Once a second: finds out whether the records reach the disk. */
void audit_watch(struct agent *agent);

/*
 * Notes in agent->asked who sends the request that is being handled. `key` is NULL, or what the
 * sender has shown; unless that `is_valid`, it may only be a copy, and the sender is a stranger.
 */
void audit_identify(struct agent *agent,
                    const struct http_request *request,
                    const struct http_key *key,
                    bool is_valid);

/* Records a request whose outcome comes later, if the agent lives to see it. */
void audit_received(struct agent *agent, struct agent_asked *asked);
void
audit_answered(struct agent *agent, struct agent_asked *asked, const struct api_answer *answer);

/* Records the answer to the request that is being handled, sends it, and frees it. */
void
audit_and_send(struct agent *agent, struct http_exchange *exchange, struct api_answer *take_answer);

/* Something that no request stands behind. `kind` and `who` are constant words. */
void audit_act(
    struct agent *agent, const char *kind, const char *who, const char *what, const char *outcome);

/* Of the core's decisions, and of the lines of PostgreSQL's guardian, those that belong here. */
void audit_decision(struct agent *agent, const struct effect *log);
void audit_postgres_line(struct agent *agent, const char *event, const char *text);

/* A try that begins and fails like the one before it leaves no record. */
void audit_rebuild_end(struct agent *agent, const char *what, int rc, const char *text);

/* GET /hawser/audit or /hawser/events, of the agent at `address`. */
void audit_page_of(const struct audit_trail *trail,
                   const char *address,
                   const char *query,
                   struct api_answer *out);

#endif
