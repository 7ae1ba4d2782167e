#include "agent/postgres/process/pg_progress.h"

#include <stdlib.h>
#include <string.h>

bool
pg_progress_take(struct pg_progress *p, const char *line, uint64_t now_ms)
{
    char *end = NULL;
    const uint64_t done = 1024 * strtoull(line, &end, 10);

    if (end == line || *end != '/') {
        return false;
    }
    line = end + 1;
    const uint64_t total = 1024 * strtoull(line, &end, 10);

    if (end == line || strncmp(end, " kB", 3) != 0) {
        return false;
    }
    if (p->since_ms == 0 || done < p->done_bytes) { /* the next repository begins at 0 again */
        *p = (struct pg_progress){.since_ms = now_ms, .since_bytes = done};
    } else if (now_ms > p->since_ms) {
        p->rate = (done - p->since_bytes) * 1000 / (now_ms - p->since_ms);
    }
    p->done_bytes = done;
    p->total_bytes = total;
    return true;
}
