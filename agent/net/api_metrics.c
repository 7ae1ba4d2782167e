/*
 * /metrics: Prometheus' text format 0.0.4. Patroni's names where it has one, so that its
 * dashboards work; ours begin with hawser_.
 */
#include "agent/net/api_metrics.h"
#include "agent/net/api_declared.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/api_picture.h"
#include "agent/net/patroni/patroni_node.h"
#include "store/admission.h"

#define METRICS_MAX 32768

struct page {
    char *text;
    size_t len;
    char labels[HA_NAME_MAX * 2 + 40];
};

static void HA_PRINTF(2, 3) put(struct page *page, const char *fmt, ...)
{
    va_list args;
    int n;

    va_start(args, fmt);
    n = vsnprintf(page->text + page->len, METRICS_MAX - page->len, fmt, args);
    va_end(args);
    if (n > 0 && (size_t)n < METRICS_MAX - page->len) {
        page->len += (size_t)n;
    }
    page->text[page->len] = 0;
}

static void
metric(struct page *page, const char *name, const char *type, const char *help, uint64_t value)
{
    put(page, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
    put(page, "%s{%s} %llu\n", name, page->labels, (unsigned long long)value);
}

static void
gauge(struct page *page, const char *name, const char *help, uint64_t value)
{
    metric(page, name, "gauge", help, value);
}

struct row {
    const char *name;
    const char *type;
    const char *help;
    uint64_t value;
};

static void
put_rows(struct page *page, const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        metric(page, rows[i].name, rows[i].type, rows[i].help, rows[i].value);
    }
}

/* Quotes, backslashes and line ends would end a label's value. */
static void
make_labels(struct page *page, const char *scope, const char *name)
{
    char clean[HA_NAME_MAX];
    size_t n = 0;

    for (; name[n] != 0 && n + 1 < sizeof clean; n++) {
        const unsigned char c = (unsigned char)name[n];

        clean[n] = name[n];
        if (c < 0x20 || c > 0x7e || c == '"' || c == '\\') {
            clean[n] = '_';
        }
    }
    clean[n] = 0;
    (void)snprintf(page->labels, sizeof page->labels, "scope=\"%s\",name=\"%s\"", scope, clean);
}

