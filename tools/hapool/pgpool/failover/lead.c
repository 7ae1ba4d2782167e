/*
 * hapool's part in table.h: what the agents say goes into the table at once, without PCP.
 */
#include "tools/hapool/pgpool/pgpool.h"

#include <string.h>
#include <time.h>

#include "tools/hapool/pgbouncer/aim.h"

_Static_assert(TABLE_NODES_MAX == HAPOOL_NODES_MAX && TABLE_ADDRESS_MAX == HAPOOL_ADDRESS_MAX,
               "the table has room for each node");

static uint64_t last_reign;

static void
add_nodes(const struct hapool_config *config, struct table *table)
{
    for (; table_is_in_force(table) && table->n_nodes < config->n_nodes; table->n_nodes++) {
        memcpy(table->nodes[table->n_nodes], config->nodes[table->n_nodes], TABLE_ADDRESS_MAX);
        table->changed_at[table->n_nodes] = time(NULL);
    }
}

void
lead_begin(const struct hapool_config *config,
           const struct hapool_fact *fact,
           struct admission_page *page)
{
    page->uses_backlog = !pgpool_has_table(config);
    if (pgpool_has_table(config)) {
        page->table.port = config->port_database;
        page->table.writer = aim_node(config, fact->primary);
        last_reign = fact->reign;
        add_nodes(config, &page->table);
        admission_page_change(page,
                              (struct table_change){.attach = pgpool_first_nodes(config, fact)});
    }
}

/* Only news counts, so that an old word does not undo what an agent has told over PCP. A difference
 * that lasts is left to follow.c. */
void
lead_follow(const struct hapool_config *config,
            const struct hapool_fact *fact,
            struct admission_page *page)
{
    struct table *table = &page->table;

    if (!table_is_in_force(table) || fact->reign == 0) {
        return;
    }
    const struct table_sets sets = table->sets;
    const uint32_t writer = aim_node(config, fact->primary);
    const uint32_t deposed = sets.primary & ~aim_node(config, fact->holder);
    const bool is_new_reign = fact->reign > last_reign;
    const bool is_news = is_new_reign || (fact->reign == last_reign && writer != table->writer);

    add_nodes(config, table);
    last_reign = fact->reign;
    table->writer = writer;
    if (is_news && writer != 0 && writer != sets.primary) {
        admission_page_change(page, (struct table_change){TABLE_ALL, writer, writer});
        hapool_say("follow", "port %u now routes connections to %s", config->port, fact->primary);
    } else if (is_new_reign && deposed != 0) { /* its clients log in again during the promotion */
        admission_page_change(page, (struct table_change){.detach = deposed});
        hapool_say("follow",
                   "no longer routing connections to the former primary %s",
                   table->nodes[__builtin_ctz(deposed)]);
    }
}
