/*
 * Everybody who does not hold the reign: follow the holder, let go when a
 * successor is being chosen, come back from whatever happened.
 */
#include "agent/core/standby/rules_standby.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/bootstrap/rules_survey.h"
#include "agent/core/health/rules_sick.h"
#include "agent/core/membership/other_cluster.h"
#include "agent/core/primary/rules_holder.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/replication/rules_sync.h"
#include "agent/core/settings/rules_settings.h"
#include "agent/core/site/site.h"
#include "agent/core/standby/cascade.h"
#include "agent/core/standby/delay.h"
#include "agent/core/view/durable.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/readers.h"
#include "agent/core/view/server.h"
#include "agent/core/wal/rules_mile.h"
#include "agent/core/wal/rules_torn.h"
#include "agent/core/wal/rules_unasked.h"
#include "agent/core/wal/rules_whole.h"
#include "base/require.h"

#define DIVERGED "it has WAL that is not in the cluster's history"
#define WAL_REMOVED "the primary has removed the WAL that it needs"
#define MISSING_MS 3000 /* the primary said that the WAL is gone, and that has not changed */
#define STEADY_MS 2000
#define SUCCESSOR_FIRST_MS 1000
#define REPLAYED_MS 500 /* some looks without a new position */
#define DELAYED_MS 2000 /* that replay waits for its delay shows only after a second */

/* A cluster that was restored at the same addresses has the same system identifier, and may have
 * the same passwords. Only its agents tell it apart. */
static bool
is_of_other_cluster(const struct core *core, const char *address)
{
    const struct member *m = state_member_at(&core->state, address);
    const struct peer_view *p = m == NULL ? NULL : core_peer(core, m->id);

    return p != NULL && other_cluster_is_at(core, p);
}

/* The address to follow: of a holder whose reign is open. NULL while there is none. */
static const char *
upstream(const struct core *core)
{
    const struct state *s = &core->state;
    const struct member *m = state_member(s, s->holder);

    if (core_is_standby_leader(core)) {
        return site_source(core);
    }
    if (m == NULL || s->is_vacant || !s->is_opened || sync_is_frozen(core) ||
        strcmp(m->address, core->config.address) == 0 || is_of_other_cluster(core, m->address)) {
        return NULL;
    }
    return m->address;
}

static const char *
due_why(const struct core *core)
{
    return core->rebuild.machine.state == REBUILD_DUE ? core->rebuild.why
                                                      : "its rebuild began earlier";
}

/* After an accept, the history files of timelines that were given up are removed first. */
static void
start(struct core *core, struct effect_list *fx, const char *from)
{
    REQUIRE(core->pg.control_timeline <= core->state.timeline,
            "INV-10: only data of a recorded timeline are started");
    core->standby.started_reign = core->state.reign;
    (void)snprintf(core->standby.started_from, HA_ADDRESS_MAX, "%s", from);
    if (effect_pg(core, fx, PG_OP_START_STANDBY, from) && state_is_accepting(&core->state)) {
        fx->at[fx->n - 1].pg.timeline = core->state.timeline;
    }
}

/*
 * Clients wait for a successor, and a start holds up the agent's loop with the vacancy behind it.
 * So the old primary starts when it has a primary to follow, and knows whether its data can. If
 * commits will wait for it, it starts as soon as the vacancy is recorded.
 */
static bool
yields_to_successor(const struct core *core)
{
    const struct state *s = &core->state;

    if (s->sync_count == 0 && mile_is_giving(core)) {
        return true; /* once it is up, the server that has just failed would have the most WAL */
    }
    if (core->vacate.begun_at.ms == 0 ||
        mono_sub(core->now, core->vacate.begun_at) >= SUCCESSOR_FIRST_MS) {
        return false;
    }
    if (s->sync_count != 0) {
        return s->holder == core->durable.id && !s->is_vacant;
    }
    return upstream(core) == NULL;
}

/* The governor does not wait for the WAL of a member whose rule asks for an operator. So such a
 * rule outlasts the reign only if the same trouble keeps a standby from starting. */
