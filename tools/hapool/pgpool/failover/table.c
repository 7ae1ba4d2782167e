#include "tools/hapool/pgpool/failover/table.h"

#include <string.h>
#include <time.h>

static uint32_t
server_of(struct table_sets sets)
{
    return sets.primary != 0 ? sets.primary : sets.attached & -sets.attached;
}

uint32_t
table_server(const struct table *table)
{
    return server_of(table->sets);
}

uint32_t
table_find(const struct table *table, const char *address)
{
    for (uint32_t i = 0; i < table->n_nodes; i++) {
        if (strcmp(table->nodes[i], address) == 0) {
            return 1U << i;
        }
    }
    return 0;
}

bool
table_apply(struct table *table, struct table_change change)
{
    struct table_sets before = table->sets;
    struct table_sets after;

    do {
        after.attached = (before.attached & ~change.detach) | change.attach;
        after.primary = (change.promote != 0 ? change.promote : before.primary) & after.attached;
        if (after.primary == 0 || (change.attach & table->writer) != 0) {
            after.primary = table->writer & after.attached;
        }
    } while (!atomic_compare_exchange_weak(&table->sets, &before, after));
    const uint32_t changed = (before.attached ^ after.attached) | (before.primary ^ after.primary);

    for (unsigned i = 0; i < TABLE_NODES_MAX; i++) {
        if ((changed >> i & 1) != 0) {
            table->changed_at[i] = time(NULL);
        }
    }
    return server_of(before) != server_of(after);
}
