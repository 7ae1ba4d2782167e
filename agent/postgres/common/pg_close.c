#include "agent/postgres/common/pg_close.h"

#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_parts.h"
#include "base/require.h"
#include "base/system/beat_timers.h"

void
pg_close_free(struct postgres *pg)
{
    pg_parts_free(pg);
    free(pg->memory);
    free(pg->tool.output);
    free(pg);
}

void
pg_close_hold(struct postgres *pg)
{
    pg->closing.n_held++;
}

void
pg_close_release(struct postgres *pg)
{
    pg->closing.n_held--;
    if (pg->closing.n_held == 0 && pg->closing.is_begun) {
        const struct pg_closing closing = pg->closing;

        pg_close_free(pg);
        closing.closed(closing.data);
    }
}

static void
on_handle_closed(uv_handle_t *handle)
{
    pg_close_release(handle->data);
}

void
pg_close_handle(struct postgres *pg, uv_handle_t *handle)
{
    pg_close_hold(pg);
    beat_timers_remove(handle);
    uv_close(handle, on_handle_closed);
}

void
pg_close_begin(struct postgres *pg, void (*closed)(void *data), void *data)
{
    pg_close_hold(pg); /* until pg_close_step() has closed the parts */
    pg->closing.is_begun = true;
    pg->closing.closed = closed;
    pg->closing.data = data;
}

/* All that runs must be gone before anything is freed: called again at each end of something. */
void
pg_close_step(struct postgres *pg)
{
    for (size_t i = 0; i < PG_JOB_KINDS; i++) {
        if (pg->jobs[i] != NULL) {
            return;
        }
    }
    if (pg->postmaster.child != NULL || pg->tool.child != NULL || pg->controldata != NULL ||
        uv_is_closing((uv_handle_t *)&pg->op.timer)) {
        return;
    }
    pg_parts_stop(pg);
    pg_parts_close(pg);
    pg_close_handle(pg, (uv_handle_t *)&pg->report.timer);
    pg_close_handle(pg, (uv_handle_t *)&pg->op.timer);
    pg_close_release(pg);
}
