/*
 * A failover where commits were synchronous: who must be heard before it is known that the
 * successor has every acknowledged write. docs/internals/protocol.md, section 4; INV-9.
 */
#include "agent/core/failover/governor_sync.h"

#include <stddef.h>

#include "agent/core/replication/candidate.h"
#include "agent/core/replication/copies.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "base/require.h"
#include "store/state/sync.h"

/* Where commits were synchronous its disk must say so too: after a restart it could otherwise take
 * WAL of the old primary again, and that one finish a commit. */
bool
candidate_is_frozen(const struct core *core, const struct candidate *c)
{
    const struct state *s = &core->state;

    if (!c->is_fresh || (s->sync_count != 0 && c->status->frozen_epoch < s->sync_epoch)) {
        return false;
    }
    return c->status->frozen_reign == s->reign;
}

/* Its position counts: it takes no WAL from the old primary any more, and what it has is part of
 * the cluster's history. So does that of a member that fetches from another such one. */
static bool
is_heard(const struct core *core, const struct candidate *c)
{
    const struct state *s = &core->state;

    if (!c->is_fresh || c->member->kind != MEMBER_DATABASE || c->status->pg.run != PG_RUN_UP ||
        !c->status->pg.is_in_recovery || c->status->pg.sysid != s->sysid ||
        c->status->pg.timeline > s->timeline) {
        return false;
    }
    return candidate_is_frozen(core, c) || (core->governor.fetch_member == c->member->id &&
                                            c->status->frozen_epoch >= s->sync_epoch);
}

/* Its data left the cluster's history before the newest timeline, so it has confirmed no commit of
 * that one; and its disk keeps it from doing so later. */
static bool
has_confirmed_nothing(const struct core *core, const struct candidate *c)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = c->is_fresh ? &c->status->pg : NULL;
    const char *why;

    if (pg == NULL || pg->run != PG_RUN_STOPPED || c->status->frozen_epoch < s->sync_epoch ||
        pg->data == PG_DATA_EMPTY || pg->control_timeline >= s->timeline) {
        return false;
    }
    const enum rejoin_verdict verdict = rejoin_judge(s, pg, c->member->address, &why);

    return verdict == REJOIN_REWIND || verdict == REJOIN_CLONE;
}

/* The last holder that could acknowledge: it has all that it did, and was chosen because it had all
 * that was acknowledged before. A reign whose opening is not on record may have been served,
 * unless its holder gave it back because its WAL was too short. */
static uint64_t
owner(const struct state *s)
{
    const struct reign_row *row = state_reign(s, s->reign);

    if (!s->is_opened && s->final_lsn != 0 && s->final_lsn < s->position.appointed_lsn) {
        return state_timeline_writer(s);
    }
    return row == NULL ? 0 : row->holder;
}

bool
governor_needs_no_word(const struct core *core)
{
    const struct state *s = &core->state;
    uint64_t here = 0;

    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];

        if (p->address[0] != 0 && peer_is_fresh(core, p) && p->status.pg.run == PG_RUN_UP &&
            p->status.pg.is_in_recovery) {
            here |= sync_bit(s, p->status.id) & sync_alive(s);
        }
    }
    return s->sync_count == 0 || sync_size(here) >= sync_heard_needed(s);
}

/* The primary before the holder has written all WAL up to the fork. Its server does not start on
 * the newest timeline, so the log keeps the fork for the election after the way back. */
static bool
is_writer_before_here(const struct core *core,
                      const struct candidate *list,
                      size_t n,
                      const struct pg_facts *behind)
{
    const struct state *s = &core->state;
    const struct reign_row *row = state_timeline(s, behind->timeline);
    const struct candidate *c = row == NULL ? NULL : candidate_find(list, n, row->holder);

    return c != NULL && has_confirmed_nothing(core, c) && c->status->pg.data == PG_DATA_PRIMARY &&
           c->status->pg.lineage == behind->lineage &&
           lineage_extend(behind->lineage, behind->timeline, s->fork_lsn) == s->lineage;
}

