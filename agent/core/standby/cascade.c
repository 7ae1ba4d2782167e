#include "agent/core/standby/cascade.h"

#include <string.h>

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/view/readers.h"
#include "store/state/admission.h"
#include "store/state/sync.h"

#define GOOD_MS 2000 /* a standby whose WAL was removed seems to stream for a moment at each try */
#define CUT_MS 5000  /* without a stream from an upstream that looks sound */
#define AGAIN_MS 10000
#define DOUBLINGS_MAX 5

/* The recent status of the member at that address, or NULL. */
static const struct status *
status_at(const struct core *core, const char *address)
{
    const struct member *m = state_member_at(&core->state, address);
    const struct peer_view *p = m == NULL ? NULL : core_peer(core, m->id);

    return m != NULL && peer_is_fresh(core, p) && p->status.id == m->id ? &p->status : NULL;
}

/* Standbys that stream from each other in a circle all look well. A circle is refused when it is
 * declared, but two members can go by different versions of the tags for a while. */
static bool
is_fed_by_primary(const struct core *core, const struct status *st)
{
    for (size_t hops = 0; st != NULL && hops < HA_MEMBERS_MAX; hops++) {
        if (st->id == core->state.holder) {
            return true;
        }
        if (st->pg.run != PG_RUN_UP || !st->pg.is_streaming) {
            return false;
        }
        const struct status *next = status_at(core, st->pg.upstream);

        if (next == NULL && core_is_reader_at(core, st->pg.upstream)) {
            return st->depth != 0; /* that one is not heard here */
        }
        st = next;
    }
    return false;
}

/* What is wrong with the upstream itself, or NULL. It must be on the newest recorded timeline: WAL
 * of any other could lead this standby out of the cluster's history (INV-10). */
static const char *
fault(const struct core *core)
{
    const struct state *s = &core->state;
    const struct status *st = status_at(core, core->config.upstream);

    if (state_member_at(s, core->config.upstream) == NULL ||
        admission_is_expelled(s, core->config.upstream)) {
        return "is not a member";
    }
    if (st == NULL) {
        return "does not respond";
    }
    if (st->is_leaving || st->id == s->handover) {
        return "is changing its role";
    }
    if (!st->pg.is_in_recovery || !is_fed_by_primary(core, st)) {
        return "is not replicating";
    }
    if (st->pg.sysid != s->sysid || st->pg.timeline != s->timeline ||
        !rejoin_is_of_ledger(s, st->pg.timeline, st->pg.lineage)) {
        return "is on another timeline";
    }
    if (st->pg.lacks_snapshot || st->health > HEALTH_WELL) {
        return "does not accept connections";
    }
    return NULL;
}

/* The upstream looks sound and sends nothing: the way there is cut, or it lacks the WAL. */
static void
watch_stream(struct core *core)
{
    struct cascade *c = &core->cascade;
    const bool is_followed =
        core->pg.run == PG_RUN_UP && strcmp(core->pg.upstream, core->config.upstream) == 0;
    const bool is_steady = core->pg.is_streaming && core->standby.streamed_since.ms != 0 &&
                           mono_sub(core->now, core->standby.streamed_since) >= GOOD_MS;

    if (is_followed && is_steady) {
        c->n_failures = 0;
    }
    /* PostgreSQL asks for WAL only when it has replayed what it has. */
    if (!is_followed || is_steady || !rebuild_sees_primary(core) ||
        mono_sub(core->now, core->standby.had_wal_at) < GOOD_MS) {
        c->cut_since = (struct mono){0};
    } else if (c->cut_since.ms == 0) {
        c->cut_since = core->now;
    } else if (mono_sub(core->now, c->cut_since) >= CUT_MS) {
        c->cut_since = (struct mono){0};
        c->again_at = mono_add(core->now, (int64_t)AGAIN_MS << c->n_failures);
        c->n_failures += c->n_failures < DOUBLINGS_MAX;
    }
}

void
cascade_watch(struct core *core)
{
    struct cascade *c = &core->cascade;

    if (strcmp(c->tried, core->config.upstream) != 0) {
        *c = (struct cascade){0};
        memcpy(c->tried, core->config.upstream, sizeof c->tried);
    }
    if (c->tried[0] == 0) {
        return;
    }
    if (fault(core) != NULL) {
        c->good_since = (struct mono){0};
    } else if (c->good_since.ms == 0) {
        c->good_since = core->now;
    }
    watch_stream(core);
}

const char *
cascade_why_not(const struct core *core)
{
    const struct state *s = &core->state;
    const struct cascade *c = &core->cascade;
    const struct member *m =
        core->config.upstream[0] == 0 ? NULL : state_member_at(s, core->config.upstream);
    const char *why;

    if (core->config.upstream[0] == 0 || (m != NULL && m->id == s->holder)) {
        return NULL;
    }
    why = fault(core);
    if (why != NULL) {
        return why;
    }
    /* The primary hears no confirmation through another standby, so commits would wait for ever if
     * this one left before the others have taken its place (INV-9). */
    if (s->sync_count != 0 && (s->sync_set & sync_bit(s, core->durable.id)) != 0) {
        return "cannot be used while commits wait for this standby";
    }
    if (!mono_reached(core->now, c->again_at)) {
        return "sent no WAL on the last attempt";
    }
    if (c->good_since.ms == 0 || mono_sub(core->now, c->good_since) < GOOD_MS) {
        return "has not been stable for long enough";
    }
    return NULL;
}

const char *
cascade_source(const struct core *core, const char *primary)
{
    const char *upstream = core->config.upstream;

    return upstream[0] == 0 || strcmp(upstream, primary) == 0 || cascade_why_not(core) != NULL
               ? primary
               : upstream;
}

/* In a circle the depth grows with every status, until it says that there is no primary. */
void
cascade_say(const struct core *core, struct status *status)
{
    const char *upstream = core->config.upstream;
    const struct member *named = upstream[0] == 0 ? NULL : state_member_at(&core->state, upstream);
    const struct status *from = core->pg.is_streaming ? status_at(core, core->pg.upstream) : NULL;

    status->upstream_id = named == NULL ? 0 : named->id;
    status->depth = 0;
    if (from != NULL && from->id == core->state.holder) {
        status->depth = 1;
    } else if (from != NULL && from->depth != 0 && from->depth < HA_MEMBERS_MAX) {
        status->depth = (uint8_t)(from->depth + 1);
    }
}
