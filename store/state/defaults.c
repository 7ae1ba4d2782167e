#include "store/state/defaults.h"

#include "store/state/sync.h"

static void
count_member(struct member_counts *counts, uint8_t kind, bool is_nosync)
{
    counts->n_voters += kind != MEMBER_READER;
    counts->n_databases += kind == MEMBER_DATABASE;
    counts->n_nosync += kind == MEMBER_DATABASE && is_nosync;
}

struct member_counts
defaults_count(const struct state *s, const struct declaration *d)
{
    struct member_counts counts = {0};

    for (const struct member_spec *spec = d->members; spec < d->members + d->n_members; spec++) {
        const struct member *m = s == NULL ? NULL : state_member_at(s, spec->address);

        count_member(&counts, spec->kind, m != NULL && m->is_nosync);
    }
    return counts;
}

static bool
can_fail_over(struct member_counts counts)
{
    return counts.n_voters >= 3 && counts.n_databases >= 2;
}

uint8_t
defaults_sync(struct member_counts counts)
{
    if (!can_fail_over(counts)) {
        return SYNC_OFF;
    }
    /* The primary, the standbys that `quorum` waits for, and one to spare. */
    const unsigned n_needed = 1 + (counts.n_voters - 1) / 2 + 1;

    return counts.n_databases - counts.n_nosync >= n_needed ? SYNC_QUORUM : SYNC_ON;
}

uint8_t
defaults_failover(struct member_counts counts, uint8_t sync)
{
    return can_fail_over(counts) && sync != SYNC_OFF ? FAILOVER_AUTO : FAILOVER_DECLARED;
}

/* A member that joins gets its vote when it has copied the data. A founder has it from the start,
 * so the record of synchronous standbys must show that enough of them confirm commits. */
static bool
have_standbys_caught_up(const struct state *s)
{
    struct member_counts joined = {0};

    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        if (member_is_current(m)) {
            count_member(&joined, m->kind, m->is_nosync);
        }
    }
    return defaults_sync(joined) == SYNC_QUORUM && s->sync_count >= sync_count_safe(s);
}

uint8_t
defaults_sync_now(const struct state *s, const struct declaration *d)
{
    const uint8_t mode = defaults_sync(defaults_count(s, d));

    return mode == SYNC_QUORUM && s->declaration.sync < SYNC_QUORUM && !have_standbys_caught_up(s)
               ? (uint8_t)SYNC_ON
               : mode;
}
