#include "tools/hapool/pgbouncer/oldest.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

static int64_t
first_seen(const struct oldest *oldest, const char *key, int64_t now)
{
    for (unsigned i = 0; i < oldest->n; i++) {
        if (strcmp(oldest->running[i].key, key) == 0) {
            return oldest->running[i].seen_at;
        }
    }
    return now;
}

int64_t
oldest_look(struct oldest *oldest, struct console *console, int64_t now)
{
    static struct oldest next;
    struct err err = {0};
    PGresult *rows = NULL;
    int64_t earliest = INT64_MAX;

    if (console_run(console, "SHOW SERVERS", &rows, &err) != HA_OK) {
        return 0; /* the hold will show whether this PgBouncer is quiet */
    }
    next.n = 0;
    for (int i = 0; i < PQntuples(rows) && next.n < OLDEST_MAX; i++) {
        struct running *r = &next.running[next.n];

        if (strcmp(console_field(rows, i, "state"), "active") != 0) {
            continue;
        }
        (void)snprintf(r->key,
                       sizeof r->key,
                       "%s %s %s",
                       console_field(rows, i, "ptr"),
                       console_field(rows, i, "link"),
                       console_field(rows, i, "request_time"));
        r->seen_at = first_seen(oldest, r->key, now);
        earliest = MIN(earliest, r->seen_at);
        next.n++;
    }
    PQclear(rows);
    oldest->n = next.n;
    memcpy(oldest->running, next.running, next.n * sizeof next.running[0]);
    return next.n == 0 ? 0 : earliest;
}
