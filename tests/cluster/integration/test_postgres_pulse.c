/*
 * Goal:   the agent sees its server without asking it: nothing that a user can do to roles and
 *         settings blinds it.
 * Method: a real server with the module and a lease, into which nobody can log in. It is started,
 *         stopped, started as a standby and promoted all the same, and it is found healthy.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "agent/core/io/pg_probe.h"
#include "agent/postgres/catalog/pg_collation.h"
#include "fence/lease_page.h"
#include "tests/cluster/integration/pg_fixture.h"

#define LATER_MS 3600000

static uv_loop_t loop;
static struct node a;
static struct lease_page lease;
static char lease_path[400];
static char pulse_path[400];
static struct {
    unsigned done;
    unsigned undone;
    unsigned sessions;
} probes;

static void
on_probe(void *data, const struct pg_probe *probe)
{
    (void)data;
    if (probe->kind == PG_PROBE_SERVER) {
        probes.done += probe->is_done ? 1 : 0;
        probes.undone += probe->is_done || probe->is_new_session ? 0 : 1;
        probes.sessions += probe->is_new_session && probe->is_answered ? 1 : 0;
    }
}

static void
lease_for(int64_t ms)
{
    struct timespec ts;
    struct mono now;

    (void)clock_gettime(CLOCK_BOOTTIME, &ts);
    now = mono_ms((int64_t)ts.tv_sec * 1000 + ts.tv_nsec / 1000000);
    lease_page_set(&lease, mono_add(now, ms), now);
}

static void
a_server_that_lets_nobody_in_is_seen_all_the_same(void **state)
{
    uint64_t lsn;

    (void)state;
    /* The last session is this one. */
    node_sql(&a, "ALTER ROLE admin NOLOGIN", NULL, 0);
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    memset(&probes, 0, sizeof probes);
    lsn = a.facts.lsn;
    node_turn(&a, 6000);
    assert_in_range(probes.done, 3, 7);
    assert_int_equal(probes.undone, 0);
    assert_in_range(probes.sessions, 1, 3); /* refused, which is an answer */
    assert_true(a.facts.lsn > lsn);
    assert_false(node_has_logged(&a, LOG_LEVEL_WARN, "canary"));

    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_STANDBY, "");
    assert_true(a.facts.is_in_recovery);
    node_run_ok(&a, PG_OP_PROMOTE, NULL);
    assert_false(a.facts.is_in_recovery);
    assert_int_equal(a.facts.timeline, 2);
    lease_page_revoke(&lease);
    node_wait(&a, node_is_stopped, "stopped");
}

static bool
has_written_twice(struct node *node)
{
    (void)node;
    return probes.done >= 2;
}

/* The lease is revoked, so the fence would refuse everything. */
static void
with_the_fence_off_it_is_seen_the_same_way(void **state)
{
    uint64_t lsn;

    (void)state;
    node_close(&a);
    a.config.is_fence_off = true;
    node_open(&a);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    lsn = a.facts.lsn;
    memset(&probes, 0, sizeof probes);
    node_wait(&a, has_written_twice, "the canary");
    assert_true(a.facts.lsn > lsn);
    assert_true(a.facts.has_only_member_slots); /* only the page says so */
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
}

static bool
has_entered_the_oldest(struct node *node)
{
    char sessions[32];

    node_sql(node, "SELECT sessions FROM pg_stat_database WHERE datname = 'd1'", sessions, 32);
    return strcmp(sessions, "0") != 0;
}

static void
bring_timer_back(uv_handle_t *handle, void *arg)
{
    uv_timer_t *timer = (uv_timer_t *)handle;

    (void)arg;
    if (handle->type == UV_TIMER && uv_is_active(handle) &&
        uv_timer_get_due_in(timer) >= LATER_MS) {
        (void)uv_timer_start(timer, timer->timer_cb, uv_timer_get_due_in(timer) - LATER_MS, 0);
    }
}

/* A round that is not under way begins, as if its pause were over. */
static bool
finds_it_in_a_later_round(struct node *node)
{
    loop.time += LATER_MS;
    pg_collation_on_look(node->pg);
    loop.time -= LATER_MS;
    uv_walk(&loop, bring_timer_back, NULL);
    return node->facts.stale_collation[0] != '\0';
}

/* After the first round each enters four databases, and d1 is the fifth. */
static void
the_collations_of_every_database_have_their_turn(void **state)
{
    char sql[64];

    (void)state;
    node_sql(&a, "SHOW server_version_num", sql, sizeof sql);
    if (strtol(sql, NULL, 10) < 150000) {
        return; /* a database has no collation version */
    }
    node_sql(
        &a, "CREATE DATABASE d1 TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE de", NULL, 0);
    for (int i = 2; i <= 5; i++) {
        (void)snprintf(sql, sizeof sql, "CREATE DATABASE d%d", i);
        node_sql(&a, sql, NULL, 0);
    }
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_wait(&a, has_entered_the_oldest, "the first round");
    node_sql(&a, "UPDATE pg_database SET datcollversion = '0.9' WHERE datname = 'd1'", NULL, 0);
    node_wait(&a, finds_it_in_a_later_round, "the turn of d1");
    assert_memory_equal(a.facts.stale_collation, "d1 (0.9", 7);
    node_sql(&a, "DROP DATABASE d1 WITH (FORCE)", NULL, 0);
}

static int
setup(void **state)
{
    struct err err = {0};

    (void)state;
    if (getenv("HA_FENCE") == NULL) {
        return -1;
    }
    (void)uv_loop_init(&loop);
    node_init(&a, &loop, "127.0.0.11");
    (void)snprintf(lease_path, sizeof lease_path, "%s/lease", a.root);
    (void)snprintf(pulse_path, sizeof pulse_path, "%s/pulse", a.root);
    a.config.fence_library = getenv("HA_FENCE");
    a.config.lease_path = lease_path;
    a.config.pulse_path = pulse_path;
    a.config.sick_ms = 6000;
    a.config.callbacks.on_probe = on_probe;
    node_open(&a);
    if (lease_page_create(&lease, lease_path, 1, &err) != HA_OK) {
        return -1;
    }
    lease_for(600000);
    node_run_ok(&a, PG_OP_INITDB, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    return 0;
}

static int
teardown(void **state)
{
    (void)state;
    lease_page_close(&lease);
    node_close(&a);
    node_remove(&a);
    return uv_loop_close(&loop);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_collations_of_every_database_have_their_turn),
        cmocka_unit_test(a_server_that_lets_nobody_in_is_seen_all_the_same),
        cmocka_unit_test(with_the_fence_off_it_is_seen_the_same_way),
    };

    fixture_isolate();
    return cmocka_run_group_tests(tests, setup, teardown);
}