/* The standbys that may have confirmed a commit of the holder, and do not report their WAL. */
static unsigned
count_unheard(const struct core *core, const struct candidate *list, size_t n)
{
    unsigned n_unheard = sync_lost(&core->state);

    for (const struct candidate *c = list; c < list + n; c++) {
        n_unheard += c->member->kind == MEMBER_DATABASE && c->member->id != core->state.holder &&
                     !is_heard(core, c) && !has_confirmed_nothing(core, c);
    }
    return n_unheard;
}

/* The record may rely on a new holder alone, until a standby has caught up with it. If every commit
 * has waited for more standbys than can have reached its timeline, it has acknowledged nothing.
 * Then what it was appointed with is enough. */
static bool
has_holder_acknowledged_nothing(const struct core *core,
                                const struct candidate *list,
                                size_t n,
                                const struct candidate *most)
{
    const struct state *s = &core->state;
    const unsigned n_unheard = count_unheard(core, list, n);

    /* Once its timeline is given up, it is one more member that cannot be heard. */
    if (!s->is_never_alone || n_unheard >= sync_least_confirmed(s) + state_is_accepting(s)) {
        return false;
    }
    if (s->holder == 0 && !state_is_accepting(s)) {
        return false;
    }
    if (s->is_opened) {
        return most->is_behind && (rejoin_shared_lsn(s, &most->status->pg) >= s->fork_lsn ||
                                   is_writer_before_here(core, list, n, &most->status->pg));
    }
    return most->status->pg.timeline == s->timeline && s->position.appointed_lsn != 0 &&
           most->status->pg.lsn >= s->position.appointed_lsn;
}

/* So many of the recorded set must be heard that one of them has any acknowledged write (INV-9); or
 * the last holder itself, which has them all unless its disk has lost some. */
bool
governor_is_sure(struct core *core,
                 struct effect_list *fx,
                 const struct candidate *list,
                 size_t n,
                 const struct candidate **most)
{
    const struct state *s = &core->state;
    const uint32_t needed = sync_heard_needed(s);
    bool is_owner_heard = false;
    bool is_wal_missing = false;
    uint64_t heard = 0;
    uint64_t diverged = 0;

    REQUIRE(s->sync_count != 0, "INV-9: an asynchronous record proves nothing");
    *most = NULL;
    for (size_t i = 0; i < n; i++) {
        const struct candidate *c = &list[i];

        if (has_confirmed_nothing(core, c)) {
            diverged |= sync_bit(s, c->member->id) & sync_alive(s);
        }
        if (!is_heard(core, c)) {
            continue;
        }
        heard |= sync_bit(s, c->member->id) & sync_alive(s);
        is_owner_heard |= c->member->id == owner(s) && !c->status->has_lost_wal;
        if (*most == NULL || candidate_has_more(&c->status->pg, &(*most)->status->pg)) {
            *most = c;
        }
    }
    /* The word of a standby does not count while WAL is missing that it once had. */
    for (const struct candidate *c = list; *most != NULL && c < list + n; c++) {
        if (copies_replayed_lsn(core, c) > (*most)->status->pg.lsn) {
            heard &= ~sync_bit(s, c->member->id);
            is_wal_missing = true;
        }
    }
    /* What those confirmed of older timelines lies before the fork. */
    if (*most != NULL && (*most)->status->pg.timeline == s->timeline &&
        (*most)->status->pg.lineage == s->lineage && (*most)->status->pg.lsn >= s->fork_lsn) {
        heard |= diverged;
        /* Each commit of a new holder has waited for `sync_floor` standbys. If fewer are unheard,
         * one that is heard has the commit, so the holder's own word adds nothing. */
        if (s->is_opened && !is_wal_missing && count_unheard(core, list, n) < s->sync_floor) {
            heard |= sync_bit(s, s->holder) & sync_alive(s);
        }
    }
    if (*most != NULL && (is_owner_heard || sync_size(heard) >= needed ||
                          has_holder_acknowledged_nothing(core, list, n, *most))) {
        return true;
    }
    governor_explain(core,
                     fx,
                     RULE_COMMITS_UNACCOUNTED,
                     sync_size(heard),
                     sync_size(s->sync_set) + s->sync_lost,
                     needed);
    return false;
}
