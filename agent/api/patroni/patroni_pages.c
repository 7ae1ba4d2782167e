#include "agent/api/patroni/patroni_pages.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/patroni/patroni_node.h"
#include "agent/api/schedule/schedule_pages.h"
#include "agent/api/settings/api_settings.h"
#include "agent/api/status/api_tags.h"
#include "store/state/voters.h"

static const char *const SYNC_ROLES[] = {[PATRONI_ASYNC] = "replica",
                                         [PATRONI_SYNC] = "sync_standby",
                                         [PATRONI_QUORUM] = "quorum_standby"};

/* "2026-11-22 21:00:00.123456+00:00", or null for 0. */
static void
put_moment(json_t *object, const char *key, uint64_t unix_us)
{
    char iso[PICTURE_TIME_MAX];
    char text[PICTURE_TIME_MAX];

    picture_time(unix_us / 1000, iso);
    const char *clock = strchr(iso, 'T');

    (void)snprintf(text,
                   sizeof text,
                   "%.10s %.12s%03u+00:00",
                   iso,
                   clock == NULL ? "" : clock + 1,
                   (unsigned)(unix_us % 1000));
    put_text_or_null(object, key, unix_us == 0 || clock == NULL ? NULL : text);
}

static const char *
patroni_role(const struct picture *p)
{
    const struct core *core = p->view->core;

    if (p->is_standby_leader) {
        return "standby_leader";
    }
    return p->is_leader || (core->pg.run == PG_RUN_UP && !core->pg.is_in_recovery) ? "primary"
                                                                                   : "replica";
}

static json_t *
xlog_json(const struct pg_facts *pg, const struct api_server *server)
{
    json_t *xlog = json_object();

    if (!pg->is_in_recovery) {
        put_u64(xlog, "location", pg->lsn);
        return xlog;
    }
    put_u64(xlog, "received_location", pg->lsn);
    put_u64(xlog, "replayed_location", pg->replay_lsn);
    put_moment(xlog, "replayed_timestamp", server->replayed_us);
    put_bool(xlog, "paused", pg->replay == PG_REPLAY_PAUSED);
    return xlog;
}

/* Who streams from this member, by the other members' reports. */
static json_t *
replication_json(const struct picture *p)
{
    json_t *list = json_array();

    for (size_t i = 0; i < p->n; i++) {
        const struct picture_member *m = &p->members[i];

        if (m->is_self || !m->is_fresh || !m->status.pg.is_streaming ||
            strcmp(m->status.pg.upstream, p->view->core->config.address) != 0) {
            continue;
        }
        const bool is_counted = p->is_leader && patroni_sync_of(p, m) != PATRONI_ASYNC;
        json_t *row = json_object();

        put_text_or_null(row, "usename", p->view->replication_user);
        put_text(row, "application_name", m->name);
        put_text(row, "client_addr", m->address);
        put_text(row, "state", "streaming");
        put_text(row, "sync_state", is_counted ? "quorum" : "async");
        put_int(row, "sync_priority", is_counted);
        (void)json_array_append_new(list, row);
    }
    return list;
}

static void
put_database(json_t *object, const struct picture *p)
{
    const struct core *core = p->view->core;
    const struct pg_facts *pg = &core->pg;
    json_t *replication;
    char sysid[24];

    if (pg->run == PG_RUN_UP) {
        const enum patroni_sync sync = patroni_sync_of(p, p->self);

        if (p->view->server.started_us != 0) {
            put_moment(object, "postmaster_start_time", p->view->server.started_us);
            put_int(object, "server_version", p->view->server.version);
        }
        (void)json_object_set_new(object, "xlog", xlog_json(pg, &p->view->server));
        if (sync != PATRONI_ASYNC) {
            put_bool(object, SYNC_ROLES[sync], true);
        }
        put_int(object, "timeline", pg->timeline);
        replication = replication_json(p);
        if (json_array_size(replication) > 0) {
            (void)json_object_set(object, "replication", replication);
        }
        json_decref(replication);
        if (patroni_replication_state(p)[0] != '\0') {
            put_text(object, "replication_state", patroni_replication_state(p));
        }
    }
    api_settings_put_pending(object, &pg->settings);
    if (pg->sysid != 0) {
        (void)snprintf(sysid, sizeof sysid, "%llu", (unsigned long long)pg->sysid);
        put_text(object, "database_system_identifier", sysid);
    }
}

json_t *
patroni_node_json(const struct picture *p)
{
    const struct core *core = p->view->core;
    json_t *object = json_object();
    json_t *patroni = json_object();
    json_t *agent = json_object();

    put_text(object, "state", patroni_state(core));
    put_text(object, "role", patroni_role(p));
    put_database(object, p);
    schedule_put_restart(object, p, core->config.address);
    if (core->state.is_paused) {
        put_bool(object, "pause", true);
    }
    if (p->leader == NULL && p->standby_leader == NULL) {
        put_bool(object, "cluster_unlocked", true);
    }
    put_u64(object, "dcs_last_seen", patroni_dcs_last_seen(p));
    if (p->self != NULL) {
        api_tags_put(object, p, p->self, false);
    }
    if (p->view->log_queued > 0) {
        put_u64(object, "logger_queue_size", p->view->log_queued);
    }
    if (p->view->log_lost > 0) {
        put_u64(object, "logger_records_lost", p->view->log_lost);
    }
    put_text(patroni, "version", PATRONI_VERSION);
    put_text(patroni, "scope", picture_scope(p));
    put_text(patroni, "name", core->config.name);
    (void)json_object_set_new(object, "patroni", patroni);
    put_text(agent, "name", "hawser");
    put_text(agent, "version", HAWSER_VERSION);
    (void)json_object_set_new(object, "agent", agent);
    return object;
}