static void
forget_trouble_of_primary(struct core *core, struct effect_list *fx)
{
    if (rule_waits_for_operator(core->rule) && core->pg.data != PG_DATA_DAMAGED &&
        core->server.start_failures < START_FAILURES_MAX) {
        core_explain(core, fx, RULE_PRIMARY_ENDED);
    }
}

/* The control file of a server that crashed does not say where its WAL ends. */
static enum rejoin_verdict
judge(const struct core *core, const char **why)
{
    const enum rejoin_verdict verdict =
        rejoin_judge(&core->state, &core->pg, core->config.address, why);

    if (verdict == REJOIN_REWIND && mile_left_nothing(core)) {
        *why = "it was a primary, and the new primary has all its WAL";
        return REJOIN_STREAM;
    }
    return verdict;
}

/* Data that are a prefix of the cluster's history stream on. Data that went beyond are rewound or
 * copied. Those of another cluster, and unreadable ones, are left to an operator. */
static void
standby_stopped(struct core *core, struct effect_list *fx)
{
    const char *from = upstream(core);
    const char *why = "";

    if (yields_to_successor(core)) {
        forget_trouble_of_primary(core, fx);
        return;
    }
    if (core->pg.data == PG_DATA_EMPTY) {
        rebuild_step(core, fx, REBUILD_COPY, from, "the data directory is empty");
        return;
    }
    switch (judge(core, &why)) {
    case REJOIN_STREAM:
        if (rebuild_is_due(core) && !rebuild_is_put_off(core)) {
            rebuild_step(core, fx, REBUILD_COPY, from, due_why(core));
            break;
        }
        if (rebuild_is_due(core)) {
            rebuild_put_off(core, fx);
        }
        if (!whole_allows_standby(core, fx) || (from != NULL && !torn_allows_stream(core, fx))) {
            break;
        }
        if (core->server.start_failures >= START_FAILURES_MAX) {
            core_explain(core, fx, RULE_STANDBY_DOES_NOT_START, core->server.start_why);
        } else {
            core_explain(core, fx, RULE_STARTING_STANDBY, why);
        }
        start(core, fx, from == NULL || unasked_bars_stream(core) ? "" : from);
        break;
    case REJOIN_REWIND:
        if (!mile_is_measuring(core)) {
            rebuild_step(core, fx, rejoin_rung_next(core), from, why);
        }
        break;
    case REJOIN_CLONE:
        rebuild_step(core, fx, REBUILD_COPY, from, why);
        break;
    case REJOIN_FOREIGN:
        effect_exit(
            core,
            fx,
            1,
            "the data directory (PGDATA) contains a different database than the cluster, so this "
            "standby cannot start (system identifier %llu instead of %llu). Nothing was changed. "
            "If this machine belongs to the cluster, move that directory elsewhere, and Hawser "
            "copies the data again. Otherwise, remove the machine from the member list",
            (unsigned long long)core->pg.sysid,
            (unsigned long long)core->state.sysid);
        break;
    case REJOIN_DAMAGED:
        core_explain(core, fx, RULE_STANDBY_DATA_UNREADABLE, why);
        break;
    case REJOIN_WAIT:
    default:
        core_explain(core, fx, RULE_STANDBY_WAITS, why);
        break;
    }
}

/* What the Raft leader asks of the standbys while a successor is chosen, or NULL. */
static const struct status *
directive(const struct core *core)
{
    return core->governor.freeze_reign == 0 && core_is_reader(core) ? NULL : core_election(core);
}

