#include "agent/postgres/common/pg_rounds.h"

#include "agent/postgres/common/pg_context.h"

#define PAUSE_MS 500 /* between two rounds; doubles with each one that fails */
#define DOUBLINGS_MAX 7
#define BLIND_MS 4000     /* between two rounds where no pulse page tells of changes */
#define STILL_MS 400      /* without a change, before a round looks at one */
#define STILL_MAX_MS 2000 /* so long at most that is waited for */

static bool
differ(struct pulse_changes a, struct pulse_changes b)
{
    return a.n_access != b.n_access || a.n_lookup != b.n_lookup;
}

void
pg_rounds_on_look(struct pg_rounds *r, const struct postgres *pg)
{
    const uint64_t now_ms = uv_now(pg->config.loop);

    if (differ(r->newest, pg->look.changes)) {
        r->first_change_ms = differ(r->changes, r->newest) ? r->first_change_ms : now_ms;
        r->last_change_ms = now_ms;
        r->newest = pg->look.changes;
    }
}

/* A script is left to finish. One that drops a role or a database and creates it again, such as a
 * restore with --clean, would fail if the agent created it in between. */
static bool
has_settled_change(const struct pg_rounds *r, uint64_t now_ms)
{
    return differ(r->changes, r->newest) &&
           (now_ms - r->last_change_ms >= STILL_MS || now_ms - r->first_change_ms >= STILL_MAX_MS);
}

bool
pg_rounds_is_due(const struct pg_rounds *r, const struct postgres *pg)
{
    const uint64_t now_ms = uv_now(pg->config.loop);

    if (now_ms < r->free_at_ms || pg->facts.run != PG_RUN_UP || pg->facts.is_in_recovery ||
        pg->look.is_refused) {
        return false;
    }
    return !r->is_current || has_settled_change(r, now_ms) ||
           (r->has_failed && now_ms - r->free_at_ms >= (uint64_t)PAUSE_MS << r->n_failures) ||
           (pg->look.beats == 0 && now_ms - r->free_at_ms >= BLIND_MS);
}

void
pg_rounds_begin(struct pg_rounds *r, const struct postgres *pg)
{
    r->changes = pg->look.changes;
    r->is_current = true;
    r->has_failed = false;
}

void
pg_rounds_end(struct pg_rounds *r, const struct postgres *pg)
{
    r->n_failures = r->has_failed ? r->n_failures + (r->n_failures < DOUBLINGS_MAX) : 0;
    r->free_at_ms = uv_now(pg->config.loop) + PAUSE_MS;
}
