/*
 * table_pcp.h - PCP's messages, for a Pgpool whose table of servers is table.h.
 *
 * Pgpool gets a request for a change as a request for the number of nodes, which it answers only
 * after a login. That answer is the permission to make the change, and is replaced by the result.
 *
 * The module only looks at bytes, which may be anything.
 */
#ifndef HA_HAPOOL_PGPOOL_TABLE_PCP_H
#define HA_HAPOOL_PGPOOL_TABLE_PCP_H

#include "tools/hapool/pgpool/sql/conversation.h"
#include "tools/hapool/pgpool/switchover/admission_page.h"

#define TABLE_PCP_MAX 4096 /* of a request, and of an answer that is made here */

struct table_order {
    const char *refusal; /* NULL = the request is valid */
    struct table_change change;
    bool is_graceful; /* the change waits until no session is left */
    uint8_t answer_type;
};

/* Takes 1 to stream_missing() bytes of the client, and changes them to what Pgpool shall read.
 * False if the connection must end instead. */
bool table_pcp_take(struct stream *requests, uint8_t *bytes, size_t n);

/* Whether an answer of that type is the permission for the last request. */
bool table_pcp_is_permission(const struct stream *requests, uint8_t type);

/* What that request means for the table as it is now. The rules are Pgpool's. */
struct table_order table_pcp_order(const struct stream *requests, const struct table *table);

/* Both return the size of the answer in `out`. The second takes one whole answer of Pgpool, and
 * returns 0 if that passes as it is. */
size_t table_pcp_answer(const struct table_order *order, uint8_t out[TABLE_PCP_MAX]);
size_t table_pcp_amend(const struct admission_page *page,
                       const uint8_t *answer,
                       size_t size,
                       uint8_t out[TABLE_PCP_MAX]);

#endif
