/*
 * /metrics: Patroni's metrics, then Hawser's own, whose names begin with hawser_. Each agent
 * reports on its own member, and on the cluster as it sees it.
 */
#include "agent/api/metrics/api_metrics.h"

#include "agent/api/backup/backup_pages.h"
#include "agent/api/findings/verdict.h"
#include "agent/api/findings/warnings.h"
#include "agent/api/health/api_outlook.h"
#include "agent/api/health/api_scrub.h"
#include "agent/api/metrics/api_figures.h"
#include "agent/api/metrics_page.h"
#include "agent/api/patroni/patroni_metrics.h"
#include "agent/api/schedule/schedule_pages.h"
#include "agent/api/settings/api_declared.h"
#include "agent/api/site/api_site.h"
#include "agent/api/upgrade/api_upgrade.h"
#include "agent/core/advice/standstill.h"
#include "agent/core/lease/short_lease.h"
#include "agent/core/membership/links.h"
#include "agent/core/membership/other_cluster.h"
#include "store/state/admission.h"
#include "store/state/sync.h"

static uint64_t
us_of(int64_t ms)
{
    return ms > 0 ? (uint64_t)ms * 1000 : 0;
}

/* hawser_members counts those with a vote. Only who hears the readers says how many answer. */
static void
put_readers(struct metrics_page *page, const struct picture *p)
{
    size_t n = 0;
    size_t n_fresh = 0;
    bool is_watching = true;

    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        n += m->kind == MEMBER_READER;
        n_fresh += m->kind == MEMBER_READER && m->is_fresh;
        is_watching = is_watching && !m->is_unwatched;
    }
    metrics_gauge(page, "hawser_readers", "Number of readers (standbys that do not vote).", n);
    metrics_gauge(page,
                  "hawser_is_reader",
                  "1 if this node is a reader (a standby that does not vote).",
                  p->self != NULL && p->self->kind == MEMBER_READER);
    if (is_watching) {
        metrics_gauge(
            page, "hawser_readers_heard", "Readers that sent their status recently.", n_fresh);
    }
}

static void
put_mile(struct metrics_page *page, const struct state *s)
{
    const struct reign_row *row = state_reign(s, s->opened_reign);

    metrics_gauge(page,
                  "hawser_last_mile_carried_bytes",
                  "WAL that the current primary copied from the disk of the previous primary "
                  "during the failover.",
                  row == NULL ? 0 : row->mile.carried_bytes);
    metrics_gauge(
        page,
        "hawser_last_mile_left_bytes",
        "WAL on the disk of the previous primary that the current primary is known to lack.",
        row == NULL ? 0 : reign_left_bytes(row));
}

