#include "tools/hactl/settings/import_stock.h"

#include <string.h>

#include "base/fit.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/common/polling.h"

struct stock {
    const char *name;
    const char *size; /* NULL for the connections */
    double unit;      /* of a bare number */
};

static const struct stock STOCK[] = {
    {"max_connections", NULL, 1},
    {"shared_buffers", INITDB_SHARED_BUFFERS, 8192},
    {"max_wal_size", INITDB_MAX_WAL_SIZE, 1 << 20},
    {"min_wal_size", INITDB_MIN_WAL_SIZE, 1 << 20},
};

static bool
is_stock(const struct stock *stock, const char *value)
{
    return patroni_file_amount(value, stock->unit) ==
           (stock->size != NULL ? patroni_file_amount(stock->size, 1) : INITDB_MAX_CONNECTIONS);
}

/* What sizing, init or the owner has given a member, or "". A value that differs comes first. */
static const char *
present_value(const struct answers *pages, const struct stock *stock)
{
    const char *found = "";

    for (const struct answer *a = pages->at; a < pages->at + pages->n; a++) {
        const json_t *rows = json_object_get(a->json, "settings");

        for (size_t i = 0; i < json_array_size(rows); i++) {
            const char *name = picture_text(json_array_get(rows, i), "name");
            const char *value = picture_text(json_array_get(rows, i), "configured");

            if (strcmp(name, stock->name) == 0 && *value != '\0' &&
                (*found == '\0' || is_stock(stock, found))) {
                found = value;
            }
        }
    }
    return found;
}

void
import_stock_sift(const struct change *ch, const struct patroni_file *file)
{
    struct polling polling = {.change = ch};
    const struct answers *pages = polling_ask_all(&polling, "/hawser/settings/node");

    for (const struct stock *s = STOCK; s < STOCK + HA_COUNT_OF(STOCK); s++) {
        const char *value = picture_text(json_object_get(file->settings, s->name), "value");
        const char *present = present_value(pages, s);

        if (!is_stock(s, value) || *present == '\0') {
            continue;
        }
        json_t *why =
            is_stock(s, present)
                ? json_string("this is initdb's default value, which this cluster already has")
                : json_sprintf(
                      named_format(
                          "%s is only initdb's default value, and would replace this cluster's "
                          "%s. To use it anyway, set it with hactl settings set"),
                      value,
                      present);

        (void)json_object_set_new(file->left_out, s->name, why);
        (void)json_object_del(file->settings, s->name);
    }
    polling_end(&polling);
}
