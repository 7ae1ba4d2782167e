/*
 * Whom the commits of this member wait for: what the policy wishes, what PostgreSQL was told.
 * The order in which one becomes the other is in rules_sync.c.
 */
#include "agent/core/replication/sync_wish.h"

#include <string.h>

#include "agent/core/membership/succession.h"
#include "agent/core/replication/rules_sync.h"
#include "agent/core/view/tags.h"
#include "base/require.h"
#include "store/state/admission.h"
#include "store/state/sync.h"
#include "store/state/voters.h"

#define AWAY_MS 3000               /* one that is gone or silent is waited for so long */
#define JOIN_LAG_BYTES (16U << 20) /* a standby further behind would hold up every commit */

/* One that has become a reader is a stranger here, like one that was removed. */
static uint64_t
bit_at(const struct state *s, const char *address)
{
    const struct member *m = state_member_at(s, address);

    return m == NULL || !member_votes(m) ? 0 : 1ULL << (m - s->members);
}

static bool
is_named(const struct sync_names *names, const char *address)
{
    for (uint32_t i = 0; i < names->n; i++) {
        if (strcmp(names->address[i], address) == 0) {
            return true;
        }
    }
    return false;
}

struct sync_rule
sync_told(const struct core *core, const struct sync_names *names)
{
    struct sync_rule rule = {.count = names->count};

    for (uint32_t i = 0; i < names->n; i++) {
        const uint64_t bit = bit_at(&core->state, names->address[i]);

        rule.set |= bit;
        rule.n_strangers += bit == 0;
    }
    return rule;
}

bool
sync_is_applied(const struct core *core)
{
    return core->sync.seen.version == core->sync.told.version;
}

/* While parts of the server use the rule before, who answers may be in either, and any part may
 * take the lower count. */
struct sync_rule
sync_weakest(const struct core *core)
{
    const struct sync_names *before = &core->sync.before;
    struct sync_rule rule = sync_told(core, &core->sync.told);

    if (sync_is_applied(core)) {
        return rule;
    }
    rule.set |= sync_told(core, before).set;
    rule.count = before->count < rule.count ? before->count : rule.count;
    for (uint32_t i = 0; i < before->n; i++) {
        rule.n_strangers += bit_at(&core->state, before->address[i]) == 0 &&
                            !is_named(&core->sync.told, before->address[i]);
    }
    return rule;
}

/* It streams, and has nearly everything. */
static bool
is_close(const struct core *core, const char *address)
{
    const struct pg_sync *seen = &core->sync.seen;

    for (uint32_t i = 0; i < seen->n; i++) {
        if (strcmp(seen->standbys[i].address, address) == 0) {
            return seen->standbys[i].flush_lsn + JOIN_LAG_BYTES >= seen->lsn;
        }
    }
    return false;
}

static bool
was_streaming_lately(const struct core *core, size_t i)
{
    const bool is_same = core->sync.streamed_id[i] == core->state.members[i].id;
    const struct mono since = core->sync.since;
    const struct mono seen = core->sync.streamed_at[i];

    return mono_sub(core->now, since) <= AWAY_MS ||
           (is_same && mono_sub(core->now, seen) <= AWAY_MS);
}

static uint32_t
least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* An outgoing member is removed once no commit counts on it. Commits count on it until its
 * successor has caught up, and while too few of the other standbys stream. */
static uint64_t
eligible(const struct core *core)
{
    const struct state *s = &core->state;
    uint64_t set = 0;
    uint64_t outgoing = 0;
    uint64_t streaming = 0;

    for (size_t i = 0; i < state_slots(s); i++) {
        const struct member *m = &s->members[i];

        if (!member_is_current(m) || m->kind != MEMBER_DATABASE || m->id == core->durable.id ||
            admission_is_expelled(s, m->address) || tags_forbid_sync(core, m)) {
            continue;
        }
        if (succession_is_outgoing(s, m) && succession_awaited(core, m) == NULL) {
            outgoing |= 1ULL << i;
        } else {
            set |= 1ULL << i;
        }
        streaming |= (uint64_t)was_streaming_lately(core, i) << i;
    }
    const bool is_short = sync_size(set & streaming) < least(sync_count_wanted(s), sync_size(set));

    return is_short ? set | (outgoing & streaming) : set;
}

