/*
 * pcp_facts.h - a PCP session in the terms of the one who decides: nodes and operations.
 *
 * Clock:  none.
 * Memory: plain data.
 * Errors: none.
 */
#ifndef HA_PCP_PCP_FACTS_H
#define HA_PCP_PCP_FACTS_H

#include "agent/core/io/gateway_facts.h"
#include "agent/pcp/pcp_wire.h"

/* The nodes that Pgpool listed, into `facts`; the session must have them. */
void pcp_take_nodes(const struct pcp_session *session, struct gateway_facts *facts);

/* The operations as PCP knows them; `out` has room for `n`. */
void pcp_ops(const struct gateway_op *ops, uint32_t n, struct pcp_op *out);

#endif
