#include "agent/api/activity/activity_filter.h"

#include <string.h>

#include "base/require.h"

static bool
has_text(const json_t *row, const char *key, const char *wanted)
{
    const char *text = json_string_value(json_object_get(row, key));

    return text != NULL && strcmp(text, wanted) == 0;
}

/* A queue or a limit belongs to an application if one of its sessions does. A part of the server
 * that could not be read concerns every application. */
static bool
concerns(const json_t *row, const char *name)
{
    const json_t *parts = json_object_get(row, "sessions");

    if (has_text(row, "kind", "server") ||
        (json_object_get(row, "why") != NULL && json_is_null(json_object_get(row, "database")))) {
        return true;
    }
    parts = parts != NULL ? parts : json_object_get(row, "holders");
    for (size_t i = 0; i <= json_array_size(parts); i++) {
        const json_t *part = i == 0 ? row : json_array_get(parts, i - 1);

        if (has_text(part, "database", name) || has_text(part, "role", name) ||
            has_text(part, "name", name) || has_text(part, "query_id", name)) {
            return true;
        }
    }
    return false;
}

static size_t
keep_rows(json_t *list, const char *name)
{
    for (size_t i = json_array_size(list); i-- > 0;) {
        if (!concerns(json_array_get(list, i), name)) {
            (void)json_array_remove(list, i);
        }
    }
    return json_array_size(list);
}

bool
activity_filter_keep(const json_t *server, const char *name)
{
    static const char *const LISTS[] = {"connections", "queues", "running", "statements", "tables"};
    size_t n_kept = 0;

    for (size_t i = 0; i < HA_COUNT_OF(LISTS); i++) {
        n_kept += keep_rows(json_object_get(server, LISTS[i]), name);
    }
    (void)keep_rows(json_object_get(server, "unread"), name);
    return n_kept > 1; /* the server's own limit is always kept */
}
