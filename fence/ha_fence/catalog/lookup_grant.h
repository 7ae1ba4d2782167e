/*
 * lookup_grant.h - a REVOKE that closes a database leaves it open to the gateways' lookup.
 *
 * PgBouncer looks a client's role up in the client's own database, which needs CONNECT. The agent
 * grants it too, but only a moment later, and logins would fail until then.
 */
#ifndef HA_FENCE_LOOKUP_GRANT_H
#define HA_FENCE_LOOKUP_GRANT_H

#include "postgres.h"

#include "nodes/nodes.h"

/* After the statement has succeeded, in its transaction. */
void fence_keep_lookup_grant(const Node *statement);

#endif
