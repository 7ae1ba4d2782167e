/*
 * check.h - all that stands between a source and its import, in one list.
 *
 * It compares with the machine that it runs on, which is a database member.
 */
#ifndef HA_TOOLS_HACTL_CHECK_H
#define HA_TOOLS_HACTL_CHECK_H

#include "tools/hactl/import/source.h"

struct check {
    json_t *findings; /* [{"level": "dump", "change" or "note", "text": ...}], to be released */
    unsigned n_obstacles;
    bool needs_dump;
    bool needs_reindex;
    unsigned n_unlogged; /* tables */
};

/* `picture` is the cluster's. It looks at the source anew. */
void check_run(struct source *source, const json_t *picture, struct check *out);

/* A line for each finding, and for a dump its steps. */
void check_print(const struct check *check, const struct source *source, FILE *to);

#endif
