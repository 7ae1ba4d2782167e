#include "tools/habackup/catalog/databases.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/text.h"

#define DATABASE "={\"db-id\":"
#define SIZE "\"size\":"
#define BASE "pg_data/base/"
#define TABLESPACES "pg_tblspc/"
#define OID_TEXT_MAX 16

struct database *
databases_find(const struct databases *d, uint32_t oid)
{
    for (size_t i = 0; i < d->n; i++) {
        if (d->at[i].oid == oid) {
            return &d->at[i];
        }
    }
    return NULL;
}

/* Where a file's path has the OID of its database, or NULL. */
static const char *
oid_in(const char *path)
{
    if (text_begins(path, BASE)) {
        return path + strlen(BASE);
    }
    const char *version = text_begins(path, TABLESPACES) ? strstr(path, "/PG_") : NULL;
    const char *slash = version == NULL ? NULL : strchr(version + 1, '/');

    return slash == NULL ? NULL : slash + 1;
}

uint32_t
databases_oid_of(const char *path)
{
    const char *oid = oid_in(path);

    return oid == NULL ? 0 : (uint32_t)strtoul(oid, NULL, 10);
}

/* NAME={"db-id":16384,...} comes before PATH={...,"size":8192,...}. A name may have any sign. */
void
databases_take_line(void *databases, const char *line)
{
    struct databases *d = databases;
    const char *value = strrchr(line, '=');
    const char *oid = oid_in(line);
    char *file = NULL;

    if (value != NULL && text_begins(value, DATABASE)) {
        struct database one = {.oid = (uint32_t)strtoul(value + strlen(DATABASE), NULL, 10)};

        (void)snprintf(one.name, sizeof one.name, "%.*s", (int)(value - line), line);
        if (strcmp(one.name, "template0") != 0 && strcmp(one.name, "template1") != 0) {
            d->at = MUST(realloc(d->at, (d->n + 1) * sizeof one));
            d->at[d->n++] = one;
        }
    } else if (value != NULL && oid != NULL) {
        struct database *one = databases_find(d, (uint32_t)strtoul(oid, &file, 10));
        const char *size = strstr(value, SIZE);

        if (one != NULL && size != NULL) {
            one->bytes += strtoull(size + strlen(SIZE), NULL, 10);
            one->has_files |= text_begins(file, "/PG_VERSION=");
        }
    }
}

static int
compare_sizes(const void *left, const void *right)
{
    const struct database *a = left;
    const struct database *b = right;

    return a->bytes < b->bytes ? -1 : a->bytes > b->bytes;
}

void
databases_sort(struct databases *d)
{
    /* pgBackRest refuses to leave out a database that has no files. */
    for (size_t i = d->n; i-- > 0;) {
        if (!d->at[i].has_files) {
            d->at[i] = d->at[--d->n];
        }
    }
    if (d->n > 0) {
        qsort(d->at, d->n, sizeof *d->at, compare_sizes);
    }
}

void
databases_choose(struct databases *d, size_t first, size_t end)
{
    for (size_t i = 0; i < d->n; i++) {
        d->at[i].is_left_out = i < first || i >= end;
    }
}

uint64_t
databases_left_out_bytes(const struct databases *d)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < d->n; i++) {
        bytes += d->at[i].is_left_out ? d->at[i].bytes : 0;
    }
    return bytes;
}

char *
databases_join(const struct databases *d, bool is_left_out, const char *separator)
{
    char *text = MUST(calloc(d->n + 1, OID_TEXT_MAX));
    size_t len = 0;

    for (size_t i = 0; i < d->n; i++) {
        if (d->at[i].is_left_out == is_left_out) {
            len += (size_t)snprintf(text + len,
                                    OID_TEXT_MAX,
                                    "%.1s%u",
                                    len == 0 ? "" : separator,
                                    (unsigned)d->at[i].oid);
        }
    }
    return text;
}

void
databases_free(struct databases *d)
{
    free(d->at);
    memset(d, 0, sizeof *d);
}
