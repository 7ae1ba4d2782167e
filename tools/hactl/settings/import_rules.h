/*
 * import_rules.h - the access rules of hactl settings import.
 *
 * The file's rules replace the declared ones, in their order, and end as a pg_hba.conf does: who
 * matches no rule is refused. Where a login can still differ from the source's, a warning says so.
 */
#ifndef HA_TOOLS_HACTL_IMPORT_RULES_H
#define HA_TOOLS_HACTL_IMPORT_RULES_H

#include "tools/hactl/common/change.h"
#include "tools/hactl/settings/patroni_file.h"

struct import_rules {
    struct change *ch;
    const struct patroni_file *file; /* its `left_out` is added to */
    const json_t *page;              /* the document before */
    json_t *changes;                 /* added to */
    json_t *warnings;                /* added to */
};

/* Where it fails, it has told the user why. */
enum exit_status import_rules_take(const struct import_rules *im);

#endif
