#include "agent/core/view/picture.h"

#include <string.h>

#include "agent/core/view/readers.h"
#include "agent/core/view/tags.h"
#include "store/state/listing.h"
#include "store/state/voters.h"

/* What an agent knows of itself, at this very moment; its last message may be 100 ms old. */
static struct status
own_status(const struct picture *p)
{
    const struct core *core = p->core;
    struct status st = core->status;

    st.id = core->durable.id;
    st.generation = core->state.generation;
    st.members_generation = core->state.members_generation;
    st.reign = core->state.reign;
    st.holder = core->state.holder;
    st.lease_left_ms = p->has_lease ? (int32_t)mono_sub(core->lease.deadline, p->now) : 0;
    st.frozen_reign = core->standby.frozen_reign;
    st.raft_term = core->raft.term;
    st.raft_leader = core->raft.leader;
    st.raft_role = core->raft.role;
    st.raft_applied = core->state_index;
    st.declared = listing_digest(&core->state, &core->config.declaration);
    tags_say(core, &st);
    st.sync = core->sync.phase;
    st.n_sync = core->sync.n_streaming;
    st.is_closed = core->sync.is_closed;
    st.rule = core->rule;
    memcpy(st.why, core->why, sizeof st.why);
    memcpy(st.name, core->config.name, sizeof st.name);
    st.pg = core->pg;
    return st;
}

static const struct peer_view *
find_peer(const struct core *core, const char *address)
{
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        if (core->peers[i].address[0] != 0 && strcmp(core->peers[i].address, address) == 0) {
            return &core->peers[i];
        }
    }
    return NULL;
}

static bool
is_open(const struct picture_member *m, const struct core *core)
{
    const struct state *s = &core->state;

    return m->is_fresh && m->id != 0 && m->id == s->holder && !s->is_vacant &&
           m->status.lease_left_ms > 0 && core_suits_holder(core, &m->status.pg);
}

static void
add_member(struct picture *p, const char *address, uint8_t kind, uint64_t id, const char *name)
{
    const struct core *core = p->core;
    struct picture_member *m = &p->members[p->n++];

    memset(m, 0, sizeof *m);
    m->address = address;
    m->kind = kind;
    m->id = id;
    m->is_self = strcmp(address, core->config.address) == 0;
    if (m->is_self) {
        m->is_known = true;
        m->is_fresh = true;
        m->status = own_status(p);
    } else {
        const struct peer_view *peer = find_peer(core, address);

        m->is_unwatched = id != 0 && !peer_is_fresh(core, peer) &&
                          !core_watches(core, state_member(&core->state, id));
        if (peer != NULL && peer->is_heard && !m->is_unwatched) {
            m->is_known = true;
            m->status = peer->status;
            m->age_ms = mono_sub(p->now, peer->heard_at);
            m->is_fresh = peer_is_fresh(core, peer);
            /* The deadline has come nearer since the message was sent. */
            m->status.lease_left_ms = m->age_ms >= m->status.lease_left_ms
                                          ? 0
                                          : m->status.lease_left_ms - (int32_t)m->age_ms;
        }
    }
    m->name = name[0] != 0                            ? name
              : m->is_known && m->status.name[0] != 0 ? m->status.name
                                                      : address;
    m->is_leader = is_open(m, core) && !m->status.pg.is_in_recovery;
    m->is_standby_leader = is_open(m, core) && m->status.pg.is_in_recovery && core->state.is_opened;
}

static bool
comes_before(const struct picture_member *a, const struct picture_member *b)
{
    const int by_name = strcmp(a->name, b->name);

    return by_name != 0 ? by_name < 0 : strcmp(a->address, b->address) < 0;
}

/* A name that lies inside the member moves along with it. */
static void
swap(struct picture_member *a, struct picture_member *b)
{
    const bool is_a_inside = a->name == a->status.name;
    const bool is_b_inside = b->name == b->status.name;
    const struct picture_member was = *a;

    *a = *b;
    *b = was;
    a->name = is_b_inside ? a->status.name : a->name;
    b->name = is_a_inside ? b->status.name : b->name;
}

static void
sort_members(struct picture *p)
{
    for (size_t i = 1; i < p->n; i++) {
        for (size_t k = i; k > 0 && comes_before(&p->members[k], &p->members[k - 1]); k--) {
            swap(&p->members[k], &p->members[k - 1]);
        }
    }
}

/* How far everybody is behind the leader, or behind the last word of the holder. */
static void
measure_lags(struct picture *p)
{
    const struct state *s = &p->core->state;
    const struct picture_member *ahead = p->leader != NULL ? p->leader : p->standby_leader;

    for (size_t i = 0; ahead == NULL && i < p->n; i++) {
        const struct picture_member *m = &p->members[i];

        if (m->id != 0 && m->id == s->holder && m->is_known && !m->status.pg.is_in_recovery) {
            ahead = m;
        }
    }
    for (size_t i = 0; i < p->n; i++) {
        struct picture_member *m = &p->members[i];
        const struct pg_facts *pg = &m->status.pg;

        if (ahead == NULL || m == ahead || ahead->status.pg.lsn == 0 || !m->is_known ||
            !kind_has_database(m->kind) || pg->lsn == 0) {
            continue;
        }
        const uint64_t lsn = ahead->status.pg.lsn;
        m->has_lag = true;
        m->lag = lsn > pg->lsn ? lsn - pg->lsn : 0;
        m->replay_lag = lsn > pg->replay_lsn ? lsn - pg->replay_lsn : 0;
    }
}

void
picture_of_core(struct picture *p, const struct core *core, struct mono now, uint64_t wall_ms)
{
    const struct declaration *d = &core->config.declaration;

    p->core = core;
    p->now = now;
    p->wall_ms = wall_ms;
    p->view = NULL;
    p->n = 0;
    p->self = NULL;
    p->leader = NULL;
    p->standby_leader = NULL;
    p->has_lease = core_has_lease(core) && mono_before(now, core->lease.deadline);
    p->is_leader = p->has_lease && core_suits_holder(core, &core->pg) && !core->pg.is_in_recovery;
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        const struct member *m = &core->state.members[i];

        if (member_is_current(m)) {
            add_member(p, m->address, m->kind, m->id, m->name);
        }
    }
    for (size_t i = 0; core->state.members_generation == 0 && p->n < d->n_members; i++) {
        add_member(p, d->members[i].address, d->members[i].kind, 0, "");
    }
    sort_members(p);
    for (size_t i = 0; i < p->n; i++) {
        if (p->members[i].is_self) {
            p->self = &p->members[i];
        }
        if (p->members[i].is_leader) {
            p->leader = &p->members[i];
        }
        if (p->members[i].is_standby_leader) {
            p->standby_leader = &p->members[i];
        }
    }
    p->is_standby_leader = p->self != NULL && p->self->is_standby_leader;
    measure_lags(p);
}

const struct picture_member *
picture_member_at(const struct picture *p, const char *address)
{
    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        if (strcmp(m->address, address) == 0) {
            return m;
        }
    }
    return NULL;
}
