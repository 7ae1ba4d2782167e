/*
 * damage.h - the pages of a backup whose checksums were wrong when pgBackRest copied them.
 *
 * Pure, and safe for any input. A zeroed struct has no damage.
 */
#ifndef HA_HABACKUP_DAMAGE_H
#define HA_HABACKUP_DAMAGE_H

#include "tools/habackup/catalog/databases.h"

#define DAMAGE_TEXT_MAX 240
#define DAMAGE_WARNING_MAX (DAMAGE_TEXT_MAX + 32)

struct damage {
    const struct databases *skipped; /* files of its left-out databases do not count; or NULL */
    uint64_t n_pages;

    /* The first damaged page. */
    uint32_t database; /* its OID; 0 for a shared catalog */
    char path[96];     /* relative to the data directory */
    int64_t page;      /* -1 if pgBackRest gives no number, as for a file of an odd size */
    char relation[64]; /* the table or index, for the caller to fill in; "" = not known */
};

/* Takes a line of the backup's manifest. */
void damage_take_line(void *damage, const char *line);

/* For example, "page 7 of base/16400/16410 (shop.public.orders) and 2 more". */
void damage_describe(const struct damage *d, char out[DAMAGE_TEXT_MAX]);

/* What follows a backup's label in a result: ", WITH DAMAGED PAGES: DESCRIPTION,", or "". */
void damage_write_warning(const struct damage *d, char out[DAMAGE_WARNING_MAX]);

#endif
