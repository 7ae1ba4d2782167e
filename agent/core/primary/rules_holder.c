/*
 * The holder: from appointment to open, and to its end. docs/internals/protocol.md, section 5.
 */
#include "agent/core/primary/rules_holder.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/advice/standstill.h"
#include "agent/core/failover/governor_sync.h"
#include "agent/core/health/rules_sick.h"
#include "agent/core/lease/rules_vacate.h"
#include "agent/core/membership/links.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/replication/rules_sync.h"
#include "agent/core/replication/successor.h"
#include "agent/core/replication/sync_wish.h"
#include "agent/core/settings/rules_settings.h"
#include "agent/core/site/site.h"
#include "agent/core/switchover/rules_handover.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/proposer.h"
#include "agent/core/view/server.h"
#include "agent/core/wal/rules_mile.h"
#include "agent/core/wal/rules_position.h"
#include "agent/core/wal/rules_whole.h"
#include "base/require.h"
#include "store/state/sync.h"

#define START_OVERTAKEN                                                                            \
    "the start exceeded HA_START_TIMEOUT_MS, and a standby is ready to take over"
#define START_DISPLACED "the start has not finished, and another member was chosen as the primary"
#define START_MS 60000     /* HA_START_TIMEOUT_MS, where it is not set */
#define ROLES_FIRST_MS 500 /* a standby connects again within 200 ms */
#define ROLES_AGAIN_MS 4000
#define FIRST_LEASES 4 /* promises to the holder before, and quiet times, last about one */
#define SHORT_FORK "it has less WAL than it had when it was chosen as the primary"

/* The server ended: somebody else may and can take the reign now. While the cluster is paused
 * nobody would be appointed. */
static bool
may_fail_over(const struct core *core)
{
    return !core->state.is_paused && core_fails_over_on_crash(core) && core_has_successor(core);
}

/* Why stopped data that look like a primary's are not this reign's, or NULL. */
static const char *
foreign_to_reign(const struct core *core)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = &core->pg;

    if (s->sysid != 0 && pg->sysid != s->sysid) {
        return "the data directory belongs to another cluster";
    }
    if (s->is_opened && pg->control_timeline != s->timeline) {
        return "the data directory is not on the cluster's current timeline";
    }
    if (s->is_opened && pg->lineage != s->lineage) {
        return "the data directory has diverged from the cluster's history";
    }
    if (!s->is_opened && s->opened_reign != 0 && pg->control_timeline < state_next_timeline(s)) {
        return "the data directory was not promoted after this member was chosen";
    }
    if (!s->is_opened && s->opened_reign != 0 &&
        pg->lineage != lineage_extend(s->lineage, s->timeline, pg->fork_lsn)) {
        return "the data directory did not branch off the cluster's newest timeline";
    }
    return NULL;
}

/* Data that were a primary's start read-write only under a lease, on the timeline of this reign,
 * with all their WAL, and with a synchronous set that the log has confirmed since this agent
 * started. */
static void
start_as_primary(struct core *core, struct effect_list *fx)
{
    const char *foreign;

    REQUIRE(core_has_lease(core), "S1: a primary starts under a lease");
    if (core->state.is_opened && !whole_is_proven(core)) {
        (void)mile_verify(core, fx); /* after a power cut, while Raft elects its leader */
    }
    if (!sync_is_ready(core, fx)) {
        core_explain(core, fx, RULE_SYNC_SET_UNCONFIRMED);
        return;
    }
    foreign = foreign_to_reign(core);
    if (foreign != NULL) {
        vacate_begin(core, fx, 0, foreign);
        return;
    }
    if (core->state.is_opened && !whole_allows_start(core, fx)) {
        return;
    }
    sick_release_ballast(core, fx);
    if (core->server.start_failures >= START_FAILURES_MAX) {
        core_explain(core, fx, RULE_PRIMARY_DOES_NOT_START, core->server.start_why);
    } else if (core->server.was_primary_up) {
        core_explain(core, fx, RULE_RESTARTING_PRIMARY);
    } else {
        core_explain(core, fx, RULE_STARTING_PRIMARY);
    }
    /* A lease that came during a kill is not on the page, if the members have changed since. The
     * next grant puts it there. */
    if (core->server.is_page_revoked) {
        return;
    }
    if (core->state.is_opened && core->server.op == PG_OP_NONE) {
        sync_close(core, fx);
    }
    (void)effect_pg(core, fx, PG_OP_START_PRIMARY, NULL);
}