static void
put_cluster(struct metrics_page *page, const struct picture *p)
{
    const struct core *core = p->view->core;
    const struct state *s = &core->state;
    char labels[128];
    size_t n_voters = 0;
    size_t n_fresh = 0;
    uint64_t n_unknown = 0;

    for (size_t i = 0; i < p->n; i++) {
        n_voters += p->members[i].kind != MEMBER_READER;
        n_fresh += p->members[i].kind != MEMBER_READER && p->members[i].is_fresh;
    }
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        n_unknown += core->peers[i].n_unknown;
    }
    (void)snprintf(labels,
                   sizeof labels,
                   ",version=\"%s\",failover=\"%s\",sync=\"%s\"",
                   HAWSER_VERSION,
                   s->declaration.failover == FAILOVER_AUTO ? "auto" : "declared",
                   sync_mode_text(s->declaration.sync));
    metrics_head(page, "hawser_info", "gauge", "Version of the agent, HA_FAILOVER and HA_SYNC.");
    metrics_sample(page, "hawser_info", labels, 1);
    metrics_gauge(
        page, "hawser_level", "Protocol version that the agents currently use.", s->level);
    metrics_gauge(
        page, "hawser_reign", "Counter that increases each time a primary is appointed.", s->reign);
    metrics_gauge(page, "hawser_switchover_running", "1 during a switchover.", s->handover != 0);
    metrics_gauge(page,
                  "hawser_declaration_generation",
                  "Version of the cluster's configuration (the chosen primary, the members and the "
                  "failover policy).",
                  s->generation);
    metrics_gauge(page,
                  "hawser_document_version",
                  "Version of the settings that are stored in the cluster.",
                  s->document_version);
    metrics_gauge(page,
                  "hawser_schedules_waiting",
                  "Scheduled switchovers and restarts that have not begun.",
                  schedule_count(p, SCHEDULE_WAITING));
    metrics_gauge(page,
                  "hawser_schedules_missed",
                  "Scheduled switchovers and restarts that were missed.",
                  schedule_count(p, SCHEDULE_MISSED));
    metrics_gauge(page, "hawser_members", "Members of the cluster.", n_voters);
    metrics_gauge(
        page, "hawser_members_heard", "Members that sent their status recently.", n_fresh);
    metrics_gauge(page,
                  "hawser_rule",
                  "Number of the rule that this member currently follows; see hactl explain.",
                  core->rule);
    metrics_gauge(page,
                  "hawser_governor_rule",
                  "Number of the rule by which the Raft leader chooses the primary; 0 unless this "
                  "node is the Raft leader.",
                  core->raft.is_ready ? core->governor_rule : 0);
    metrics_counter(
        page,
        "hawser_messages_unknown_total",
        "Messages from agents of a newer version that this agent did not understand and ignored.",
        n_unknown);
    put_readers(page, p);
    put_mile(page, s);
}

static void
put_lease(struct metrics_page *page, const struct picture *p, const struct api_figures *f)
{
    const struct api_view *view = p->view;
    const struct core *core = view->core;
    int64_t margin_ms = 0;

    /* Alerts compare the margin with this length. */
    metrics_seconds(
        page,
        "hawser_lease_length_seconds",
        "Length of the primary's lease that is in effect: HA_LEASE_MS or HA_SHORT_LEASE_MS.",
        us_of(short_lease_is_in_force(core) ? core->config.short_lease_ms
                                            : core->state.declaration.lease_ms));
    metrics_gauge(
        page,
        "hawser_short_lease_suspended",
        "1 while fast failover is temporarily off, after late lease renewals or many failovers.",
        short_lease_doubt(core) != SHORT_LEASE_NO_DOUBT);
    metrics_seconds(page,
                    "hawser_lease_left_seconds",
                    "Remaining time of this node's lease, 0 without one.",
                    p->has_lease ? us_of(mono_sub(view->core->lease.deadline, view->now)) : 0);
    if (api_figures_margin(f, view->now, &margin_ms)) {
        metrics_seconds(page,
                        "hawser_lease_margin_seconds",
                        "Shortest time that was left on the lease when it was renewed, in the last "
                        "one to two minutes.",
                        us_of(margin_ms));
    }
    metrics_counter(
        page,
        "hawser_lease_lapses_total",
        "Number of times that this node's permission to confirm writes (its lease) expired.",
        f->n_lapses);
    metrics_counter(page,
                    "hawser_fence_refusals_total",
                    "Commands that PostgreSQL refused because it had no lease.",
                    view->server.n_refused);
    metrics_counter(
        page,
        "hawser_fence_cuts_total",
        "Connections that PostgreSQL closed because it had no lease to confirm their writes.",
        view->server.n_cut);
}

static void
put_reads(struct metrics_page *page, const struct api_view *view)
{
    static const char SECONDS[] = "hawser_fresh_read_wait_seconds_total";

    metrics_gauge(page,
                  "hawser_fresh_reads_failing",
                  "1 while this standby refuses reads because they could be outdated "
                  "(HA_STANDBY_READS=fresh).",
                  view->core->pg.run == PG_RUN_UP && pg_reads_fail(view->core->pg.reads));
    metrics_counter(page,
                    "hawser_fresh_read_waits_total",
                    "Waits for the primary's newest commit, since PostgreSQL's start.",
                    view->server.n_read_waits);
    metrics_head(page,
                 SECONDS,
                 "counter",
                 "Total time that reads have waited for the primary's latest commit.");
    metrics_sample_seconds(page, SECONDS, view->server.read_waits_us);
    metrics_counter(page,
                    "hawser_fresh_read_refusals_total",
                    "Reads that failed because they could have been stale.",
                    view->server.n_reads_refused);
}

