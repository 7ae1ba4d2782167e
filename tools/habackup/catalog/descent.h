/*
 * descent.h - whether a restore passes over another cluster that the user probably wants.
 *
 * A restore creates a new cluster, whose backups usually go to the same repository. A file that was
 * saved before that still names the former cluster. And after the loss of all volumes, the stack
 * names the empty cluster that a deployment has created. A cluster of another stack is a copy, such
 * as one for staging, and never takes the place of the original.
 */
#ifndef HA_HABACKUP_DESCENT_H
#define HA_HABACKUP_DESCENT_H

#include "tools/habackup/catalog/plan.h"

struct descent {
    char cluster[CATALOG_NAME_MAX]; /* that may have the target too; "" = there is none */
    int64_t until_s;                /* when that cluster has archived last */
    bool has_outlived;              /* false if the plan's own cluster is known to have gone on */
    /* The unrelated cluster in whose place the plan's own was created, empty; "" = none. */
    char replaced[CATALOG_NAME_MAX];
};

/* `last_commit_s` is of the plan's own archive, or 0. Afterwards that archive is not the open one
 * any more. */
int descent_read(const struct plan *p, int64_t last_commit_s, struct descent *out, struct err *err)
    HA_MUST_CHECK;

/* Appends `cluster` to the sentence, if there is one. */
void descent_mention(const struct descent *d, struct err *said);

#endif