/* What is promoted continues the cluster's history, or begins it. A server that was started again
 * shows an older timeline until it has replayed what it has; what it then left is seen after. */
static bool
may_promote(const struct core *core, uint32_t timeline)
{
    const struct state *s = &core->state;

    return s->opened_reign == 0 ||
           (timeline <= s->timeline && rejoin_is_of_ledger(s, timeline, core->pg.lineage));
}

/* Under the first reigns each server goes on from its own timeline, whichever that is. */
static void
promote(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;
    const bool is_first = s->opened_reign == 0;
    const uint32_t newest = is_first ? core->pg.timeline : s->timeline;

    REQUIRE(core->state.sync_count == 0 || sync_is_applied(core),
            "INV-9: the rule of commits is in force before the promotion");
    REQUIRE(!core->pg.is_held, "a promotion would end a server whose settings are too low");
    REQUIRE(core_has_lease(core), "S1: a standby is promoted under a lease");
    REQUIRE(!s->is_opened, "INV-10: an opened reign has its timeline");
    core_explain(core, fx, RULE_PROMOTING);
    core->holder.was_promoting = true;
    if (effect_pg(core, fx, PG_OP_PROMOTE, NULL)) {
        struct effect *e = &fx->at[fx->n - 1];

        e->pg.timeline = newest;
        e->pg.next = is_first ? newest + (uint32_t)s->reign : state_next_timeline(s);
        e->pg.least_fork_lsn = s->position.appointed_lsn;
    }
}

/* Its promotion died when PostgreSQL had removed standby.signal and not begun the new timeline yet:
 * they are a standby's data still. */
static bool
is_half_promoted(const struct core *core)
{
    const struct state *s = &core->state;
    const struct pg_facts *pg = &core->pg;

    return pg->data == PG_DATA_PRIMARY && !pg->was_primary && !s->is_opened &&
           s->opened_reign != 0 && pg->control_timeline <= s->timeline;
}

/* It has appointed itself again, and begins the new timeline as any standby does. */
static bool
is_renewing(const struct core *core)
{
    const struct state *s = &core->state;

    return core->vacate.renewed_reign == s->reign && !s->is_opened &&
           core->pg.data == PG_DATA_PRIMARY && core->pg.control_timeline == s->timeline;
}

/* A server that cannot start keeps its reign under `declared`, until another is declared: a planned
 * switchover would wait for it. */
bool
holder_may_give_up(const struct core *core)
{
    return !core->state.is_paused && core_has_successor(core) &&
           (core_fails_over_on_crash(core) ||
            strcmp(core->state.declaration.primary, core->config.address) != 0);
}

/* The same for data that may have been promoted. If only this member can have all commits and its
 * timeline is not recorded, it keeps the reign: without it, its own data would not be part of the
 * cluster's history, and the election would wait for them in vain. */
static bool
may_give_up_promoted(const struct core *core)
{
    return holder_may_give_up(core) && (core->state.is_opened || governor_needs_no_word(core));
}

/* The status has offered a switchover because nothing moves, and an operator has typed it. */
static bool
is_displaced(const struct core *core)
{
    const struct state *s = &core->state;

    return standstill_ms(core) >= STANDSTILL_MS && s->generation != s->acted_generation &&
           strcmp(s->declaration.primary, core->config.address) != 0;
}

/* What it waits for will not come: a promotion whose replay has paused for want of a setting. And a
 * start that lasts is not waited for, not even with progress, where somebody else may serve. */
