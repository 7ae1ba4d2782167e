/*
 * The health checks: who may be sent what. Patroni's rules (docs/reference/http-api.md).
 *
 * L: this member holds the lease and its PostgreSQL is a primary that is up.
 * R: its PostgreSQL is up and in recovery, and the filters of the query pass.
 */
#include "agent/api/health/api_health.h"

#include <string.h>

#include "agent/api/api_picture.h"
#include "agent/api/patroni/patroni_node.h"
#include "agent/api/status/api_tags.h"

#define LOOP_STALL_MS 5000

static uint64_t
own_lag(const struct picture *p, bool is_received)
{
    const struct picture_member *m = p->self;

    return m == NULL || !m->has_lag ? 0 : is_received ? m->lag : m->replay_lag;
}

static bool
is_kept_from_readers(const struct picture *p)
{
    struct status own;

    tags_say(p->view->core, &own);
    return own.is_noloadbalance;
}

static bool
is_replica(const struct picture *p, const char *query)
{
    const struct pg_facts *pg = &p->view->core->pg;
    char value[32];
    uint64_t limit;

    if (pg->run != PG_RUN_UP || !pg->is_in_recovery || pg->lacks_snapshot || p->is_standby_leader ||
        !api_tags_pass(p, query) || is_kept_from_readers(p) ||
        !health_serves(p->view->core->sick.verdict)) {
        return false;
    }
    if (http_query_get(query, "replication_state", value, sizeof value) &&
        strcmp(value, patroni_replication_state(p)) != 0) {
        return false;
    }
    if (http_query_get(query, "lag", value, sizeof value) && strcmp(value, "max") == 0) {
        limit = p->view->core->state.declaration.max_lag;
        return limit == 0 || own_lag(p, false) <= limit;
    }
    return !patroni_parse_bytes(value, &limit) || own_lag(p, false) <= limit;
}

static bool
is_ready(const struct picture *p, const char *query)
{
    const struct core *core = p->view->core;
    uint64_t limit = core->state.declaration.max_lag;
    char value[32];
    bool is_write;

    if (p->is_leader || p->is_standby_leader) {
        return !health_bars_writes(core->sick.verdict);
    }
    if (core->raft.leader == 0 || core->pg.run != PG_RUN_UP || !core->pg.is_streaming ||
        core->pg.lacks_snapshot || !health_serves(core->sick.verdict)) {
        return false;
    }
    is_write = http_query_get(query, "mode", value, sizeof value) && strcmp(value, "write") == 0;
    if (http_query_get(query, "lag", value, sizeof value) && patroni_parse_bytes(value, &limit)) {
        return own_lag(p, is_write) <= limit;
    }
    return limit == 0 || own_lag(p, is_write) <= limit;
}

/* Somebody answers, so the loop turns; and the core was told the time lately. */
static bool
is_alive(const struct picture *p)
{
    return mono_sub(p->view->now, p->view->core->now) < LOOP_STALL_MS;
}

static bool
passes(const struct picture *p, const char *word, const char *query)
{
    static const struct {
        const char *word;
        bool wants_group; /* 503 while the group of agents has no leader */
        bool primary;
        enum { NO, YES, IN_SET, OUTSIDE } replica;
    } rules[] = {
        /* clang-format off */
        {"", false, true, NO},
        {"primary", false, true, NO},
        {"master", false, true, NO},
        {"read-write", false, true, NO},
        {"leader", false, true, NO},
        {"replica", false, false, YES},
        {"read-only", false, true, YES},
        {"sync", true, false, IN_SET},
        {"synchronous", true, false, IN_SET},
        {"quorum", true, false, IN_SET},
        {"async", true, false, OUTSIDE},
        {"asynchronous", true, false, OUTSIDE},
        {"read-only-sync", true, true, IN_SET},
        {"read-only-synchronous", true, true, IN_SET},
        {"read-only-quorum", true, true, IN_SET},
        /* clang-format on */
    };
    const bool is_synchronous = patroni_sync_of(p, p->self) != PATRONI_ASYNC;

    for (size_t i = 0; i < HA_COUNT_OF(rules); i++) {
        if (strcmp(rules[i].word, word) != 0) {
            continue;
        }
        if (rules[i].primary && p->is_leader && !p->view->core->sync.is_closed) {
            return rules[i].replica == NO || api_tags_pass(p, query);
        }
        if (rules[i].replica >= IN_SET && (rules[i].replica == IN_SET) != is_synchronous) {
            return false;
        }
        return rules[i].replica != NO &&
               !(rules[i].wants_group && p->view->core->raft.leader == 0) && is_replica(p, query);
    }
    return false;
}

int
api_health_status(const struct picture *p, const char *word, const char *query)
{
    if (strcmp(word, "health") == 0) {
        return p->view->core->pg.run == PG_RUN_UP && api_tags_pass(p, query) ? 200 : 503;
    }
    if (strcmp(word, "liveness") == 0) {
        return is_alive(p) ? 200 : 503;
    }
    if (strcmp(word, "readiness") == 0) {
        return is_ready(p, query) ? 200 : 503;
    }
    if (strcmp(word, "standby-leader") == 0 || strcmp(word, "standby_leader") == 0) {
        return p->is_standby_leader ? 200 : 503;
    }
    if (p->is_standby_leader && (strcmp(word, "leader") == 0 || strcmp(word, "read-only") == 0)) {
        return strcmp(word, "leader") == 0 || api_tags_pass(p, query) ? 200 : 503;
    }
    return passes(p, word, query) ? 200 : 503;
}
