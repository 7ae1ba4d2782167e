/*
 * The effect table: one function per effect, in the order of effect.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/replication/rules_sync.h"
#include "agent/core/view/readers.h"
#include "agent/log/log.h"
#include "agent/postgres/bootstrap/pg_diverged.h"
#include "agent/postgres/common/pg_slot_name.h"
#include "agent/postgres/health/pg_scrub.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/postgres/replication/pg_mile.h"
#include "agent/postgres/replication/pg_unlogged.h"
#include "agent/postgres/upgrade/pg_upgrade.h"
#include "agent/shell/agent.h"
#include "agent/shell/backup/backup.h"
#include "agent/shell/failover/promotion.h"
#include "agent/shell/findings/reports.h"
#include "agent/shell/http/audit.h"
#include "agent/shell/http/stream.h"
#include "agent/shell/http/watch.h"
#include "agent/shell/journal.h"
#include "agent/shell/room.h"
#include "agent/shell/schedule.h"
#include "agent/shell/settings/adoption.h"
#include "agent/shell/settings/carried.h"
#include "agent/shell/settings/declared.h"
#include "agent/shell/settings/document_edit.h"
#include "agent/shell/upgrade/migration.h"
#include "base/memory.h"
#include "base/reason.h"
#include "raft/election.h"

static void
send_piece(struct agent *agent, const struct effect *e)
{
    const size_t size = MESSAGE_BYTES_MAX + (size_t)e->send.message.mile_piece.len;
    uint8_t *bytes = MUST(malloc(size));

    const size_t len = agent_message_encode(&e->send.message, bytes, size);

    (void)peer_send(agent->link, e->send.to, MESSAGE_MILE_PIECE, bytes, len);
    free(bytes);
}

static void
run_send(struct agent *agent, const struct effect *e)
{
    uint8_t bytes[MESSAGE_BYTES_MAX];

    if (e->send.message.type == MESSAGE_MILE_PIECE) {
        send_piece(agent, e);
        return;
    }
    const size_t len = agent_message_encode(&e->send.message, bytes, sizeof bytes);

    REQUIRE(len > 0, "every message fits MESSAGE_BYTES_MAX");
    if (e->send.to[0] != 0) {
        (void)peer_send(agent->link, e->send.to, e->send.message.type, bytes, len);
        return;
    }
    for (size_t i = 0; i < agent->n_members; i++) {
        if (core_tells(&agent->core, &e->send.message, agent->members[i])) {
            (void)peer_send(agent->link, agent->members[i], e->send.message.type, bytes, len);
        }
    }
}

static void
run_probe_host(struct agent *agent, const struct effect *e)
{
    const struct event probed = {.type = EVENT_HOST_PROBED,
                                 .acknowledged_ago_ms =
                                     peer_acknowledged_ago_ms(agent->link, e->probe_host.address)};

    agent_event(agent, &probed);
}

static void
run_persist(struct agent *agent, const struct effect *e)
{
    agent_persist(agent, &e->persist);
}

static void
proposal_done(void *data, int rc)
{
    struct agent *agent = data;
    struct event e = {.type = EVENT_PROPOSED};

    e.proposed.counter = agent->core.proposer.command.counter; /* there is one at a time */
    e.proposed.rc = rc;
    agent_event(agent, &e);
}

static void
run_propose(struct agent *agent, const struct effect *e)
{
    int rc = HA_ENOTLEADER;

    log_write(LOG_LEVEL_DEBUG, "propose", "%s", command_type_text(e->propose.type));
    if (agent->consensus != NULL) {
        rc = consensus_propose(agent->consensus, &e->propose, proposal_done, agent);
    }
    if (rc != HA_OK) {
        proposal_done(agent, rc);
    }
}