void
holder_watch_operation(struct core *core, struct effect_list *fx)
{
    const uint8_t op = core->server.op;
    const int64_t most = core->config.start_ms != 0 ? core->config.start_ms : START_MS;
    /* After a power cut the standbys replay as long, and a failover would gain nothing. */
    const bool is_overtaken =
        mono_sub(core->now, core->server.op_at) >= most && core_has_idle_successor(core);

    if (core->server.is_killing) {
        return;
    }
    if (op == PG_OP_PROMOTE && core->pg.is_held) {
        server_give_up(core, fx);
    } else if (op == PG_OP_PROMOTE && !core->pg.is_in_recovery && position_forked_short(core)) {
        effect_pg_kill(core, fx, SHORT_FORK); /* a promotion ends with an open fence */
    } else if ((op == PG_OP_START_PRIMARY || op == PG_OP_START_STANDBY) &&
               (is_overtaken || is_displaced(core)) && may_give_up_promoted(core)) {
        server_abandon_start(core, fx, is_overtaken ? START_OVERTAKEN : START_DISPLACED);
    }
}

/* Nothing was written yet that could be lost: where the data cannot be made, another may be
 * declared to have them. */
static void
found_data(struct core *core, struct effect_list *fx)
{
    REQUIRE(core->state.sysid == 0 && !core->state.is_opened,
            "INV-7: the first data are made where the cluster has none");
    if (core->server.start_failures >= START_FAILURES_MAX && !core->state.is_paused &&
        strcmp(core->state.declaration.primary, core->config.address) != 0) {
        vacate_begin(core, fx, 0, "initdb fails");
        return;
    }
    if (core->server.start_failures != 0) {
        core_explain(core, fx, RULE_INITDB_FAILS, core->server.start_why);
        if (!mono_reached(core->now, core->server.initdb_at)) {
            return;
        }
    } else {
        core_explain(core, fx, RULE_INITDB);
    }
    (void)effect_pg(core, fx, PG_OP_INITDB, NULL);
}

/* Under a lease, with a server that is stopped.
 * Whether the server is started again in place or another member takes over depends on what its
 * data are, on HA_ON_CRASH, and on whether anybody could take over. */
static void
holder_stopped(struct core *core, struct effect_list *fx)
{
    const bool is_replaceable = may_fail_over(core);

    REQUIRE(core->server.op == PG_OP_NONE, "stopped data are judged while nothing changes them");
    if (position_gives_way(core, fx)) {
        return;
    }
    switch (is_half_promoted(core) || is_renewing(core) ? PG_DATA_STANDBY
                                                        : (enum pg_data)core->pg.data) {
    case PG_DATA_EMPTY:
        if (core->state.sysid == 0) {
            found_data(core, fx);
        } else {
            vacate_begin(core, fx, 0, "the data directory is empty");
        }
        break;
    case PG_DATA_PRIMARY:
        if (core->server.was_primary_up && core->state.is_opened && is_replaceable) {
            /* Under a rule that waits for an operator, nobody would wait for its WAL. */
            core_explain(core, fx, RULE_PRIMARY_ENDED);
            vacate_begin(core, fx, 0, "PostgreSQL exited on the primary");
        } else if (core->sick.unreachable_reign == core->state.reign) {
            vacate_begin(core, fx, 0, "no standby can stream from it");
        } else if ((core->server.start_failures >= START_FAILURES_MAX || is_displaced(core)) &&
                   may_give_up_promoted(core)) {
            vacate_begin(core, fx, 0, "PostgreSQL does not start");
        } else {
            start_as_primary(core, fx);
        }
        break;
    case PG_DATA_STANDBY:
        if (core->state.sysid != 0 && core->pg.sysid != core->state.sysid) {
            vacate_begin(core, fx, 0, "the data directory belongs to another cluster");
        } else if (core->state.is_opened) {
            /* Promoted, it would begin a second timeline that no record names. */
            vacate_begin(core, fx, 0, "its data was replaced by another member's data");
        } else if (!may_promote(core, core->pg.control_timeline)) {
            vacate_begin(core, fx, 0, "its WAL is not part of the cluster's history");
        } else if (core->server.start_failures >= START_FAILURES_MAX && holder_may_give_up(core)) {
            vacate_begin(core, fx, 0, "PostgreSQL does not start");
        } else {
            if (core->server.start_failures >= START_FAILURES_MAX) {
                core_explain(core, fx, RULE_PRIMARY_DOES_NOT_START, core->server.start_why);
            } else {
                core_explain(core, fx, RULE_STARTING_TO_PROMOTE);
            }
            if (effect_pg(core, fx, PG_OP_START_STANDBY, "") && core->state.opened_reign != 0) {
                fx->at[fx->n - 1].pg.timeline = core->state.timeline;
            }
        }
        break;
    case PG_DATA_TORN:
        vacate_begin(core, fx, 0, "pg_rewind was interrupted");
        break;
    case PG_DATA_DAMAGED:
        core_explain(core, fx, RULE_PRIMARY_DATA_UNREADABLE);
        if (may_give_up_promoted(core)) {
            vacate_begin(core, fx, 0, "the data directory cannot be read");
        }
        break;
    case PG_DATA_UNKNOWN:
    case PG_DATA_UNCLEAR:
    case PG_DATA_COUNT:
    default:
        break;
    }
}

