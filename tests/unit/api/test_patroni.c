/*
 * Goal:   a switchover through Patroni's API is answered truly however it ends, and Patroni's keys
 *         become the right variables.
 * Method: pictures of a core (core_scenes.h) for the endings that a real cluster seldom has;
 *         tests/cluster/api has the ordinary ones.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/api/patroni/patroni_config.h"
#include "agent/api/patroni/patroni_verbs.h"
#include "agent/api/settings/api_document.h"
#include "tests/unit/core/core_scenes.h"

static struct core core;
static struct patroni_asked asked;

static struct api_view
view(void)
{
    return (struct api_view){.core = &core, .now = core.now, .server.version = 150004};
}

static void
check_answer(struct api_answer *answer, int status, const char *words)
{
    if (answer->http.status != status || strstr(answer->http.body, words) == NULL) {
        fail_msg("%d %s, not %d %s", answer->http.status, answer->memory, status, words);
    }
    api_answer_free(answer);
}

/* A status of 0: the request goes to the core. */
static void
post(const char *path, const char *body, int status, const char *words)
{
    const struct api_view now = view();
    const struct http_request request = {
        .method = HTTP_METHOD_POST, .path = path, .body = body, .body_len = strlen(body)};
    struct api_answer answer = {0};
    struct event event;

    if (!patroni_verb_read(&now, &request, &event, &asked, &answer)) {
        check_answer(&answer, status, words);
    } else if (status != 0) {
        fail_msg("%s %s is not refused", path, body);
    }
}

/* A status of 0: the client goes on waiting. */
static void
follow(int status, const char *words)
{
    const struct api_view now = view();
    struct api_answer answer = {0};

    assert_int_equal(patroni_verb_follow(&now, &asked, &answer), status != 0);
    if (status != 0) {
        check_answer(&answer, status, words);
    }
}

/* The witness has been asked for a switchover to n3, and the cluster has agreed. */
static void
begin_switchover(void)
{
    scene_healthy(&core, 3);
    post("/switchover", "{\"leader\":\"n1\",\"candidate\":\"n3\"}", 0, "");
    follow(0, "");
    core.state.generation++;
    SCENE_TEXT(core.state.declaration.primary, SCENE_IPS[2]);
    follow(0, "");
}

static void
open_reign(unsigned holder)
{
    scene_reign(&core.state, 3, holder, 3, "handover");
    core.state.acted_generation = core.state.generation;
    scene_peer(&core, holder)->status.pg.is_in_recovery = false;
    scene_peer(&core, holder)->status.lease_left_ms = 1700;
}

static void
each_end_of_a_switchover_has_its_answer(void **state)
{
    (void)state;
    begin_switchover();
    open_reign(2);
    scene_peer(&core, 2)->status.is_closed = true;
    follow(0, "");
    scene_peer(&core, 2)->status.is_closed = false;
    follow(200, "Successfully switched over to \"n3\"");

    begin_switchover();
    open_reign(1);
    follow(200, "Switched over to \"n2\" instead of \"n3\"");
    core.state.declaration.failover = FAILOVER_DECLARED; /* it will still move on */
    follow(0, "");

    begin_switchover();
    open_reign(0);
    follow(503, "failed: n1 is the primary again");

    begin_switchover();
    SCENE_TEXT(core.state.declaration.primary, SCENE_IPS[1]);
    follow(409, "10.0.0.2 was chosen as the primary in the meantime");

    begin_switchover();
    core.now = mono_add(core.now, PATRONI_SWITCHOVER_MS);
    follow(503, "it does not respond. n3 will take over as soon as it can");
}

static void
a_candidate_is_fit_and_close(void **state)
{
    (void)state;
    scene_healthy(&core, 3);
    post("/switchover", "{\"leader\":\"n1\"}", 0, "");
    assert_string_equal(asked.candidate, SCENE_IPS[1]);
    scene_peer(&core, 2)->status.priority = 1;
    post("/switchover", "{\"leader\":\"n1\"}", 0, "");
    assert_string_equal(asked.candidate, SCENE_IPS[2]);
    post("/failover", "{\"candidate\":\"w\"}", 412, "a witness, which has no database");
    scene_peer(&core, 0)->status.pg.lsn += 17 << 20;
    post("/failover", "{\"candidate\":\"n2\"}", 412, "it is too far behind");
    post("/switchover", "{\"leader\":\"n1\"}", 412, "no good candidates");
    SCENE_TEXT(core.state.members[2].name, "n2");
    post("/failover", "{\"candidate\":\"n2\"}", 412, "does not exist");
}