/* Disconnects from every upstream, once it has fetched what it was asked to fetch. */
static void
freeze(struct core *core, struct effect_list *fx, const struct status *d)
{
    const struct member *source = state_member(&core->state, d->fetch_from);

    REQUIRE(core->pg.run == PG_RUN_UP && core->pg.is_in_recovery,
            "INV-9: an election hears the position of a standby that runs");
    if (d->fetch_member == core->durable.id && source != NULL && core->pg.lsn < d->fetch_lsn) {
        core->standby.frozen_reign = 0;
        core_explain(core, fx, RULE_FETCHING_WAL, source->address);
        if (strcmp(core->pg.upstream, source->address) != 0) {
            (void)effect_pg(core, fx, PG_OP_FOLLOW, source->address);
        }
        return;
    }
    if (core->pg.upstream[0] != 0 || core->pg.has_receiver) {
        core_explain(
            core, fx, RULE_DISCONNECTING, "the old primary", "a new primary is being chosen");
        (void)effect_pg(core, fx, PG_OP_FOLLOW, "");
        return;
    }
    if (core->pg.has_unread_wal) { /* INV-9: what it would report may be less than it confirmed */
        if (!settings_standby_step(core, fx)) {
            core_explain(core, fx, RULE_POSITION_UNKNOWN);
        }
        return;
    }
    /* Where writes were acknowledged because of it, its disk must keep it from taking more of them
     * after a restart: the choice of a successor rests on what it reported. */
    if (core->state.sync_count != 0 && core->durable_saved.frozen_epoch < core->state.sync_epoch) {
        durable_freeze(core, core->state.sync_epoch);
        return;
    }
    if (!torn_is_read(core, fx)) {
        return;
    }
    core->standby.frozen_reign = core->state.reign;
    core_explain(core, fx, RULE_FROZEN);
}

/* Data that cannot start without a primary count in an election all the same, if they are not
 * rebuilt from the old one behind it. */
static void
freeze_diverged(struct core *core)
{
    const char *why;

    if (core->state.sync_count != 0 && core->pg.data != PG_DATA_EMPTY && directive(core) != NULL &&
        core->durable.frozen_epoch < core->state.sync_epoch && judge(core, &why) != REJOIN_STREAM) {
        durable_freeze(core, core->state.sync_epoch);
    }
}

/* A server that asks for WAL which is gone shows "streaming" for a moment at each try. */
static bool
streams_steadily(const struct core *core)
{
    return core->standby.streamed_since.ms != 0 &&
           mono_sub(core->now, core->standby.streamed_since) >= STEADY_MS;
}

/* A former standby leader may have more WAL than its successor, which has to get that first. */
static bool
is_ahead_of_leader(const struct core *core)
{
    const struct peer_view *p = core_peer(core, core->state.holder);

    return state_is_following(&core->state) && p != NULL &&
           !candidate_has_more(&p->status.pg, &core->pg);
}

/* The primary serves, this one does not stream: something is in the way for good. But PostgreSQL
 * asks for WAL only when it has replayed what it has: until then nothing is wrong with its data.
 * Nor is it when another standby does not send: the primary is tried then. */
static void
note_unstreamed(struct core *core, struct effect_list *fx, bool follows_primary)
{
    REQUIRE(!torn_has_diverged(core),
            "INV-10: only data of the cluster's history wait for a stream");
    if (core->pg.replay != PG_REPLAY_RUNS || core->pg.replay_lsn != core->standby.replay_lsn) {
        core->standby.replay_lsn = core->pg.replay_lsn;
        core->standby.had_wal_at = core->now;
    }
    const int64_t replayed_ms = core->config.delay_ms != 0 ? DELAYED_MS : REPLAYED_MS;
    const bool wants_wal = follows_primary && !is_ahead_of_leader(core) &&
                           mono_sub(core->now, core->standby.had_wal_at) >= replayed_ms;

    if (core->standby.streamed_since.ms != 0) {
        core->standby.was_stream_brief =
            !streams_steadily(core) && (core->standby.was_stream_brief || !core->pg.is_streaming);
    }
    if (!core->pg.is_streaming) {
        core->standby.streamed_since = (struct mono){0};
    } else if (core->standby.streamed_since.ms == 0) {
        core->standby.streamed_since = core->now;
    }
    rebuild_note_stream(
        core, fx, wants_wal && !streams_steadily(core) && rebuild_sees_primary(core));
    /* Between two tries: a primary that was promoted just now may refuse the first and serve the
     * next. */
    if (core->rebuild.machine.state == REBUILD_CUT_OFF && core->pg.misses_wal &&
        !core->pg.is_streaming && mono_sub(core->now, core->rebuild.machine.since) > MISSING_MS) {
        rebuild_make_due(core, fx, WAL_REMOVED);
    }
}

/* It streams from one that is being promoted: of a timeline that may never be on record, and then
 * it would have to be taken back. */
static bool
is_on_unopened(const struct core *core)
{
    const struct state *s = &core->state;
    const struct member *m = state_member(s, s->holder);

    return m != NULL && !s->is_vacant && !s->is_opened &&
           strcmp(core->pg.upstream, m->address) == 0;
}