/* Standbys and gateways follow the holder only when its timeline is on record. */
static void
propose_opened(struct core *core, struct effect_list *fx)
{
    struct command c = {.type = COMMAND_OPENED};

    REQUIRE(core_has_lease(core) && !core->pg.is_in_recovery,
            "INV-10: a timeline is recorded by the primary that writes it");

    c.opened.reign = core->state.reign;
    c.opened.holder = core->durable.id;
    c.opened.sysid = core->pg.sysid;
    c.opened.timeline = core->pg.timeline;
    c.opened.fork_lsn = core->pg.fork_lsn;
    c.opened.lineage = core->pg.lineage;
    if (core->pg.timeline != 0 && core->pg.sysid != 0 && core->pg.lineage != 0) {
        (void)effect_propose(core, fx, &c);
    }
}

/* True if something keeps ordinary clients from writing, and was said. */
static bool
explain_obstacle(struct core *core, struct effect_list *fx)
{
    if (core->pg.logins == PG_LOGINS_LOCKED) {
        core_explain(core, fx, RULE_LOGINS_LOCKED);
    } else if (core->pg.obstacle == PG_OBSTACLE_LIBRARY) {
        core_explain(core, fx, RULE_SESSION_LIBRARY_MISSING);
    } else if (core->pg.obstacle == PG_OBSTACLE_WRAPAROUND) {
        core_explain(core, fx, RULE_WRAPAROUND_STOP);
    } else if (core->pg.obstacle == PG_OBSTACLE_FULL) {
        core_explain(core, fx, RULE_CONNECTIONS_TAKEN);
    } else if (core->health.host.is_tablespace_full) {
        core_explain(core, fx, RULE_TABLESPACE_FULL);
    } else if (core->pg.obstacle == PG_OBSTACLE_READ_ONLY) {
        core_explain(core, fx, RULE_READ_ONLY_BY_DEFAULT);
    } else {
        return false;
    }
    return true;
}