/* While the rule of commits changes, the standbys of both count, and the lower number is enough. */
static void
write_guarantee(struct agent *agent)
{
    const struct sync_names *const rules[] = {sync_oldest_rule(&agent->core),
                                              &agent->core.sync.told};
    const uint32_t count = rules[0]->count < rules[1]->count ? rules[0]->count : rules[1]->count;
    char names[HA_COUNT_OF(rules) * HA_VOTERS_MAX][PG_SLOT_NAME_MAX];
    const char *slots[HA_COUNT_OF(names)];
    size_t n = 0;

    for (size_t r = 0; r < HA_COUNT_OF(rules); r++) {
        for (uint32_t i = 0; i < rules[r]->n; i++, n++) {
            pg_slot_name(rules[r]->address[i], names[n]);
            slots[n] = names[n];
        }
    }
    lease_page_set_standbys(&agent->page, count, slots, n);
    lease_page_set_synchronous(&agent->page, agent->core.sync.is_guaranteed);
}

/* One page serves one reign; it begins revoked. */
static void
run_lease(struct agent *agent, const struct effect *e)
{
    const bool is_first = agent->page_reign != e->lease.reign;
    struct err err = {0};

    if (e->lease.deadline.ms == 0) {
        agent_revoke_lease(agent);
        return;
    }
    if (is_first) {
        lease_page_close(&agent->page);
        agent->page_reign = 0;
        if (lease_page_create(&agent->page, agent->lease_path, e->lease.reign, &err) != HA_OK) {
            log_write(LOG_LEVEL_ERROR, "lease_page", "%s", err.text);
            agent_end(agent, 1);
            return;
        }
        agent->page_reign = e->lease.reign;
        lease_page_set_lapse(&agent->page, agent->core.config.lapse_ms);
        write_guarantee(agent);
    }
    lease_page_set(&agent->page, e->lease.deadline, e->lease.sent_at);
    if (is_first && agent->postgres != NULL) {
        pg_watch_tell_lease(agent->postgres);
    }
}

static void
run_lease_wait(struct agent *agent, const struct effect *e)
{
    if (agent->page.at != NULL) {
        lease_page_set_wait(&agent->page, e->lease_wait);
    }
}

static void
run_guarantee(struct agent *agent, const struct effect *e)
{
    (void)e;
    if (agent->page.at != NULL) {
        write_guarantee(agent);
    }
}

/*
 * A package that is upgraded in place replaces the fence below a running agent, and a server that
 * starts now would load the new one. Both are of one version again when the agent starts again.
 */
static bool
is_fence_replaced(struct agent *agent, uint8_t op)
{
    struct err err = {0};

    if ((op != PG_OP_START_PRIMARY && op != PG_OP_START_STANDBY) ||
        config_check_fence(&agent->config, &err) == HA_OK) {
        return false;
    }
    log_write(LOG_LEVEL_ERROR, "fence_replaced", "%s", err.text);
    agent_end(agent, 1);
    return true;
}

static void
run_pg(struct agent *agent, const struct effect *e)
{
    int rc = HA_EREFUSED;

    if (is_fence_replaced(agent, e->pg.op)) {
        return;
    }
    if (e->pg.op == PG_OP_RELOAD) {
        promotion_forgive(agent);
    }
    if (agent->page.at != NULL && (e->pg.op == PG_OP_PROMOTE || e->pg.op == PG_OP_START_PRIMARY)) {
        lease_page_set_least_fork(&agent->page, e->pg.least_fork_lsn);
    }
    if (agent->postgres != NULL && (e->pg.op == PG_OP_CLONE || e->pg.op == PG_OP_REWIND)) {
        const struct peer_view *primary = core_peer(&agent->core, agent->core.state.holder);

        pg_diverged_set_urgent(agent->postgres,
                               primary != NULL &&
                                   primary->status.n_sync < agent->core.state.sync_count);
        pg_diverged_set_started_by_hand(agent->postgres, rebuild_has_run_by_hand(&agent->core));
        pg_diverged_set_lossless(agent->postgres,
                                 rejoin_has_only_unconfirmed(&agent->core.state, &agent->core.pg));
        pg_diverged_set_fork(agent->postgres, agent->core.durable.parted_lsn);
    }
    if (agent->postgres != NULL && e->pg.op == PG_OP_PROMOTE) {
        rc = promotion_begin(agent, e->pg.timeline, e->pg.next);
    } else if (agent->postgres != NULL && e->pg.op == PG_OP_START_STANDBY && e->pg.timeline != 0) {
        rc = postgres_start_candidate(agent->postgres, e->pg.from, e->pg.timeline);
    } else if (agent->postgres != NULL) {
        rc = postgres_begin(agent->postgres, e->pg.op, e->pg.from);
    }
    if (rc != HA_OK) {
        struct event done = {.type = EVENT_PG_DONE};

        done.pg_done.op = e->pg.op;
        done.pg_done.rc = rc;
        done.pg_done.text = "the operation could not be started";
        agent_event(agent, &done);
    }
}