static void
put_moment(struct page *page, const char *name, const char *help, uint64_t unix_us)
{
    put(page, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
    put(page,
        "%s{%s} %llu.%06u\n",
        name,
        page->labels,
        (unsigned long long)(unix_us / 1000000),
        (unsigned)(unix_us % 1000000));
}

/* Patroni's figures of this member's PostgreSQL; 0 unless it is up. */
static void
put_patroni_server(struct page *page, const struct picture *p)
{
    static const struct api_server DOWN = {0};
    const struct pg_facts *pg = &p->view->core->pg;
    const bool is_up = pg->run == PG_RUN_UP;
    const bool is_standby = is_up && pg->is_in_recovery;
    const bool is_streaming = is_standby && pg->is_streaming;
    const struct api_server *server = is_up ? &p->view->server : &DOWN;
    const struct row rows[] = {
        /* clang-format off */
        {"patroni_postgres_running", "gauge", "1 if PostgreSQL runs.", is_up},
        {"patroni_postgres_state", "gauge", "State of PostgreSQL.",
         patroni_state_number(p->view->core)},
        {"patroni_postgres_server_version", "gauge", "Version of PostgreSQL.", server->version},
        {"patroni_postgres_timeline", "gauge", "Timeline of PostgreSQL.", is_up ? pg->timeline : 0},
        {"patroni_postgres_streaming", "gauge", "1 if the standby streams.", is_streaming},
        {"patroni_postgres_in_archive_recovery", "gauge",
         "1 if the standby does not stream, and has a restore_command.",
         is_standby && !is_streaming && server->has_restore_command},
        {"patroni_replica", "gauge", "1 if this node is a standby.", is_standby},
        {"patroni_pending_restart", "gauge", "1 if a setting of PostgreSQL waits for a restart.",
         pg->settings.pending[0] != 0},
        {"patroni_xlog_location", "counter", "Location of the primary's WAL, 0 on a standby.",
         is_up && !is_standby ? pg->lsn : 0},
        {"patroni_xlog_received_location", "counter",
         "WAL that the standby received, 0 on a primary.", is_standby ? pg->lsn : 0},
        {"patroni_xlog_replayed_location", "counter",
         "WAL that the standby replayed, 0 on a primary.", is_standby ? pg->replay_lsn : 0},
        {"patroni_xlog_paused", "gauge", "1 if replay is paused.",
         is_standby && pg->replay == PG_REPLAY_PAUSED},
        /* clang-format on */
    };

    put_rows(page, rows, HA_COUNT_OF(rows));
    put_moment(page,
               "patroni_xlog_replayed_timestamp",
               "Time of the last commit that the standby replayed, 0 on a primary.",
               is_standby ? server->replayed_us : 0);
    put_moment(
        page, "patroni_postmaster_start_time", "When PostgreSQL was started.", server->started_us);
}

static void
put_patroni_cluster(struct page *page, const struct picture *p)
{
    const struct core *core = p->view->core;
    const enum patroni_sync sync = patroni_sync_of(p, p->self);
    const bool may_take_over =
        p->self != NULL && p->self->kind == MEMBER_DATABASE && !p->self->status.is_nofailover;
    const struct row rows[] = {
        /* clang-format off */
        {"patroni_version", "gauge", "Version of the API, as a number.", PATRONI_VERSION_NUMBER},
        {"patroni_primary", "gauge", "1 if this node holds the lease and accepts writes.",
         p->is_leader},
        {"patroni_sync_standby", "gauge", "1 if every commit waits for this standby.",
         sync == PATRONI_SYNC},
        {"patroni_quorum_standby", "gauge",
         "1 if commits wait for some of several standbys, and this is one of them.",
         sync == PATRONI_QUORUM},
        {"patroni_failover_priority", "gauge", "This node's priority, 0 if it never takes over.",
         may_take_over ? p->self->status.priority : 0},
        {"patroni_cluster_unlocked", "gauge", "1 if nobody holds the lease.", p->leader == NULL},
        {"patroni_dcs_last_seen", "gauge", "When this agent last knew a leader of Raft.",
         patroni_dcs_last_seen(p)},
        {"patroni_is_paused", "gauge", "1 if failover is paused.", core->state.is_paused},
        {"patroni_standby_leader", "gauge", "Always 0: there are no standby clusters.", 0},
        {"patroni_failsafe_mode_enabled", "gauge", "Always 0: there is no failsafe mode.", 0},
        {"patroni_failsafe_mode_is_active", "gauge", "Always 0: there is no failsafe mode.", 0},
        {"patroni_failsafe_member", "gauge", "Always 0: there is no failsafe mode.", 0},
        /* clang-format on */
    };

    put_rows(page, rows, HA_COUNT_OF(rows));
}

static void
put_hawser(struct page *page, const struct picture *p)
{
    const struct core *core = p->view->core;
    const struct state *s = &core->state;
    size_t n_fresh = 0;
    uint64_t n_unknown = 0;

    for (size_t i = 0; i < p->n; i++) {
        n_fresh += p->members[i].is_fresh;
    }
    metric(page, "hawser_reign", "counter", "Number of the newest reign.", s->reign);
    metric(page,
           "hawser_declaration_generation",
           "counter",
           "Generation of the declaration.",
           s->generation);
    gauge(
        page, "hawser_document_version", "Version of the declared settings.", s->document_version);
    gauge(page,
          "hawser_lease_left_milliseconds",
          "Remaining time of this node's lease, 0 without one.",
          p->has_lease ? (uint64_t)mono_sub(core->lease.deadline, p->view->now) : 0);
    gauge(page, "hawser_members", "Members of the cluster.", p->n);
    gauge(page, "hawser_members_heard", "Members that sent their status recently.", n_fresh);
    metric(page, "hawser_raft_term", "counter", "Raft's term.", core->raft.term);
    gauge(page,
          "hawser_raft_leader",
          "1 if this node leads Raft.",
          core->raft.role == RAFT_ROLE_LEADER);
    metric(page, "hawser_raft_applied", "counter", "Newest entry applied.", core->state_index);
    gauge(page, "hawser_rule", "Rule that this member follows now.", core->rule);
    gauge(page, "hawser_delay_seconds", "This node's tag delay.", core->config.delay_ms / 1000);
    if (p->self != NULL && p->self->has_lag) {
        gauge(page, "hawser_lag_bytes", "WAL that this standby has not received.", p->self->lag);
    }
    gauge(page,
          "hawser_sync_overridden",
          "1 if this primary's commits do not wait as HA_SYNC says: somebody changed its settings.",
          core->sync.phase == SYNC_PHASE_FOREIGN || core->sync.phase == SYNC_PHASE_UNASKED);
    gauge(page,
          "hawser_state_disk_low",
          "1 if the disk of HA_STATE_DIR is nearly full.",
          core->state_disk.is_low);
    if (core->state_disk.at.ms != 0) {
        gauge(page,
              "hawser_state_disk_free_bytes",
              "Free space on the disk of HA_STATE_DIR.",
              core->state_disk.free_bytes);
    }
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        n_unknown += core->peers[i].n_unknown;
    }
    metric(page,
           "hawser_messages_unknown",
           "counter",
           "Messages of other agents that only their later version knows: ignored.",
           n_unknown);
}

static void
put_problems(struct page *page, const struct picture *p)
{
    const struct core *core = p->view->core;

    gauge(page,
          "hawser_archiver_failing",
          "1 if WAL archiving fails, or a file has waited for five minutes.",
          core->pg.archiver_fails_at[0] != 0);
    gauge(page,
          "hawser_archiver_waiting",
          "Files that wait for this server's archiver.",
          core->pg.archiver_waiting);
    gauge(page,
          "hawser_agent_settings_refused",
          "1 if the agent keeps its former settings, because the new ones are wrong here.",
          p->view->settings_problem != NULL);
    gauge(page,
          "hawser_audit_problem",
          "1 if the audit cannot be written.",
          p->view->audit_problem != NULL);
    gauge(page,
          "hawser_access_problem",
          "1 if lines of pg_hba or pg_ident were refused.",
          p->view->declared.access_problem != NULL);
    gauge(page,
          "hawser_catalog_problem",
          "1 if a role or database is not as declared.",
          api_declared_has_catalog_problem(&p->view->declared));
    metric(page, "hawser_log_lost", "counter", "Log lines that were dropped.", p->view->log_lost);
}