static void
put_raft(struct metrics_page *page, const struct api_view *view, const struct api_figures *f)
{
    const struct raft_facts *raft = &view->core->raft;

    metrics_gauge(page, "hawser_raft_term", "Current Raft term (election number).", raft->term);
    metrics_gauge(page,
                  "hawser_raft_leader",
                  "1 if this node is the Raft leader, which coordinates the agents.",
                  raft->role == RAFT_ROLE_LEADER);
    metrics_gauge(
        page, "hawser_raft_has_leader", "1 if this node knows a Raft leader.", raft->leader != 0);
    metrics_counter(page,
                    "hawser_raft_elections_total",
                    "Raft terms in which this agent saw a leader.",
                    f->n_elections);
    metrics_gauge(page,
                  "hawser_raft_appended",
                  "Index of the latest entry in this node's Raft log.",
                  view->raft_appended);
    metrics_gauge(page,
                  "hawser_raft_committed",
                  "Index of the latest Raft entry that is known to be committed.",
                  view->raft_committed);
    metrics_gauge(page,
                  "hawser_raft_applied",
                  "Index of the latest Raft entry that this node has applied.",
                  view->core->state_index);
    metrics_head(page,
                 "hawser_raft_commit_seconds",
                 "summary",
                 "Time from a Raft proposal of this agent until it was committed and applied.");
    metrics_sample_seconds(page, "hawser_raft_commit_seconds_sum", us_of(f->commits_ms));
    metrics_sample(page, "hawser_raft_commit_seconds_count", "", f->n_commits);
    metrics_counter(page,
                    "hawser_raft_proposals_failed_total",
                    "Raft proposals that found no leader, or whose outcome is unknown.",
                    f->n_failed);
}

static void
put_replication(struct metrics_page *page, const struct picture *p)
{
    const struct core *core = p->view->core;

    metrics_gauge(page,
                  "hawser_delay_seconds",
                  "Replay delay that this node's tag delay configures.",
                  core->config.delay_ms / 1000);
    if (p->self != NULL && p->self->has_lag) {
        metrics_gauge(
            page, "hawser_lag_bytes", "WAL that this standby has not received.", p->self->lag);
        metrics_gauge(page,
                      "hawser_replay_lag_bytes",
                      "WAL that this standby has not replayed.",
                      p->self->replay_lag);
    }
    metrics_gauge(page,
                  "hawser_sync_wanted",
                  "Standbys that a commit should wait for.",
                  sync_count_wanted(&core->state));
    metrics_gauge(page,
                  "hawser_sync_guaranteed",
                  "Number of standbys that are guaranteed to have each confirmed commit.",
                  core->state.sync_count);
    metrics_gauge(page,
                  "hawser_sync_streaming",
                  "Streaming standbys that the primary's commits can wait for.",
                  p->leader == NULL ? 0 : p->leader->status.n_sync);
    metrics_gauge(page,
                  "hawser_sync_overridden",
                  "1 if commits do not wait for standbys as HA_SYNC requires, because the "
                  "primary's settings were changed.",
                  core->sync.phase == SYNC_PHASE_FOREIGN || core->sync.phase == SYNC_PHASE_UNASKED);
    metrics_gauge(page,
                  "hawser_copy_size_bytes",
                  "Size of the running base backup or rewind; 0 if none is running.",
                  core->pg.clone_total_bytes);
    metrics_gauge(page,
                  "hawser_copy_done_bytes",
                  "Bytes that the running base backup or rewind has copied.",
                  core->pg.clone_done_bytes);
}