/* The leader's status ends the freeze, and can be here before the appointment is. A successor that
 * turned to the old primary again would take more of its WAL, and be promoted later. */
static bool
awaits_appointment(const struct core *core)
{
    const struct peer_view *p = core_peer(core, core->raft.leader);

    return core->pg.upstream[0] == 0 && peer_is_fresh(core, p) &&
           p->status.reign > core->state.reign;
}

/* Nothing is wrong with it. */
static void
explain_streaming(struct core *core, struct effect_list *fx, bool follows_primary)
{
    if (core_is_standby_leader(core)) {
        site_explain(core, fx);
    } else if (delay_why_not(core) != NULL) {
        core_explain(core, fx, RULE_DELAY_SUSPENDED, delay_why_not(core));
    } else if (cascade_why_not(core) != NULL) {
        core_explain(core, fx, RULE_CASCADE_FALLS_BACK, cascade_why_not(core));
    } else if (core->config.delay_ms != 0) {
        core_explain(core, fx, RULE_DELAYING, core->config.delay_ms / 1000);
    } else if (!follows_primary) {
        core_explain(core, fx, RULE_CASCADING, core->pg.upstream);
    } else {
        core_explain(core, fx, RULE_STREAMING);
    }
}

/* A primary that was promoted just now refuses the first tries, which is no news. */
static void
explain_unstreamed(struct core *core, struct effect_list *fx)
{
    const struct machine *rebuild = &core->rebuild.machine;

    if (core->pg.stream_refusal[0] != 0 && rebuild->state == REBUILD_CUT_OFF &&
        mono_sub(core->now, rebuild->since) > MISSING_MS) {
        core_explain(core, fx, RULE_STREAM_REFUSED, core->pg.stream_refusal);
    } else {
        core_explain(core, fx, RULE_NOT_STREAMING);
    }
}

/* After a start or a failover a delayed standby streams only when it has replayed what it has. */
static void
explain_following(struct core *core, struct effect_list *fx, bool follows_primary)
{
    const bool is_waiting_out =
        core->config.delay_ms != 0 && core->rebuild.machine.state == REBUILD_IDLE;
    /* With a full disk, for example, each try streams for a moment. */
    const bool streams = core->pg.is_streaming && !core->standby.was_stream_brief;

    if (core->pg.replay == PG_REPLAY_PAUSED) {
        core_explain(core, fx, RULE_REPLAY_PAUSED);
    } else if (core->pg.replay == PG_REPLAY_DELAYED && !core->config.is_nofailover &&
               core->config.delay_ms == 0) {
        core_explain(core, fx, RULE_REPLAY_DELAYED);
    } else if (core->pg.replay == PG_REPLAY_BLOCKED) {
        core_explain(core, fx, RULE_REPLAY_BLOCKED);
    } else if (!streams && !is_waiting_out && !core_is_standby_leader(core)) {
        explain_unstreamed(core, fx);
    } else if (core->pg.lacks_snapshot) {
        core_explain(core, fx, RULE_STANDBY_LACKS_SNAPSHOT);
    } else if (core->pg.reads == PG_READS_REFUSED) {
        core_explain(core, fx, RULE_READS_REFUSED);
    } else if (core->pg.reads == PG_READS_UNABLE) {
        core_explain(core, fx, RULE_READS_UNABLE);
    } else if (core->pg.refused[0] != 0) {
        core_explain(core, fx, RULE_SETTING_REFUSED, core->pg.refused);
    } else if (core->pg.stale_collation[0] != 0) {
        core_explain(core, fx, RULE_STANDBY_SORTS_OTHERWISE, core->pg.stale_collation);
    } else if (core->pg.lacks[0] != 0) {
        core_explain(core, fx, RULE_STANDBY_LACKS, core->pg.lacks);
    } else if (core->pg.pending[0] != 0) {
        core_explain(core, fx, RULE_STANDBY_NEEDS_RESTART, core->pg.pending);
    } else {
        explain_streaming(core, fx, follows_primary);
    }
}

/* A standby follows the holder of an open reign only: the WAL of a promotion that is not on record
 * may turn out to be none of the cluster's. */
