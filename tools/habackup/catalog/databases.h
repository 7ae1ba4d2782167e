/*
 * databases.h - the databases of a backup with their sizes, and which of them a copy gets.
 *
 * Pure, and fit for hostile input. A zeroed list is empty, and leaves nothing out.
 */
#ifndef HA_HABACKUP_DATABASES_H
#define HA_HABACKUP_DATABASES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct database {
    uint32_t oid;
    char name[64]; /* at the time of the backup */
    uint64_t bytes;
    bool has_files; /* false for one that was dropped during the backup */
    bool is_left_out;
};

struct databases {
    struct database *at;
    size_t n;
};

/* Takes a line of the backup's manifest. The templates are in every copy, and not in the list. */
void databases_take_line(void *databases, const char *line);

/* After the last line: puts the smallest first. */
void databases_sort(struct databases *d);

/* NULL for a template, and for a database that is younger than the backup. */
struct database *databases_find(const struct databases *d, uint32_t oid);

/* The OID of the database that owns a file of the manifest; 0 for any other file. */
uint32_t databases_oid_of(const char *path);

/* Leaves out all but those from `first` to before `end`. */
void databases_choose(struct databases *d, size_t first, size_t end);

uint64_t databases_left_out_bytes(const struct databases *d);

/* The OIDs of those that are left out, or of the others; to be freed. */
char *databases_join(const struct databases *d, bool is_left_out, const char *separator);

void databases_free(struct databases *d);

#endif