static void
put_hooks(struct metrics_page *page, const struct api_hooks *hooks)
{
    metrics_gauge(page,
                  "hawser_hook_failing",
                  "1 if the last run of a hook or of the webhook has failed.",
                  hooks->problem != NULL);
    metrics_gauge(page,
                  "hawser_hook_queue_events",
                  "Events that wait for the slowest hook.",
                  hooks->n_waiting);
    metrics_counter(page,
                    "hawser_hook_failures_total",
                    "Failed hooks and webhook requests, vetoed promotions, and dropped events.",
                    hooks->n_failures);
}

static void
put_health(struct metrics_page *page, const struct api_view *view)
{
    const struct core *core = view->core;
    const struct status *st = &core->status;

    metrics_gauge(
        page,
        "hawser_sick",
        "1 if PostgreSQL hangs or is unreachable, or its disk is nearly full, read-only or gone.",
        st->health != HEALTH_WELL && st->health != HEALTH_UNKNOWN);
    metrics_gauge(page,
                  "hawser_stuck_processes",
                  "Processes of PostgreSQL that are stopped or blocked.",
                  st->n_stuck);
    metrics_gauge(page,
                  "hawser_wal_lost",
                  "1 while the last primary lacks WAL that it wrote, and has no successor.",
                  st->has_lost_wal);
    if (view->server.has_pulse) {
        metrics_seconds(page,
                        "hawser_pulse_age_seconds",
                        "Time since PostgreSQL last reported to the agent.",
                        view->server.pulse_age_us);
    }
    if (st->commit_us != 0) {
        metrics_seconds(page,
                        "hawser_canary_seconds",
                        "How long the primary's last test write to the WAL took.",
                        st->commit_us);
    }
    if (st->disk_free != 0) {
        metrics_gauge(
            page, "hawser_wal_disk_free_bytes", "Free space where WAL is written.", st->disk_free);
    }
    metrics_gauge(page,
                  "hawser_state_disk_low",
                  "1 if the disk of HA_STATE_DIR is nearly full.",
                  core->state_disk.is_low);
    if (core->state_disk.at.ms != 0) {
        metrics_gauge(page,
                      "hawser_state_disk_free_bytes",
                      "Free space on the disk of HA_STATE_DIR.",
                      core->state_disk.free_bytes);
    }
}

static void
put_progress(struct metrics_page *page, const struct core *core)
{
    uint64_t n_broken = 0;

    for (size_t i = 0; i < state_slots(&core->state); i++) {
        n_broken += sync_size(links_broken_to(core, i));
    }
    metrics_gauge(page,
                  "hawser_broken_links",
                  "Network directions in which one running voting member cannot reach another.",
                  n_broken);
    metrics_seconds(page,
                    "hawser_writes_stalled_seconds",
                    "How long writes have waited without any progress.",
                    (uint64_t)standstill_ms(core) * 1000);
}

/* Only Raft's leader asks Pgpool-II. */
static void
put_gateways(struct metrics_page *page, const struct core *core)
{
    const struct gateways_view *all = &core->gateways;
    size_t n_unreached = 0;
    size_t n_wrong = 0;
    size_t n_serving = 0;
    size_t n_full = 0;
    size_t n_interpreting = 0;

    for (uint32_t i = 0; core->raft.is_ready && i < all->n && i < GATEWAYS_MAX; i++) {
        n_unreached += !all->at[i].has_view;
        n_wrong += all->at[i].has_view && !gateway_is_right(&all->at[i]);
        n_serving += gateway_is_serving(all, &all->at[i]);
        n_full += gateway_is_full(&all->at[i]);
        n_interpreting += all->at[i].has_view && all->at[i].view.is_interpreting;
    }
    metrics_gauge(page,
                  "hawser_gateways",
                  "Number of Pgpool-II addresses that PGPOOL_HOSTS resolves to.",
                  all->n);
    metrics_gauge(
        page,
        "hawser_gateways_unreached",
        "Pgpool-II gateways that the agent cannot query; 0 unless this node is the Raft leader.",
        n_unreached);
    metrics_gauge(page,
                  "hawser_gateways_wrong",
                  "Pgpool-II gateways with wrong information about the servers; 0 unless this node "
                  "is the Raft leader.",
                  n_wrong);
    metrics_gauge(page,
                  "hawser_gateways_serving",
                  "Pgpool-II gateways that route clients to the right server; 0 unless this node "
                  "is the Raft leader.",
                  n_serving);
    metrics_gauge(page,
                  "hawser_gateways_full",
                  "Pgpool-II gateways whose connections are all in use; 0 unless this node is the "
                  "Raft leader.",
                  n_full);
    metrics_gauge(page,
                  "hawser_gateways_interpreting",
                  "Pgpool-II gateways that can lose writes; 0 unless this node is the Raft leader.",
                  n_interpreting);
}

