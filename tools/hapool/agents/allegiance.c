#include "tools/hapool/agents/allegiance.h"

#include <stdio.h>
#include <string.h>

bool
allegiance_refuses(const struct allegiance *a, const char *cluster_id)
{
    return cluster_id[0] != 0 && a->cluster_id[0] != 0 && strcmp(cluster_id, a->cluster_id) != 0;
}

uint32_t
allegiance_judge(struct allegiance *a,
                 const struct hapool_config *config,
                 const char *const said[],
                 bool is_complete)
{
    const char *named = "";
    unsigned n_naming = 0;
    bool is_disputed = false;
    uint32_t refused = 0;

    for (unsigned i = 0; i < config->n_nodes; i++) {
        if (said[i][0] != 0) {
            is_disputed |= n_naming++ > 0 && strcmp(said[i], named) != 0;
            named = said[i];
        }
    }
    const bool is_first = a->cluster_id[0] == 0 && is_complete && n_naming >= 2;

    if (config->cluster_id[0] != 0) {
        (void)snprintf(a->cluster_id, sizeof a->cluster_id, "%s", config->cluster_id);
    } else if (!is_disputed && (is_first || n_naming == config->n_nodes)) {
        (void)snprintf(a->cluster_id, sizeof a->cluster_id, "%s", named);
    }
    for (unsigned i = 0; i < config->n_nodes; i++) {
        const bool is_undecided = is_disputed && a->cluster_id[0] == 0 && said[i][0] != 0;

        refused |= is_undecided || allegiance_refuses(a, said[i]) ? 1U << i : 0;
    }
    return refused;
}