static void
follow(struct core *core, struct effect_list *fx)
{
    const char *from = upstream(core);

    core->standby.frozen_reign = 0;
    if (torn_has_diverged(core)) {
        if (from != NULL && core->survey.obstacle[0] != 0) {
            survey_explain_obstacle(core, fx);
        } else if (from == NULL && core_is_standby_leader(core) && core->config.has_other_site) {
            site_explain(core, fx); /* it may wait for an operator's consent */
        } else {
            core_explain(core, fx, RULE_NO_SOURCE, "a primary", DIVERGED);
        }
        return;
    }
    if (is_on_unopened(core)) {
        core_explain(
            core, fx, RULE_DISCONNECTING, core->pg.upstream, "its promotion is not complete");
        (void)effect_pg(core, fx, PG_OP_FOLLOW, "");
        return;
    }
    if (from == NULL && core_is_standby_leader(core)) {
        rebuild_note_stream(core, fx, false);
        explain_following(core, fx, true);
        return;
    }
    if (from == NULL || awaits_appointment(core)) {
        core_explain(core, fx, RULE_NO_PRIMARY);
        return;
    }
    if (unasked_bars_stream(core)) {
        rebuild_note_stream(core, fx, false);
        core_explain(core, fx, RULE_AWAITS_PRIMARYS_AGENT);
        return;
    }
    if (!torn_allows_stream(core, fx)) {
        return;
    }
    const char *source = core_is_standby_leader(core) ? from : cascade_source(core, from);

    if (strcmp(core->pg.upstream, source) != 0) {
        core->standby.streamed_since = (struct mono){0};
        core->standby.was_stream_brief = false;
        core_explain(core, fx, RULE_FOLLOWING, source);
        (void)effect_pg(core, fx, PG_OP_FOLLOW, source);
        return;
    }
    note_unstreamed(core, fx, source == from);
    if (streams_steadily(core)) {
        if (core->rebuild.machine.state == REBUILD_DUE) {
            rebuild_put_off(core, fx); /* it could not be replaced, and need not be */
        }
        rebuild_end(core, fx);
    }
    if (core->rebuild.machine.state == REBUILD_DUE && core->survey.obstacle[0] != 0) {
        survey_explain_obstacle(core, fx);
        return;
    }
    explain_following(core, fx, source == from);
}