static void
put_loop(struct metrics_page *page, const struct api_figures *f)
{
    static const char *const CAUSES[API_STALL_COUNT] = {
        [API_STALL_CPU] = ",cause=\"cpu\"",
        [API_STALL_WORK] = ",cause=\"work\"",
        [API_STALL_MEMORY] = ",cause=\"memory\"",
        [API_STALL_BLOCKED] = ",cause=\"blocked\"",
    };

    metrics_head(page,
                 "hawser_loop_stalls_total",
                 "counter",
                 "Number of times that the agent's event loop was delayed by 250 ms or more.");
    for (size_t i = 0; i < API_STALL_COUNT; i++) {
        metrics_sample(page, "hawser_loop_stalls_total", CAUSES[i], f->n_stalls[i]);
    }
    metrics_seconds(page,
                    "hawser_loop_stall_last_seconds",
                    "Length of the last delay of the agent's event loop.",
                    us_of(f->last_stall_ms));
    metrics_gauge(page,
                  "hawser_loop_priority",
                  "1 if the agent's event loop runs with a raised scheduling priority.",
                  f->has_priority);
    metrics_gauge(
        page, "hawser_memory_locked", "1 if the agent cannot be swapped out.", f->is_memory_locked);
}

static void
put_queues(struct metrics_page *page, const struct api_view *view)
{
    metrics_gauge(
        page, "hawser_log_queued", "Log lines that are waiting to be written.", view->log_queued);
    metrics_gauge(page,
                  "hawser_requests_waiting",
                  "Requests for changes that are waiting for a response.",
                  view->n_waiting);
}

static void
add_diverged(struct metrics_page *page, const struct pg_diverged_facts *d)
{
    metrics_gauge(page,
                  "hawser_diverged_cases",
                  "Sets of commits that a failover left behind on this member; see hactl diverged.",
                  d->n_cases);
    metrics_gauge(
        page,
        "hawser_diverged_commits",
        "Commits that a failover left behind on this member, and that the current database lacks.",
        d->n_commits);
    metrics_gauge(page,
                  "hawser_diverged_unsaved",
                  "Sets of commits that a failover left behind, and that this member cannot save.",
                  d->n_unsaved);
}

