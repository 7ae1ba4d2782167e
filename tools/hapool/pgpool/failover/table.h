/*
 * table.h - which servers the usual port has attached, and which one its logins go to.
 *
 * Pgpool replaces all its children when its own table of servers changes. So where a session has
 * one server and passes Pgpool by, Pgpool's table never changes: its node 0 stands for whichever
 * server this table names (decision 57). hapool and the requests of PCP change this table, which
 * lies in the shared page, and Pgpool's reports show it.
 *
 * A set of nodes has a bit for each of Pgpool's numbers.
 */
#ifndef HA_HAPOOL_PGPOOL_TABLE_H
#define HA_HAPOOL_PGPOOL_TABLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define TABLE_NODES_MAX 32
#define TABLE_ADDRESS_MAX 48
#define TABLE_ALL UINT32_MAX

struct table_sets {
    uint32_t attached;
    uint32_t primary; /* one of the attached nodes, or none */
};

struct table {
    uint16_t port; /* of the servers; 0 = Pgpool's own table is in force */
    _Atomic struct table_sets sets;
    _Atomic uint32_t writer; /* the node that hapool knows as the cluster's primary, or none */
    _Atomic int64_t changed_at[TABLE_NODES_MAX]; /* time() */
    _Atomic uint32_t n_nodes;
    char nodes[TABLE_NODES_MAX][TABLE_ADDRESS_MAX]; /* written once, before they are counted */
};

/* Sets of nodes, which take effect in this order. */
struct table_change {
    uint32_t detach;
    uint32_t attach;
    uint32_t promote;
};

static inline bool
table_is_in_force(const struct table *table)
{
    return table->port != 0;
}

/* The primary, or else the first attached node, or none. */
uint32_t table_server(const struct table *table);

/* The node with that address, or none. */
uint32_t table_find(const struct table *table, const char *address);

/* As by Pgpool's search, `writer` becomes the primary when it is attached, or no other is left.
 * True if the server is another one now; the caller must then wake the children. */
bool table_apply(struct table *table, struct table_change change);

#endif