/* Its data must be replaced: it goes on reading until the log allows that. */
static bool
must_stop(struct core *core, struct effect_list *fx)
{
    const bool has_diverged = torn_has_diverged(core);
    const char *why = has_diverged ? DIVERGED : due_why(core);

    REQUIRE(rebuild_sees_primary(core),
            "INV-7: a standby stops for a rebuild while a primary serves");
    /* What is only remembered to be due is not, once it streams. */
    if (!has_diverged && ((core->rebuild.machine.state != REBUILD_DUE &&
                           (core->pg.is_streaming || !rebuild_is_due(core))) ||
                          rebuild_is_put_off(core))) {
        return false;
    }
    /* While that is asked, and where it cannot be replaced, it serves on and may be chosen; but one
     * whose history was cut off must not stream, where neither end could tell: it is stopped, and
     * asks then. */
    if (!core->durable.must_copy && !survey_allows(core, fx, upstream(core))) {
        return has_diverged && !survey_has_refused(core);
    }
    if (rebuild_ask(core, fx, has_diverged ? rejoin_rung_next(core) : REBUILD_COPY, why)) {
        core_explain(core, fx, RULE_STOPS_FOR_REBUILD, why);
        (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
    }
    return true;
}

/* Forks may lie on one timeline, where neither end of a stream can tell: it would say that it has
 * what it has not, and commits would be acknowledged because of it. */
static bool
leaves_other_history(struct core *core, struct effect_list *fx)
{
    if (core->pg.upstream[0] != 0 && torn_has_diverged(core)) {
        core_explain(core, fx, RULE_DISCONNECTING, core->pg.upstream, DIVERGED);
        (void)effect_pg(core, fx, PG_OP_FOLLOW, "");
    } else if (core->durable.parted_lsn != 0) {
        core_explain(core, fx, RULE_STOPS_FOR_REBUILD, REBUILD_WHY_PARTED);
        (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
    } else if (core->pg.upstream[0] != 0 && !core_is_standby_leader(core) &&
               is_of_other_cluster(core, core->pg.upstream)) {
        core_explain(
            core, fx, RULE_DISCONNECTING, core->pg.upstream, "it belongs to another cluster");
        (void)effect_pg(core, fx, PG_OP_FOLLOW, "");
    } else if (core->pg.upstream[0] != 0 && unasked_bars_stream(core)) {
        core_explain(core, fx, RULE_AWAITS_PRIMARYS_AGENT);
        (void)effect_pg(core, fx, PG_OP_FOLLOW, "");
    } else {
        return false;
    }
    return true;
}

static void
standby_up(struct core *core, struct effect_list *fx)
{
    const struct status *d = directive(core);

    if (core->state.sysid != 0 && core->pg.sysid != core->state.sysid) {
        effect_pg_kill(core, fx, "the data belongs to another cluster");
        return;
    }
    /* It goes on writing to files that have no name any more, and commits would be acknowledged
     * because of it (INV-9). */
    if (core->sick.verdict == HEALTH_DATA_GONE) {
        core_explain(core, fx, RULE_STANDBY_DATA_GONE);
        effect_pg_kill(core, fx, "its data directory is gone");
        return;
    }
    if (leaves_other_history(core, fx) || (torn_has_diverged(core) && !torn_is_read(core, fx))) {
        return;
    }
    if (upstream(core) != NULL && rebuild_sees_primary(core) && must_stop(core, fx)) {
        return;
    }
    /* A server that has read the history file of a timeline that was given up would name it as the
     * parent of its own, and follow no other. */
    if (state_is_accepting(&core->state) && core->standby.started_reign != core->state.reign &&
        core->pg.timeline <= core->state.timeline) {
        core_explain(
            core, fx, RULE_RESTART_TO_PROMOTE, "the cluster has discarded its newer timelines");
        (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
        return;
    }
    if (d != NULL) {
        freeze(core, fx, d);
        return;
    }
    if (sick_standby_step(core, fx) || settings_standby_step(core, fx)) {
        return;
    }
    follow(core, fx);
}

void
standby_step(struct core *core, struct effect_list *fx)
{
    REQUIRE(!core_is_holder(core) || core_is_standby_leader(core), "a primary follows nobody");
    if (core->pg.run == PG_RUN_STOPPED) {
        freeze_diverged(core);
        standby_stopped(core, fx);
    } else if (core->pg.run == PG_RUN_UP && core->pg.is_in_recovery) {
        standby_up(core, fx);
    }
}

/* Rewound data need WAL from the primary before they open. If that one was replaced meanwhile, they
 * are judged again: the new primary may never have had that WAL. */
void
standby_watch_start(struct core *core, struct effect_list *fx)
{
    const char *from = upstream(core);

    REQUIRE(!core_is_holder(core) || core_is_standby_leader(core),
            "the holder's start is not ended for another primary");
    if (core->pg.run != PG_RUN_STARTING || !core->pg.waits_for_wal) {
        return;
    }
    if (core->server.start_failures < START_FAILURES_MAX) {
        core_explain(core,
                     fx,
                     RULE_STANDBY_WAITS,
                     "PostgreSQL needs WAL from a primary before it can accept connections");
    }
    if (core->durable.parted_lsn != 0) {
        effect_pg_kill(core, fx, REBUILD_WHY_PARTED);
    } else if (unasked_bars_stream(core)) {
        return;
    } else if (from != NULL && strcmp(from, core->standby.started_from) != 0) {
        effect_pg_kill(
            core, fx, "it is waiting for WAL from a member that is no longer the primary");
    } else if (core->pg.misses_wal && rebuild_sees_primary(core) && !rebuild_is_put_off(core)) {
        rebuild_make_due(core, fx, WAL_REMOVED);
        effect_pg_kill(core, fx, WAL_REMOVED);
    }
}

void
standby_on_facts(struct core *core, const struct pg_facts *facts)
{
    if (facts->lsn != core->pg.lsn) {
        core->standby.received_at = core->now;
    }
}

void
standby_on_stopped(struct core *core)
{
    core->standby.frozen_reign = 0;
}
