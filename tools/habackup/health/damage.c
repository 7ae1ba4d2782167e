#include "tools/habackup/health/damage.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"

#define DATA_DIRECTORY "pg_data/"

/* An entry of the list is either a page number, or a range as [first, last]. */
static json_int_t
first_page_of(const json_t *entry)
{
    return json_integer_value(json_is_array(entry) ? json_array_get(entry, 0) : entry);
}

static uint64_t
count_pages(const json_t *list)
{
    uint64_t n = 0;

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        const json_int_t first = first_page_of(entry);
        const json_int_t last = json_integer_value(json_array_get(entry, 1));

        n += 1 + (last > first ? (uint32_t)last - (uint32_t)first : 0);
    }
    return n > 0 ? n : 1;
}

static bool
is_skipped(const struct damage *d, const char *path)
{
    const struct database *owner =
        d->skipped == NULL ? NULL : databases_find(d->skipped, databases_oid_of(path));

    return owner != NULL && owner->is_left_out;
}

/* A damaged file has the line PATH={...,"checksum-page":false,"checksum-page-error":[0,[3,5]]}. */
void
damage_take_line(void *damage, const char *line)
{
    struct damage *d = damage;
    const char *value = strstr(line, "={");

    if (value == NULL || strstr(value, "\"checksum-page\":false") == NULL || is_skipped(d, line)) {
        return;
    }
    json_t *file = json_loads(value + 1, 0, NULL);
    const json_t *list = json_object_get(file, "checksum-page-error");
    const char *path = line + (text_begins(line, DATA_DIRECTORY) ? strlen(DATA_DIRECTORY) : 0);

    if (file != NULL && d->n_pages == 0) {
        (void)snprintf(d->path, sizeof d->path, "%.*s", (int)(value - path), path);
        text_make_printable(d->path);
        d->database = databases_oid_of(line);
        d->page = json_array_size(list) > 0 ? first_page_of(json_array_get(list, 0)) : -1;
    }
    d->n_pages += file != NULL ? count_pages(list) : 0;
    json_decref(file);
}

void
damage_describe(const struct damage *d, char out[DAMAGE_TEXT_MAX])
{
    const bool has_name = d->relation[0] != '\0';
    char page[32] = "a page";
    char more[32] = "";

    if (d->page >= 0) {
        (void)snprintf(page, sizeof page, "page %u", (unsigned)d->page);
    }
    if (d->n_pages > 1) {
        (void)snprintf(more, sizeof more, " and %llu more", (unsigned long long)d->n_pages - 1);
    }
    (void)snprintf(out,
                   DAMAGE_TEXT_MAX,
                   "%s of %s%s%s%s%s",
                   page,
                   d->path,
                   has_name ? " (" : "",
                   d->relation,
                   has_name ? ")" : "",
                   more);
}

void
damage_write_warning(const struct damage *d, char out[DAMAGE_WARNING_MAX])
{
    char text[DAMAGE_TEXT_MAX];

    out[0] = '\0';
    if (d->n_pages > 0) {
        damage_describe(d, text);
        (void)snprintf(out, DAMAGE_WARNING_MAX, ", WITH DAMAGED PAGES: %s,", text);
    }
}
