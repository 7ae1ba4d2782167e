/*
 * access.h - the one check that each HTTP request passes: has its sender the role that it needs?
 */
#ifndef HA_SHELL_ACCESS_H
#define HA_SHELL_ACCESS_H

#include "agent/shell/agent.h"

void access_open(struct agent *agent);

/* The secrets have changed. */
void access_rekey(struct agent *agent);

/* False: its sender lacks that role, and it has been refused. */
bool access_admit(struct agent *agent,
                  enum http_role role,
                  const struct http_request *request,
                  struct http_exchange *exchange);

/* The CAs that clients are to believe, and whom they sign for. */
void access_greet(struct agent *agent,
                  const struct http_request *request,
                  struct http_exchange *exchange);

#endif