static void
run_pg_kill(struct agent *agent, const struct effect *e)
{
    agent_revoke_lease(agent);
    if (agent->postgres != NULL) {
        postgres_kill(agent->postgres, e->pg_kill.why);
    }
    promotion_cancel(agent);
}

static void
run_pg_watch(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_watch(agent->postgres, e->pg_watch.is_on);
    }
}

static void
run_pg_sync(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_set_sync(agent->postgres, &e->pg_sync);
    }
}

static void
run_pg_gate(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_set_gate(agent->postgres, e->pg_gate.is_open);
    }
}

static void
run_pg_slots(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_set_slots(agent->postgres, &e->pg_slots);
    }
}

static void
run_pg_replay(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_set_replay(agent->postgres, e->pg_replay.delay_ms, e->pg_replay.is_aside);
    }
}

static void
run_pg_imposed(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_set_imposed(agent->postgres, e->pg_imposed);
    }
}

static void
run_pg_reads(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_set_reads(agent->postgres, &e->pg_reads);
    }
}

static void
run_pg_site(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        postgres_set_site(agent->postgres, &e->pg_site);
    }
}

static void
run_pg_mile(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        pg_mile_begin(agent->postgres, &e->pg_mile);
    }
}

static void
run_pg_scrub(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        pg_scrub_set_wish(agent->postgres, &e->pg_scrub);
    }
}

static void
run_pg_unlogged(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        pg_unlogged_set_wish(agent->postgres, &e->pg_unlogged);
    }
}

static void
run_pg_discard(struct agent *agent, const struct effect *e)
{
    (void)e;
    if (agent->postgres != NULL) {
        postgres_discard(agent->postgres);
    }
}

static void
run_pg_roles(struct agent *agent, const struct effect *e)
{
    (void)e;
    if (agent->postgres != NULL) {
        postgres_check_roles(agent->postgres);
    }
}

static void
run_pg_cut_stop(struct agent *agent, const struct effect *e)
{
    (void)e;
    if (agent->postgres != NULL) {
        postgres_cut_stop(agent->postgres);
    }
}

static void
run_pg_ballast(struct agent *agent, const struct effect *e)
{
    (void)e;
    if (agent->postgres != NULL) {
        postgres_release_ballast(agent->postgres);
    }
}

static void
run_upgrade(struct agent *agent, const struct effect *e)
{
    if (agent->postgres != NULL) {
        pg_upgrade_order(agent->postgres, &e->upgrade);
    }
}

