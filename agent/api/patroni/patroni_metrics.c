#include "agent/api/patroni/patroni_metrics.h"

#include "agent/api/patroni/patroni_node.h"

struct row {
    const char *name;
    const char *type;
    const char *help;
    uint64_t value;
};

static void
put_rows(struct metrics_page *page, const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        metrics_head(page, rows[i].name, rows[i].type, rows[i].help);
        metrics_sample(page, rows[i].name, "", rows[i].value);
    }
}

/* Patroni's figures of this member's PostgreSQL; 0 unless it is up. */
static void
put_server(struct metrics_page *page, const struct picture *p)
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
        {"patroni_replica", "gauge", "1 if this node is a standby.",
         is_standby && !p->is_standby_leader},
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
    metrics_seconds(page,
                    "patroni_xlog_replayed_timestamp",
                    "Time of the last commit that the standby replayed, 0 on a primary.",
                    is_standby ? server->replayed_us : 0);
    metrics_seconds(
        page, "patroni_postmaster_start_time", "When PostgreSQL was started.", server->started_us);
}

static void
put_cluster(struct metrics_page *page, const struct picture *p)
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
        {"patroni_cluster_unlocked", "gauge", "1 if no member holds the primary's lease.",
         p->leader == NULL && p->standby_leader == NULL},
        {"patroni_dcs_last_seen", "gauge", "When this agent last knew a Raft leader.",
         patroni_dcs_last_seen(p)},
        {"patroni_is_paused", "gauge", "1 if failover is paused.", core->state.is_paused},
        {"patroni_standby_leader", "gauge", "1 if this node is the leader of a standby cluster.",
         p->is_standby_leader},
        {"patroni_failsafe_mode_enabled", "gauge", "Always 0: there is no failsafe mode.", 0},
        {"patroni_failsafe_mode_is_active", "gauge", "Always 0: there is no failsafe mode.", 0},
        {"patroni_failsafe_member", "gauge", "Always 0: there is no failsafe mode.", 0},
        /* clang-format on */
    };

    put_rows(page, rows, HA_COUNT_OF(rows));
}

void
patroni_metrics_put(struct metrics_page *page, const struct picture *picture)
{
    put_server(page, picture);
    put_cluster(page, picture);
}
