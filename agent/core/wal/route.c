#include "agent/core/wal/route.h"

#include "agent/core/membership/links.h"
#include "agent/core/replication/copies.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

struct search {
    const struct core *core;
    const struct candidate *list;
    size_t n;
    const struct candidate *most;
    const uint64_t *avoided; /* or NULL */
};

/* Only a voter that hears Raft's leader learns that it is to fetch. */
static bool
can_relay(const struct core *core, const struct candidate *c)
{
    return member_votes(c->member) && candidate_can_send(core, c) &&
           c->status->pg.replay == PG_REPLAY_RUNS && !candidate_misses_leader(core, c);
}

static bool
can_copy(const struct search *s, const struct candidate *fetcher, const struct candidate *source)
{
    const struct member *first = s->core->state.members;

    return links_connect(s->core, fetcher->status, source->status) &&
           (s->avoided == NULL ||
            (s->avoided[fetcher->member - first] >> (source->member - first) & 1) == 0);
}

/* A member with all the WAL from which `fetcher` can copy, or NULL. */
static const struct candidate *
find_source(const struct search *s, const struct candidate *fetcher)
{
    if (can_copy(s, fetcher, s->most)) {
        return s->most;
    }
    for (const struct candidate *c = s->list; c < s->list + s->n; c++) {
        if (candidate_can_send(s->core, c) &&
            !candidate_has_more(&s->most->status->pg, &c->status->pg) && can_copy(s, fetcher, c)) {
            return c;
        }
    }
    return NULL;
}

/* A breadth-first search from `to`, which lacks WAL. The hop at the far end comes first. */
static bool
find_hop(const struct search *s, const struct candidate *to, struct hop *out)
{
    const struct candidate *queue[HA_MEMBER_SLOTS] = {to};
    uint64_t seen = sync_bit(&s->core->state, to->member->id);
    size_t n_queued = 1;

    for (size_t i = 0; i < n_queued; i++) {
        const struct candidate *source = find_source(s, queue[i]);

        if (source != NULL) {
            *out = (struct hop){queue[i]->member, source->member};
            return true;
        }
        for (const struct candidate *c = s->list; c < s->list + s->n; c++) {
            const uint64_t bit = sync_bit(&s->core->state, c->member->id);

            if ((seen & bit) == 0 && can_relay(s->core, c) && can_copy(s, queue[i], c)) {
                seen |= bit;
                queue[n_queued++] = c;
            }
        }
    }
    return false;
}

void
route_mark(const struct core *core, struct candidate *list, size_t n)
{
    struct search s = {.core = core, .list = list, .n = n};
    struct hop hop;

    for (struct candidate *c = list; c < list + n; c++) {
        if (c->unfit == NULL) {
            s.most = s.most != NULL ? s.most : copies_fullest(core, list, n, c);
            c->lacks_route =
                candidate_has_more(&s.most->status->pg, &c->status->pg) && !find_hop(&s, c, &hop);
        }
    }
}

bool
route_next_hop(const struct core *core,
               const struct candidate *to,
               const struct candidate *most,
               const uint64_t avoided[HA_MEMBER_SLOTS],
               struct hop *out)
{
    struct candidate all[HA_MEMBER_SLOTS];
    const struct search s = {core, all, candidates_list_all(core, all), most, avoided};

    *out = (struct hop){to->member, most->member};
    return find_hop(&s, to, out);
}

const struct candidate *
route_mile_carrier(const struct core *core,
                   const struct candidate *list,
                   size_t n,
                   const struct candidate *to)
{
    const struct candidate *writer = candidate_find(list, n, state_timeline_writer(&core->state));

    if (writer == NULL || !writer->is_fresh || links_connect(core, to->status, writer->status)) {
        return to;
    }
    for (const struct candidate *c = list; c < list + n; c++) {
        if (c != writer && can_relay(core, c) && links_connect(core, c->status, writer->status) &&
            links_connect(core, c->status, to->status)) {
            return c;
        }
    }
    return to;
}