static int
open_raft(struct agent *agent, const struct effect *e, struct err *err)
{
    struct raft_server_view servers[HA_VOTERS_MAX];
    const unsigned lease_ms = agent->config.core.declaration.lease_ms;
    const struct consensus_config config = {.loop = &agent->loop,
                                            .link = agent->link,
                                            .fs = fs_posix(),
                                            .dir = agent->config.state_dir,
                                            .id = e->raft_start.id,
                                            .era = e->raft_start.era,
                                            .address = agent->config.core.address,
                                            .election_ms = election_timeout_ms(lease_ms),
                                            .heartbeat_ms = election_heartbeat_ms(lease_ms),
                                            .callbacks = agent_consensus_callbacks(agent)};
    int rc = consensus_open(&config, &agent->consensus, err);

    if (rc != HA_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < e->raft_start.n_servers; i++) {
        servers[i].id = member_id(e->raft_start.servers[i].address, 1);
        servers[i].is_voter = true;
        memcpy(servers[i].address, e->raft_start.servers[i].address, HA_ADDRESS_MAX);
    }
    if (e->raft_start.is_recovery) {
        servers[0] = (struct raft_server_view){.id = e->raft_start.id, .is_voter = true};
        memcpy(servers[0].address, agent->config.core.address, HA_ADDRESS_MAX);
        rc = consensus_recover(agent->consensus, servers, 1, err);
        return rc == HA_OK ? consensus_start(agent->consensus, err) : rc;
    }
    if (e->raft_start.is_bootstrap) {
        rc = consensus_bootstrap(agent->consensus, servers, e->raft_start.n_servers, err);
        if (rc != HA_OK && rc != HA_EEXIST) {
            return rc;
        }
    }
    return consensus_start(agent->consensus, err);
}

static void run_raft_start(struct agent *agent, const struct effect *e);

static void
raft_closed(void *data)
{
    struct agent *agent = data;

    if (!agent->is_ending) {
        run_raft_start(agent, &agent->raft_again);
    }
}

/* By force it is started again while the agent, and the PostgreSQL beside it, run on. */
static void
run_raft_start(struct agent *agent, const struct effect *e)
{
    struct err err = {0};

    if (agent->consensus != NULL) {
        struct consensus *before = agent->consensus;

        agent->consensus = NULL;
        agent->raft_again = *e;
        consensus_close(before, raft_closed, agent);
        return;
    }
    if (agent_explain_damage(open_raft(agent, e, &err), &err) != HA_OK) {
        log_write(LOG_LEVEL_ERROR, "raft_start", "%s", err.text);
        agent_end(agent, err.code == HA_EVERSION ? AGENT_EXIT_LEVEL : 1);
    }
}

static void
run_raft_change(struct agent *agent, const struct effect *e)
{
    const uint64_t id = e->raft_server.id;
    int rc = HA_ENOTLEADER;
    struct raft_view view;

    if (agent->consensus == NULL) {
        return;
    }
    if (e->type == EFFECT_RAFT_TRANSFER) {
        rc = consensus_transfer(agent->consensus, id);
    } else if (e->type == EFFECT_RAFT_ADD && e->raft_server.is_reader) {
        rc = consensus_reader_add(agent->consensus, id, e->raft_server.address);
    } else if (e->type == EFFECT_RAFT_ADD) {
        rc = consensus_server_add(agent->consensus, id, e->raft_server.address);
    } else {
        rc = consensus_server_remove(agent->consensus, id);
    }
    log_write(rc == HA_OK ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
              e->type == EFFECT_RAFT_TRANSFER ? "raft_transfer"
              : e->type == EFFECT_RAFT_ADD    ? "raft_add"
                                              : "raft_remove",
              "%s: %s",
              e->raft_server.address,
              err_code_text(rc));
    if (rc != HA_OK) { /* the core must not wait for a change that never began */
        consensus_get_view(agent->consensus, &view);
        agent_consensus_callbacks(agent).on_view(agent, &view);
    }
}

static void
run_reply(struct agent *agent, const struct effect *e)
{
    struct err outcome = {.parts = {e->reply.loss}};

    (void)reason_set(&outcome, e->reply.rc, (enum reason)e->reply.reason, "%s", e->reply.text);
    outcome.n_parts = e->reply.loss.len > 0;
    if (e->reply.token == AGENT_TOKEN_SIGNAL) {
        agent_signal_reply(e->reply.rc, e->reply.text);
    } else if (e->reply.token == AGENT_TOKEN_DOCUMENT) {
        document_on_reply(agent, &outcome);
    } else if (e->reply.token == AGENT_TOKEN_SCHEDULE) {
        agent_schedule_on_proposed(agent, e->reply.rc);
    } else if (e->reply.token == AGENT_TOKEN_MIGRATION) {
        agent_migration_on_proposed();
    } else if (e->reply.token == AGENT_TOKEN_BACKUP) {
        agent_backup_on_proposed(agent, e->reply.rc);
    } else if (e->reply.token == AGENT_TOKEN_SCHEDULED_RESTART) {
        agent_schedule_on_restarted(agent, e->reply.rc, e->reply.text);
    } else {
        agent_web_reply(agent, e->reply.token, &outcome);
    }
}