static void
put_lag(json_t *object, const struct picture_member *m)
{
    const struct pg_facts *pg = &m->status.pg;
    const bool is_running = m->is_fresh && pg->run == PG_RUN_UP;
    static const char *const lsns[] = {"receive_lsn", "replay_lsn", "lsn"};
    static const char *const lags[] = {"receive_lag", "replay_lag", "lag"};

    for (size_t i = 0; i < HA_COUNT_OF(lsns); i++) {
        /* Patroni's `lsn` and `lag` are the replayed ones' better half: what it received. */
        const bool is_replay = i == 1;
        const uint64_t lsn = is_replay ? pg->replay_lsn : pg->lsn;

        if (!is_running || lsn == 0) {
            put_text(object, lsns[i], "unknown");
        } else {
            put_lsn(object, lsns[i], lsn);
        }
        if (!is_running || !m->has_lag) {
            put_text(object, lags[i], "unknown");
        } else {
            put_u64(object, lags[i], is_replay ? m->replay_lag : m->lag);
        }
    }
}

static json_t *
cluster_member_json(const struct picture *p, const struct picture_member *m)
{
    const struct pg_facts *pg = &m->status.pg;
    const bool is_v6 = strchr(m->address, ':') != NULL;
    json_t *object = json_object();
    char url[HA_ADDRESS_MAX + 40];

    (void)snprintf(url,
                   sizeof url,
                   is_v6 ? "%s://[%s]:%u/patroni" : "%s://%s:%u/patroni",
                   p->view->needs_tls ? "https" : "http",
                   m->address,
                   p->view->port_http);
    put_text(object, "name", m->name);
    put_text(object,
             "role",
             m->is_leader           ? "leader"
             : m->is_standby_leader ? "standby_leader"
                                    : SYNC_ROLES[patroni_sync_of(p, m)]);
    put_text(object,
             "state",
             !m->is_known || !m->is_fresh               ? m->state
             : pg->run == PG_RUN_UP && pg->is_streaming ? "streaming"
                                                        : picture_pg_state(pg, 0));
    put_text(object, "api_url", url);
    put_text(object, "host", m->address);
    put_int(object, "port", p->view->port_database);
    /* Patroni drops a lost member, and check_patroni reads the timeline of each one that is listed:
     * the last known one, or 0. */
    put_int(object, "timeline", pg->run == PG_RUN_UP ? pg->timeline : pg->control_timeline);
    if (m->is_fresh && pg->run == PG_RUN_UP) {
        api_settings_put_pending(object, &pg->settings);
    }
    schedule_put_restart(object, p, m->address);
    api_tags_put(object, p, m, false);
    if (!m->is_leader && !m->is_standby_leader) {
        put_lag(object, m);
    }
    return object;
}

json_t *
patroni_cluster_json(const struct picture *p)
{
    json_t *object = json_object();
    json_t *members = json_array();

    for (size_t i = 0; i < p->n; i++) {
        if (kind_has_database(p->members[i].kind)) {
            (void)json_array_append_new(members, cluster_member_json(p, &p->members[i]));
        }
    }
    (void)json_object_set_new(object, "members", members);
    put_text(object, "scope", picture_scope(p));
    if (p->view->core->state.is_paused) {
        put_bool(object, "pause", true);
    }
    schedule_put_switchover(object, p);
    return object;
}

/* [timeline that ended, where, why, when, new leader] */
json_t *
patroni_history_json(const struct picture *p)
{
    const struct state *s = &p->view->core->state;
    json_t *list = json_array();
    uint32_t before = 0;

    for (uint32_t i = 0; i < s->n_history; i++) {
        const struct reign_row *row = &s->history[i];
        const struct member *m = state_member(s, row->holder);
        char when[PICTURE_TIME_MAX];

        if (row->timeline == 0) {
            continue;
        }
        if (before != 0 && before != row->timeline) {
            json_t *line = json_array();

            picture_time(row->wall_ms, when);
            (void)json_array_append_new(line, json_integer(before));
            (void)json_array_append_new(line, json_integer((int64_t)row->fork_lsn));
            (void)json_array_append_new(line, json_string(row->why));
            (void)json_array_append_new(line, json_string(when));
            (void)json_array_append_new(
                line, json_string(m != NULL && m->name[0] != 0 ? m->name : row->holder_address));
            (void)json_array_append_new(list, line);
        }
        before = row->timeline;
    }
    return list;
}
