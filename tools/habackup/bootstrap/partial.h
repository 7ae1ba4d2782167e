/*
 * partial.h - a promoted copy that has only some of its databases.
 *
 * The files of the others have their lengths and no contents, but for the pages that replay writes.
 */
#ifndef HA_HABACKUP_PARTIAL_H
#define HA_HABACKUP_PARTIAL_H

#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/catalog/databases.h"

/* The OID of the database that has that name in the copy; 0 = there is none. */
int partial_find(const struct recovery *r, const char *name, uint32_t *out, struct err *err)
    HA_MUST_CHECK;

/* Only template1, the database `oid` and those that `kept` does not leave out let sessions in. */
int partial_close_others(const struct recovery *r,
                         const struct databases *kept,
                         uint32_t oid,
                         struct err *err) HA_MUST_CHECK;

#endif