/* Members that get a base backup, or are starting after one. They confirm nothing, and an election
 * would wait in vain to hear their position. */
static uint64_t
without_data(const struct core *core, uint64_t told)
{
    uint64_t set = 0;

    for (size_t i = 0; i < state_slots(&core->state); i++) {
        const struct member *m = &core->state.members[i];
        const struct peer_view *p = core_peer(core, m->id);

        if (p != NULL && p->is_heard && p->status.pg.run != PG_RUN_UP &&
            ((told >> i & 1) == 0 || succession_is_copying(core, m))) {
            set |= 1ULL << i;
        }
    }
    return set;
}

/* Those that a commit can count on now. */
static uint64_t
present(const struct core *core, uint64_t told)
{
    uint64_t set = 0;

    for (size_t i = 0; i < state_slots(&core->state); i++) {
        const struct member *m = &core->state.members[i];
        const bool is_told = (told >> i & 1) != 0;
        const bool may_join = is_close(core, m->address) && !core->sync.replays[i].holds_commits_up;

        if (was_streaming_lately(core, i) && (is_told || may_join)) {
            set |= 1ULL << i;
        }
    }
    return set;
}

/* Up to `count` members, those of `more` that are in `first` before the others. */
static uint64_t
fill_up(uint64_t set, uint64_t first, uint64_t more, uint32_t count)
{
    for (uint64_t from = first & more;; from = more) {
        for (size_t i = 0; i < HA_MEMBER_SLOTS && sync_size(set) < count; i++) {
            set |= from & 1ULL << i;
        }
        if (from == more) {
            return set;
        }
    }
}

struct sync_rule
sync_wish(const struct core *core)
{
    const uint8_t mode = sync_mode_in_force(&core->state);
    struct sync_rule rule = {0};

    if (mode == SYNC_OFF) {
        return rule;
    }
    const uint32_t wanted = sync_count_wanted(&core->state);
    const uint64_t told = sync_told(core, &core->sync.told).set;
    const uint64_t all = eligible(core);

    rule.set = all & (mode == SYNC_QUORUM ? ~without_data(core, told) : present(core, told));
    if (mode != SYNC_ON) {
        rule.set = fill_up(rule.set, told, all, wanted);
    }
    rule.count = least(wanted, sync_size(rule.set));
    if (rule.count == 0 && mode != SYNC_ON) {
        rule.count = 1; /* of nobody: every commit waits */
    }
    return rule;
}

static struct sync_rule
first_covered(const struct core *core)
{
    const struct state *s = &core->state;
    const uint64_t own = sync_bit(s, core->durable.id);
    const uint64_t alive = sync_alive(s);
    struct sync_rule rule = {0};
    uint32_t n_sure;

    if (s->declaration.sync != SYNC_OFF) {
        rule.set = eligible(core);
        rule.count = least(sync_count_wanted(s), sync_size(rule.set));
        if (rule.count == 0 && sync_needs_standby(s)) {
            rule.count = 1;
        }
    }
    if (sync_is_covered(s, core->durable.id, &rule)) {
        return rule;
    }
    /* The wish would count on members of whom nothing is known; those on record do until it is
     * their turn. Not covered means that there are enough of them. */
    n_sure = ((alive & own) != 0) + sync_lost(s);
    ENSURE(s->sync_count > n_sure, "INV-9: a record that covers no wish needs a standby");
    return (struct sync_rule){.set = alive & ~own, .count = s->sync_count - n_sure};
}

/* An election relies on the floor, so those on record make up for it until the record changes. */
struct sync_rule
sync_first(const struct core *core)
{
    const struct state *s = &core->state;
    struct sync_rule rule = first_covered(core);

    if (core_is_holder(core) && rule.count < s->sync_floor) {
        rule.set |= sync_alive(s) & ~sync_bit(s, core->durable.id);
        rule.count = s->sync_floor;
    }
    return rule;
}
