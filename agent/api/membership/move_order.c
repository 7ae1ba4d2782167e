#include "agent/api/membership/move_order.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/system/address.h"

#define ID_DIGITS 16

static uint64_t
id_of(const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));

    return text != NULL && strlen(text) == ID_DIGITS &&
                   strspn(text, "0123456789abcdef") == ID_DIGITS
               ? strtoull(text, NULL, 16)
               : 0;
}

static bool
read_rest(const json_t *o, struct move_order *out)
{
    const json_t *members = json_object_get(o, "members");
    const json_int_t start = json_integer_value(json_object_get(o, "start"));
    const json_int_t term = json_integer_value(json_object_get(o, "term"));
    bool is_good = start > 0 && term > 0 && json_array_size(members) <= HA_MEMBERS_MAX;

    out->source = id_of(o, "source");
    out->start = (uint64_t)start;
    out->term = (uint64_t)term;
    for (; is_good && out->move.n < json_array_size(members); out->move.n++) {
        const json_t *m = json_array_get(members, out->move.n);
        const char *address = json_string_value(json_object_get(m, "address"));
        struct move_row *row = &out->move.rows[out->move.n];

        row->id = id_of(m, "id");
        is_good = row->id != 0 && address != NULL && address_normalise(address, row->to);
    }
    return is_good && out->source != 0 && out->move.n > 0;
}

int
move_order_parse(const char *text, size_t len, struct move_order *out, struct err *err)
{
    json_t *o = json_loadb(text, len, JSON_REJECT_DUPLICATES, NULL);

    memset(out, 0, sizeof *out);
    out->id = id_of(o, "id");
    const bool is_good = out->id != 0 && (json_object_size(o) == 1 || read_rest(o, out));

    json_decref(o);
    return is_good ? HA_OK
                   : err_set(err,
                             HA_EINVAL,
                             "the request body must be a JSON object with \"id\" alone, or also "
                             "with \"source\", \"start\", \"term\" and \"members\"");
}