static void
run_log(struct agent *agent, const struct effect *e)
{
    log_write_rule(e->log.level, e->log.rule, e->log.event, "%s", e->log.text);
    audit_decision(agent, e);
}

static void
run_exit(struct agent *agent, const struct effect *e)
{
    log_write(e->exit.status == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR, "exit", "%s", e->exit.why);
    agent->is_again = e->exit.is_again;
    agent->next_major = e->exit.major;
    agent_end(agent, e->exit.status);
}

static void (*const TABLE[EFFECT_TYPE_COUNT])(struct agent *, const struct effect *) = {
    [EFFECT_SEND] = run_send,
    [EFFECT_PERSIST] = run_persist,
    [EFFECT_PROPOSE] = run_propose,
    [EFFECT_LEASE] = run_lease,
    [EFFECT_LEASE_WAIT] = run_lease_wait,
    [EFFECT_GUARANTEE] = run_guarantee,
    [EFFECT_ROOM] = room_run_effect,
    [EFFECT_PG] = run_pg,
    [EFFECT_PG_KILL] = run_pg_kill,
    [EFFECT_PG_WATCH] = run_pg_watch,
    [EFFECT_PG_SYNC] = run_pg_sync,
    [EFFECT_PG_GATE] = run_pg_gate,
    [EFFECT_PG_SLOTS] = run_pg_slots,
    [EFFECT_PG_REPLAY] = run_pg_replay,
    [EFFECT_PG_READS] = run_pg_reads,
    [EFFECT_PG_IMPOSED] = run_pg_imposed,
    [EFFECT_PG_SITE] = run_pg_site,
    [EFFECT_PG_MILE] = run_pg_mile,
    [EFFECT_PG_SCRUB] = run_pg_scrub,
    [EFFECT_PG_UNLOGGED] = run_pg_unlogged,
    [EFFECT_PG_DISCARD] = run_pg_discard,
    [EFFECT_PG_BALLAST] = run_pg_ballast,
    [EFFECT_PG_CUT_STOP] = run_pg_cut_stop,
    [EFFECT_PG_ROLES] = run_pg_roles,
    [EFFECT_UPGRADE] = run_upgrade,
    [EFFECT_RAFT_START] = run_raft_start,
    [EFFECT_RAFT_TRANSFER] = run_raft_change,
    [EFFECT_RAFT_ADD] = run_raft_change,
    [EFFECT_RAFT_REMOVE] = run_raft_change,
    [EFFECT_REPLY] = run_reply,
    [EFFECT_GATEWAY] = agent_gateway_run,
    [EFFECT_PROBE_HOST] = run_probe_host,
    [EFFECT_LOG] = run_log,
    [EFFECT_EXIT] = run_exit,
};

void
agent_run_effects(struct agent *agent, const struct effect_list *effects)
{
    log_set_reign(agent->core.state.reign);
    for (uint32_t i = 0; i < effects->n; i++) {
        const struct effect *e = &effects->at[i];

        REQUIRE(e->type < EFFECT_TYPE_COUNT && TABLE[e->type] != NULL, "every effect has a row");
        TABLE[e->type](agent, e);
    }
    stream_follow(agent);
    agent_web_follow(agent);
    promotion_follow(agent);
    journal_follow(agent);
    reports_follow(agent);
    watch_follow(agent);
    agent_adoption_follow(agent);
    agent_carried_step(agent);
    agent_access_step(agent);
}