static void
explain_serving(struct core *core, struct effect_list *fx)
{
    if (site_sees_primary(core)) {
        core_explain(core, fx, RULE_SITE_BOTH_WRITE, core->site.seen.address);
    } else if (core->sync.is_closed) {
        core_explain(core, fx, RULE_CLIENTS_WAIT);
    } else if (sync_do_commits_wait(core)) {
        core_explain(core, fx, RULE_COMMITS_WAIT);
    } else if (core->sync.phase == SYNC_PHASE_FOREIGN) {
        core_explain(core, fx, RULE_SYNC_NAMES_CHANGED);
    } else if (core->sync.phase == SYNC_PHASE_UNASKED) {
        core_explain(core, fx, RULE_SYNC_COMMIT_OFF);
    } else if (core->sync.phase == SYNC_PHASE_ALONE) {
        core_explain(core, fx, RULE_PRIMARY_ASYNCHRONOUS);
    } else if (explain_obstacle(core, fx)) {
        return;
    } else if ((core->pg.detours & PG_DETOUR_ROLE) != 0) {
        core_explain(core, fx, RULE_SUPERUSER_LOCKED_OUT);
    } else if ((core->pg.detours & PG_DETOUR_DATABASE) != 0) {
        core_explain(core, fx, RULE_DATABASE_CLOSED);
    } else if (core->pg.refused[0] != 0) {
        core_explain(core, fx, RULE_SETTING_REFUSED, core->pg.refused);
    } else if (core->pg.fails_gateways) {
        core_explain(core, fx, RULE_GATEWAY_LOGINS_FAIL);
    } else if (core->handover.busy_generation != 0 &&
               core->handover.busy_generation == core->state.generation) {
        core_explain(core, fx, RULE_SWITCHOVER_PUT_OFF, core->hold.busy);
    } else if (core->pg.has_archive_hole) {
        core_explain(core, fx, RULE_ARCHIVE_HOLE);
    } else if (core->pg.archiver_fails_at[0] != 0) {
        core_explain(core, fx, RULE_ARCHIVER_FAILS, core->pg.archiver_fails_at);
    } else if (core->pg.stale_collation[0] != 0) {
        core_explain(core, fx, RULE_PRIMARY_SORTS_OTHERWISE, core->pg.stale_collation);
    } else if (core->pg.wal_given_up[0] != 0) {
        core_explain(core, fx, RULE_WAL_GIVEN_UP, core->pg.wal_given_up);
    } else if (core->pg.lacks[0] != 0) {
        core_explain(core, fx, RULE_PRIMARY_LACKS, core->pg.lacks);
    } else if (core->pg.pending[0] != 0) {
        core_explain(core, fx, RULE_PRIMARY_NEEDS_RESTART, core->pg.pending);
    } else {
        core_explain(core, fx, RULE_PRIMARY);
    }
}

/* A member says that it neither streams nor copies: this server may be refusing its role. While all
 * stream, nothing is asked. */
static void
watch_followers(struct core *core, struct effect_list *fx)
{
    bool is_anybody_out = false;

    for (size_t i = 0; i < core->n_peers && !is_anybody_out; i++) {
        const struct peer_view *p = &core->peers[i];

        is_anybody_out = p->address[0] != 0 && peer_is_fresh(core, p) &&
                         p->status.pg.run != PG_RUN_UNKNOWN && !p->status.pg.is_streaming &&
                         p->status.pg.replay != PG_REPLAY_DELAYED &&
                         p->status.pg.clone_total_bytes == 0 && !core_is_witness(core, p->address);
    }
    if (!is_anybody_out) {
        core->holder.roles_at = mono_add(core->now, ROLES_FIRST_MS);
    } else if (mono_reached(core->now, core->holder.roles_at)) {
        core->holder.roles_at = mono_add(core->now, ROLES_AGAIN_MS);
        (void)effect_push(fx, EFFECT_PG_ROLES);
    }
}

void
holder_settle(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;

    if (s->settled_generation != s->members_generation &&
        core->durable_saved.opened_generation == s->members_generation) {
        struct command c = {.type = COMMAND_SETTLE};

        c.settle.generation = s->members_generation;
        c.settle.holder = core->durable.id;
        (void)effect_propose(core, fx, &c);
    }
}

/* PostgreSQL runs as the primary, under a lease. */
static void
serve(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;

    REQUIRE(core->pg.run == PG_RUN_UP && !core->pg.is_in_recovery,
            "only a primary that is up is reported as one");
    server_serves(core);
    if (s->is_opened && core->pg.timeline != 0 &&
        (core->pg.timeline != s->timeline || core->pg.lineage != s->lineage)) {
        effect_pg_kill(core, fx, "PostgreSQL is not on the cluster's current timeline");
        return;
    }
    if (!s->is_opened && s->opened_reign != 0 && core->pg.lineage != 0 &&
        core->pg.lineage != lineage_extend(s->lineage, s->timeline, core->pg.fork_lsn)) {
        effect_pg_kill(core, fx, "PostgreSQL did not branch off the newest recorded timeline");
        return;
    }
    if (position_forked_short(core)) {
        effect_pg_kill(core, fx, SHORT_FORK);
        return;
    }
    if (!s->is_opened) {
        core_explain(core, fx, RULE_RECORDING_TIMELINE);
        propose_opened(core, fx);
        return;
    }
    holder_settle(core, fx);
    watch_followers(core, fx);
    if (!sick_holder_step(core, fx)) {
        explain_serving(core, fx);
    }
}