static void
put_settings(struct page *page, const struct pg_settings_facts *facts)
{
    gauge(page,
          "hawser_settings_problem",
          "Rule that says what is wrong with PostgreSQL's settings here, 0 if nothing is.",
          health_settings_rule(facts));
}

static void
put_secrets(struct page *page, const struct api_view *view)
{
    metric(page,
           "hawser_secrets_rotating",
           "gauge",
           "Secrets of which two generations are valid.",
           (uint64_t)__builtin_popcount(view->secrets_rotating));
    metric(page,
           "hawser_secrets_refused",
           "gauge",
           "1 if a secret's file was refused, so that the former secrets are in force.",
           view->secrets_fault != NULL);
}

static void
put_hold(struct page *page, const struct hold *h)
{
    gauge(page, "hawser_poolers", "Connected gateways that can hold their clients.", h->n_poolers);
    gauge(page, "hawser_holding", "1 while this member asks them to.", h->id != 0);
    gauge(page, "hawser_hold_last_milliseconds", "Length of its last hold.", h->last_ms);
    metric(page, "hawser_holds", "counter", "Holds that it asked for.", h->n_begun);
    metric(page,
           "hawser_holds_forced",
           "counter",
           "Planned stops of PostgreSQL while a gateway was busy or silent.",
           h->n_forced);
    metric(page,
           "hawser_holds_called_off",
           "counter",
           "Switchovers and restarts that were called off for a running transaction.",
           h->n_called_off);
}

static void
put_http(struct page *page, const struct http_server *server)
{
    struct http_figures figures = {0};

    if (server != NULL) {
        http_get_figures(server, &figures);
    }
    gauge(page,
          "hawser_http_connections",
          "Open connections of the HTTP port.",
          figures.n_connections);
    put(page,
        "# HELP hawser_http_refused Clients of the HTTP port that were refused or delayed.\n"
        "# TYPE hawser_http_refused counter\n");
    for (size_t i = 0; i < HA_COUNT_OF(figures.n_refused); i++) {
        put(page,
            "hawser_http_refused{%s,reason=\"%s\"} %llu\n",
            page->labels,
            http_refusal_reason((enum http_refusal)i),
            (unsigned long long)figures.n_refused[i]);
    }
}

static void
put_certificates(struct page *page, const struct api_view *view)
{
    gauge(page,
          "hawser_certificate_problem",
          "1 if a certificate file cannot be used, or expires soon.",
          view->certificate_problem != NULL);
    gauge(page,
          "hawser_certificate_expiry_timestamp_seconds",
          "When the first of the certificates in force expires.",
          view->certificate_expiry_s);
}

static void
put_admission(struct page *page, const struct core *core)
{
    const struct declaration *d = &core->state.declaration;
    size_t n = 0;

    for (size_t i = 0; i < d->n_members; i++) {
        n += admission_is_expelled(&core->state, d->members[i].address);
    }
    gauge(page, "hawser_members_expelled", "Declared addresses that are expelled.", n);
    metric(page,
           "hawser_false_claims",
           "counter",
           "Messages that were refused: not sent with the key and id of their member.",
           core->impostor.n);
}

static void
put_readiness(struct page *page, const struct core *core)
{
    struct readiness r;

    core_readiness(core, &r);
    gauge(page, "hawser_ready", "1 if a standby could take over from the primary now.", r.is_ready);
    if (r.is_ready) {
        gauge(
            page, "hawser_ready_lost_bytes", "Acknowledged WAL that it would lack.", r.lost_bytes);
    }
    gauge(page,
          "hawser_waits_for_operator",
          "1 if this member, or the governor on it, waits for an operator.",
          rule_waits_for_operator(core->rule) || rule_waits_for_operator(core->governor_rule));
}

char *
api_metrics_text(const struct picture *p)
{
    struct page page = {.text = malloc(METRICS_MAX)};

    if (page.text == NULL) {
        return NULL;
    }
    page.text[0] = 0;
    make_labels(&page, picture_scope(p), p->view->core->config.name);
    put_patroni_server(&page, p);
    put_patroni_cluster(&page, p);
    put_hawser(&page, p);
    put_problems(&page, p);
    put_settings(&page, &p->view->core->pg.settings);
    put_http(&page, p->view->http);
    put_secrets(&page, p->view);
    put_hold(&page, &p->view->core->hold);
    put_certificates(&page, p->view);
    put_admission(&page, p->view->core);
    put_readiness(&page, p->view->core);
    return page.text;
}