static void
a_restart_compares_minor_versions(void **state)
{
    (void)state;
    scene_healthy(&core, 1);
    post("/restart", "{\"postgres_version\":\"15.5\"}", 0, "");
    post("/restart", "{\"postgres_version\":\"15.4\"}", 503, "not satisfied");
    post("/restart", "{\"postgres_version\":\"15.4.1\"}", 400, "such as");
    post("/restart", "{\"postgres_version\":\"9.6.1.\"}", 400, "such as");
    SCENE_TEXT(core.config.clone_from, "replica");
    post("/reinitialize", "{\"from_leader\":true}", 501, "HA_CLONE_FROM");
}

/* Each row starts from the document that the row before has left. */
static void
keys_become_variables(void **state)
{
    static const struct {
        const char *body;
        const char *wanted; /* the differences, or a part of the refusal */
    } ROWS[] = {
        /* clang-format off */
        {"{\"ttl\":2,\"synchronous_mode\":false,\"synchronous_node_count\":1}", ""},
        {"{\"synchronous_mode_strict\":true}", "send both"},
        {"{\"synchronous_mode\":\"maybe\"}", "must be true, false"},
        {"{\"synchronous_mode\":\"quorum\",\"synchronous_mode_strict\":false}", "always strict"},
        {"{\"synchronous_mode\":true,\"synchronous_node_count\":2}",
         " +[agent] HA_SYNC=on +[agent] HA_SYNC_COUNT=2"},
        {"{\"synchronous_mode\":false}",
         " -[agent] HA_SYNC=on +[agent] HA_SYNC=off -[agent] HA_SYNC_COUNT=2"},
        {"{\"synchronous_mode\":null}", " -[agent] HA_SYNC=off"},
        {"{\"ttl\":30}", " +[agent] HA_LEASE_MS=30000"},
        {"{\"ttl\":2}", " -[agent] HA_LEASE_MS=30000 +[agent] HA_LEASE_MS=2000"},
        {"{\"ttl\":9223372036854775807}", "ttl must be a whole number"},
        {"{\"member_slots_ttl\":0}", "above 0"},
        {"{\"member_slots_ttl\":60,\"postgresql\":{\"use_pg_rewind\":false}}",
         " +[agent] HA_REWIND=off +[agent] HA_SLOT_TTL=60"},
        {"{\"postgresql\":null}", " -[agent] HA_REWIND=off"},
        {"{\"postgresql\":{\"parameters\":{\"a.password\":\"********\"}}}", "replace it with the real secret"},
        /* clang-format on */
    };
    static struct document_store store;
    static struct api_edit edit;

    (void)state;
    scene_healthy(&core, 1);
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct http_request request = {
            .method = HTTP_METHOD_PATCH, .body = ROWS[i].body, .body_len = strlen(ROWS[i].body)};
        struct api_answer answer;
        struct patroni_change change;
        char differences[200];

        memset(&edit, 0, sizeof edit);
        if (patroni_config_read(&core.state, &store.current, &request, &change, &answer)) {
            request.body = change.changes;
            request.body_len = strlen(change.changes);
            if (api_edit_parse(&core.state, &store, &request, &edit, &answer)) {
                store.current = edit.candidate;
            }
            free(change.changes);
        }
        if (answer.http.status >= 400) {
            check_answer(&answer, 422, ROWS[i].wanted[0] == 0 ? "no refusal" : ROWS[i].wanted);
            continue;
        }
        api_answer_free(&answer);
        api_edit_summarize(&edit, "", differences, sizeof differences);
        assert_string_equal(differences, ROWS[i].wanted);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_end_of_a_switchover_has_its_answer),
        cmocka_unit_test(a_candidate_is_fit_and_close),
        cmocka_unit_test(a_restart_compares_minor_versions),
        cmocka_unit_test(keys_become_variables),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