/* It was appointed and reaches too few members. Those that it does reach keep their promises, so no
 * majority would ever report the reign as lapsed. */
static bool
gets_no_lease(const struct core *core)
{
    const struct state *s = &core->state;

    return core->durable.opened_reign != s->reign && core->raft.leader != 0 && !s->is_paused &&
           mono_sub(core->now, core->reign_seen_at) >=
               FIRST_LEASES * (int64_t)s->declaration.lease_ms &&
           core_has_successor(core) &&
           (s->declaration.failover == FAILOVER_AUTO ||
            strcmp(s->declaration.primary, core->config.address) != 0);
}

/* It reaches Raft's leader, but too few members for a lease. The election may need its word, which
 * counts only once it is a standby (INV-9). */
static bool
is_awaited_by_election(const struct core *core)
{
    const struct state *s = &core->state;
    const struct peer_view *leader = core_peer(core, core->raft.leader);

    return s->sync_count != 0 && core->pg.run == PG_RUN_STOPPED && links_are_too_few(core) &&
           (core->links.linked & sync_bit(s, core->raft.leader)) != 0 &&
           peer_is_fresh(core, leader) && leader->status.freeze_reign == s->reign;
}

static void
await_lease(struct core *core, struct effect_list *fx)
{
    core_explain(core, fx, RULE_NO_LEASE);
    if (!gets_no_lease(core) && !is_awaited_by_election(core)) {
        return;
    }
    if (core->pg.run == PG_RUN_STOPPED) {
        vacate_begin(core, fx, 0, "it cannot get permission to write (the lease) from a majority");
    } else if (core->pg.run == PG_RUN_UP && core->pg.is_in_recovery) {
        (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
    }
}

void
holder_step(struct core *core, struct effect_list *fx)
{
    REQUIRE(core_is_holder(core), "S1: only the holder acts by the holder's rules");
    if (core->handover.machine.state != HANDOVER_NONE) {
        handover_step(core, fx);
        return;
    }
    /* The promotion failed. Where nobody else can take over, or the data have begun the new
     * timeline already, this member starts its server again and goes on. */
    if (core->pg.run == PG_RUN_STOPPED && core->holder.was_promoting) {
        core->holder.was_promoting = false;
        if (core->pg.data == PG_DATA_STANDBY && may_fail_over(core)) {
            vacate_begin(core, fx, 0, "the promotion failed");
            return;
        }
    }
    if (core_is_in_lapse(core) && core->pg.run == PG_RUN_UP) {
        core_explain(core, fx, RULE_LEASE_LAPSED);
        return;
    }
    if (!core_has_lease(core)) {
        await_lease(core, fx);
        return;
    }
    if (core->pg.run == PG_RUN_STOPPED) {
        holder_stopped(core, fx);
        return;
    }
    if (core->pg.run != PG_RUN_UP) {
        return;
    }
    if (core->pg.is_in_recovery && core->state.is_opened) {
        effect_pg_kill(
            core, fx, "it is running as a standby, although this member is the active primary");
        return;
    }
    if (core->pg.is_in_recovery && !may_promote(core, core->pg.timeline)) {
        core_explain(core, fx, RULE_NOT_PROMOTED);
        effect_pg_kill(core, fx, "its WAL is not part of the cluster's history");
        return;
    }
    if (core->pg.is_in_recovery) {
        if (settings_holder_step(core, fx)) {
            return;
        }
        if (!sync_is_ready(core, fx)) {
            core_explain(core, fx, RULE_SYNC_SET_UNCONFIRMED);
            return;
        }
        if (mile_is_replaying(core)) {
            core_explain(core, fx, RULE_MILE_REPLAYING);
            return;
        }
        if (!position_holds_promotion(core, fx)) {
            promote(core, fx);
        }
        return;
    }
    core->holder.was_promoting = false;
    serve(core, fx);
    handover_follow_log(core, fx);
}

void
holder_on_reign(struct core *core)
{
    core->holder.was_promoting = false;
}