static void
put_problems(struct metrics_page *page, const struct picture *p)
{
    const struct core *core = p->view->core;

    metrics_gauge(page,
                  "hawser_archiver_failing",
                  "1 if WAL archiving fails, or a file has waited for five minutes.",
                  core->pg.archiver_fails_at[0] != 0);
    metrics_gauge(page,
                  "hawser_archiver_waiting",
                  "WAL files that this server has not archived yet.",
                  core->pg.archiver_waiting);
    metrics_gauge(page,
                  "hawser_agent_settings_refused",
                  "1 if the agent ignores a setting because it is invalid on this machine.",
                  p->view->settings_problem != NULL);
    metrics_gauge(
        page,
        "hawser_collation_differs",
        "1 if this server's collation library differs from the one that sorted the text indexes.",
        core->pg.stale_collation[0] != 0);
    metrics_gauge(page,
                  "hawser_installation_incomplete",
                  "1 if this server lacks a library, an extension, a collation, or disk space in a "
                  "tablespace.",
                  core->pg.lacks[0] != 0);
    metrics_gauge(page,
                  "hawser_data_damaged",
                  "1 if a page, a file or a database of this member was read and found damaged.",
                  core->pg.damage[0] != 0);
    api_scrub_put_metrics(page, p);
    add_diverged(page, &core->pg.diverged);
    metrics_gauge(
        page,
        "hawser_slots_lost",
        "Your replication slots that this member lost in the last day, and that are still missing.",
        core->pg.lost_slots.n);
    metrics_gauge(
        page,
        "hawser_wal_given_up",
        "1 if a member needs WAL that this server has discarded to keep its disk from filling.",
        core->pg.wal_given_up[0] != 0);
    metrics_gauge(page,
                  "hawser_audit_problem",
                  "1 if the audit log cannot be written.",
                  p->view->audit_problem != NULL);
    metrics_gauge(page,
                  "hawser_restart_waits",
                  "1 while a restart or shutdown of this agent is delayed because the cluster "
                  "still needs it.",
                  p->view->restart_waits != NULL || p->view->core->stop.obstacle != NULL);
    metrics_gauge(page,
                  "hawser_access_problem",
                  "1 if lines of pg_hba or pg_ident were refused.",
                  p->view->declared.access_problem != NULL);
    metrics_gauge(page,
                  "hawser_catalog_problem",
                  "1 if Hawser cannot apply your definition of a role or database.",
                  api_declared_has_catalog_problem(&p->view->declared));
    metrics_counter(
        page, "hawser_log_lost_total", "Log lines that were dropped.", p->view->log_lost);
}

static void
put_settings(struct metrics_page *page, const struct pg_settings_facts *facts)
{
    metrics_gauge(page,
                  "hawser_settings_problem",
                  "Number of the rule that describes a problem with this server's PostgreSQL "
                  "settings; 0 if there is none.",
                  health_settings_rule(facts));
}

static void
put_secrets(struct metrics_page *page, const struct api_view *view)
{
    metrics_gauge(
        page,
        "hawser_secrets_rotating",
        "Secrets that are being rotated, so that both the old and the new value are valid.",
        (uint64_t)__builtin_popcount(view->secrets_rotating));
    metrics_gauge(page,
                  "hawser_secrets_refused",
                  "1 if the agent rejected a secret file and still uses the previous secrets.",
                  view->secrets_fault != NULL);
}

static void
put_hold(struct metrics_page *page, const struct hold *h)
{
    metrics_gauge(page,
                  "hawser_poolers",
                  "Connected gateways that can pause their clients during a switchover or restart.",
                  h->n_poolers);
    metrics_gauge(page,
                  "hawser_holding",
                  "1 while this member asks the gateways to pause their clients.",
                  h->id != 0);
    metrics_seconds(
        page,
        "hawser_hold_last_seconds",
        "How long the gateways paused their clients the last time that this member asked them to.",
        h->last_ms * 1000);
    metrics_counter(page,
                    "hawser_holds_total",
                    "Number of times that this member asked the gateways to pause their clients.",
                    h->n_begun);
    metrics_counter(page,
                    "hawser_holds_forced_total",
                    "Planned stops of PostgreSQL while a gateway still had running transactions or "
                    "did not respond.",
                    h->n_forced);
    metrics_counter(page,
                    "hawser_holds_called_off_total",
                    "Switchovers and restarts that were canceled because of a running transaction.",
                    h->n_called_off);
}

static void
put_http(struct metrics_page *page, const struct http_server *server)
{
    struct http_figures figures = {0};

    if (server != NULL) {
        http_get_figures(server, &figures);
    }
    metrics_gauge(page,
                  "hawser_http_connections",
                  "Open connections of the HTTP port.",
                  figures.n_connections);
    metrics_head(page,
                 "hawser_http_refused_total",
                 "counter",
                 "Clients of the HTTP port that were refused or delayed.");
    for (size_t i = 0; i < HA_COUNT_OF(figures.n_refused); i++) {
        char label[48];

        (void)snprintf(
            label, sizeof label, ",reason=\"%s\"", http_refusal_reason((enum http_refusal)i));
        metrics_sample(page, "hawser_http_refused_total", label, figures.n_refused[i]);
    }
}

