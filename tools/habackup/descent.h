/*
 * descent.h - whether a restore passes over a newer cluster that has the same origin.
 *
 * A restore founds a new cluster, whose backups usually go to the same repository. A file that was
 * saved before that still names the former cluster.
 */
#ifndef HA_HABACKUP_DESCENT_H
#define HA_HABACKUP_DESCENT_H

#include "tools/habackup/plan.h"

struct descent {
    char cluster[CATALOG_NAME_MAX]; /* that may have the target too; "" = there is none */
    int64_t until_s;                /* when that cluster has archived last */
    bool has_outlived;              /* false if the plan's own cluster is known to have gone on */
};

/* Afterwards the plan's archive is not the open one any more. */
int descent_read(const struct plan *p, struct descent *out, struct err *err) HA_MUST_CHECK;

/* Appends that cluster to the sentence, if there is one. */
void descent_mention(const struct descent *d, struct err *said);

#endif