static void
put_certificates(struct metrics_page *page, const struct api_view *view)
{
    metrics_gauge(page,
                  "hawser_certificate_problem",
                  "1 if a certificate file cannot be used, or expires soon.",
                  view->certificate_problem != NULL);
    metrics_gauge(page,
                  "hawser_certificate_expiry_timestamp_seconds",
                  "Earliest expiry time of the certificates in use.",
                  view->certificate_expiry_s);
}

static void
put_admission(struct metrics_page *page, const struct core *core)
{
    const struct declaration *d = &core->state.declaration;
    size_t n = 0;
    size_t n_foreign = 0;

    for (size_t i = 0; i < d->n_members; i++) {
        n += admission_is_expelled(&core->state, d->members[i].address);
    }
    for (size_t i = 0; i < core->n_peers; i++) {
        n_foreign += other_cluster_is_at(core, &core->peers[i]);
    }
    metrics_gauge(page,
                  "hawser_other_cluster_agents",
                  "Agents of another cluster that contact this agent.",
                  n_foreign);
    metrics_gauge(page,
                  "hawser_awaits_cluster",
                  "1 while this node has no data and waits for the cluster that it belonged to.",
                  core->rule == RULE_AWAITS_OWN_CLUSTER || core->rule == RULE_BACKUPS_OF_EARLIER);
    metrics_gauge(page,
                  "hawser_awaits_move",
                  "1 while this agent waits for hactl members move.",
                  core->config.awaits_move);
    metrics_gauge(
        page, "hawser_members_expelled", "Addresses in the list of members that are expelled.", n);
    metrics_counter(page,
                    "hawser_false_claims_total",
                    "Messages that were rejected because the sender claimed to be a member, but "
                    "could not prove that member's identity.",
                    core->impostor.n);
}

static void
put_readiness(struct metrics_page *page, const struct core *core)
{
    struct readiness r;

    core_readiness(core, &r);
    metrics_gauge(
        page, "hawser_ready", "1 if a standby could take over from the primary now.", r.is_ready);
    if (r.is_ready) {
        metrics_gauge(
            page,
            "hawser_ready_lost_bytes",
            "WAL of confirmed commits that the next primary would lack after a failover now.",
            r.lost_bytes);
        metrics_gauge(page,
                      "hawser_ready_lossless",
                      "1 if a failover now could not lose any confirmed commit.",
                      r.is_lossless);
    }
    metrics_gauge(page,
                  "hawser_waits_for_operator",
                  "1 if this member, or the choice of a primary that it coordinates, is waiting "
                  "for an administrator.",
                  rule_waits_for_operator(core->rule) ||
                      rule_waits_for_operator(core->governor_rule));
}

char *
api_metrics_text(const struct picture *p)
{
    static const struct api_figures NONE = {0};
    const struct api_view *view = p->view;
    const struct api_figures *figures = view->figures != NULL ? view->figures : &NONE;
    struct metrics_page page;

    if (!metrics_open(&page, picture_scope(p), view->core->config.name)) {
        return NULL;
    }
    patroni_metrics_put(&page, p);
    put_cluster(&page, p);
    put_readiness(&page, view->core);
    verdict_put_metrics(&page, p);
    api_upgrade_put_metrics(&page, view->core);
    put_lease(&page, p, figures);
    put_reads(&page, view);
    put_raft(&page, view, figures);
    put_replication(&page, p);
    api_site_put_metrics(&page, p);
    put_health(&page, view);
    put_progress(&page, view->core);
    warnings_put_metrics(&page, p);
    api_outlook_put_metrics(&page, p);
    put_problems(&page, p);
    put_hooks(&page, &view->hooks);
    backup_put_metrics(&page, view);
    put_settings(&page, &view->core->pg.settings);
    put_gateways(&page, view->core);
    put_hold(&page, &view->core->hold);
    put_loop(&page, figures);
    put_queues(&page, view);
    put_http(&page, view->http);
    put_secrets(&page, view);
    put_certificates(&page, view);
    put_admission(&page, view->core);
    return metrics_close(&page);
}
