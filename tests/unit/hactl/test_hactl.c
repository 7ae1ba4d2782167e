/*
 * Goal:   hactl tells what the agents say, believes the one that knows the newest reign, and ends
 *         with the right exit status; its tables are those of tests/golden/.
 * Method: agents are played by the real HTTP server on a thread, which serves golden pictures and
 *         checks signatures; hactl runs in this process. `test_hactl --rewrite` writes tables anew.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/hactl/played_agents.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/status/findings.h"
#include "tools/hactl/status/render.h"

/* ---- tests ---- */

static void
leader_is_one_line_and_a_reason_when_there_is_none(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    ASK(&said, "leader");
    check_status(&said, EXIT_YES);
    assert_string_equal(said.out, "10.0.0.1\n");
    assert_string_equal(said.err, "");
    show(&agents[0], NULL);
    show(&agents[1], "status_primary_lost.json");
    ASK(&said, "leader");
    check_status(&said, EXIT_NO);
    assert_string_equal(said.out, "");
    assert_string_equal(said.err,
                        "hactl: no primary, writes wait: n1, the primary, does not respond\n"
                        "At risk in a switchover: commits on n1 that no standby has received (at "
                        "least 256 bytes of WAL)\n"
                        "Run: hactl resume && hactl switchover n2\n");
}

/* What the line says, case by case: test_advice. */
static void
without_a_primary_the_first_line_says_so_and_the_exit_status_too(void **state)
{
    static const char *const verbs[] = {"status", "topology", "explain"};
    static const char line[] =
        "No primary, writes wait: n1, the primary, does not respond\nAt risk";
    struct said said;

    (void)state;
    show(&agents[0], NULL);
    show(&agents[1], "status_primary_lost.json");
    for (size_t i = 0; i < HA_COUNT_OF(verbs); i++) {
        ASK(&said, verbs[i]);
        check_status(&said, i == 2 ? EXIT_YES : EXIT_NO);
        assert_memory_equal(said.out, line, sizeof line - 1);
    }
    assert_non_null(strstr(said.out,
                           "\nWhat to do: Start that member again, or choose another primary with "
                           "`hactl switchover NODE`.\n"));
    ASK(&said, "status", "--json");
    check_status(&said, EXIT_NO);
    assert_non_null(strstr(said.out, "\"no_primary\": {"));
}

static void
only_hactls_own_prose_gets_the_name_of_the_callers_command(void **state)
{
    struct said prose;
    struct said json;
    struct said json_as_usual;

    (void)state;
    show(&agents[0], NULL);
    show(&agents[1], "status_primary_lost.json");
    ASK(&json_as_usual, "status", "--json");
    (void)setenv("HACTL_AS", "hawser --stack shop", 1);
    ASK(&json, "status", "--json");
    ASK(&prose, "reinit", "hactl x: deploy/hawser y", "--force");
    (void)unsetenv("HACTL_AS");
    assert_non_null(strstr(json.out, "\"command\": \"hactl "));
    assert_string_equal(json.out, json_as_usual.out);
    assert_memory_equal(prose.err, "hawser: ", strlen("hawser: "));
    assert_non_null(strstr(prose.err, "hactl x: deploy/hawser y"));
}

static void
the_commands_are_those_of_whoever_calls_hactl(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], NULL);
    show(&agents[1], "status_primary_lost.json");
    (void)pthread_mutex_lock(&mutex);
    json_t *steps = json_object_get(json_object_get(agents[1].status, "advice"), "steps");

    (void)json_object_set_new(agents[1].status, "is_paused", json_false());
    (void)json_object_set_new(json_array_get(steps, 0), "action", json_string("start"));
    (void)json_object_set_new(json_array_get(steps, 1),
                              "text",
                              json_string(", or run: ./demo hactl switchover 10.0.0.2"));
    (void)pthread_mutex_unlock(&mutex);
    (void)setenv("HACTL_AS", "./demo hactl", 1);
    (void)setenv("HACTL_START", "./demo poweron", 1);
    ASK(&said, "status");
    (void)unsetenv("HACTL_AS");
    (void)unsetenv("HACTL_START");
    assert_non_null(strstr(said.out,
                           "\n"
                           "If n1 is running, check its network. Otherwise run: ./demo poweron n1, "
                           "or run: ./demo hactl switchover n2\n"));
    /* Without a name it goes to the same one: no standby streams while there is no primary. */
    ASK(&said, "switchover");
    check_status(&said, EXIT_YES);
    assert_memory_equal(said.out, "n2 at 10.0.0.2 is the primary, after ", 37);
}

static void
an_agent_that_is_cut_off_is_not_believed(void **state)
{
    struct said said;

    (void)state;
    /* The first still shows the old primary; the second knows a newer reign. */
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    (void)pthread_mutex_lock(&mutex);
    (void)json_object_set_new(json_object_get(agents[1].status, "reign"), "reign", json_integer(3));
    (void)json_object_set_new(agents[1].status, "leader", json_string("10.0.0.2"));
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "leader");
    check_status(&said, EXIT_YES);
    assert_string_equal(said.out, "10.0.0.2\n");
    /* The newest reign has no live lease yet: then there is no primary, whatever the first says. */
    (void)pthread_mutex_lock(&mutex);
    (void)json_object_set_new(agents[1].status, "leader", json_null());
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "leader");
    check_status(&said, EXIT_NO);
    /* Of one reign, the agent that hears the holder knows better than the one that does not. */
    for (size_t deaf = 0; deaf < AGENTS; deaf++) {
        show(&agents[1 - deaf], "status_healthy.json");
        show(&agents[deaf], "status_healthy_n2.json");
        (void)pthread_mutex_lock(&mutex);
        (void)json_object_set_new(agents[deaf].status, "leader", json_null());
        (void)pthread_mutex_unlock(&mutex);
        ASK(&said, "leader");
        check_status(&said, EXIT_YES);
        assert_string_equal(said.out, "10.0.0.1\n");
    }
}

static void
nobody_answers_is_another_answer_than_no(void **state)
{
    struct said said;

    (void)state;
    RUN(&said, "leader", "--url", "http://127.0.0.1:9");
    check_status(&said, EXIT_UNREACHABLE);
    assert_non_null(strstr(said.err, "http://127.0.0.1:9"));
    show(&agents[0], NULL);
    show(&agents[1], NULL);
    ASK(&said, "status");
    check_status(&said, EXIT_UNREACHABLE);
}

static void
wrong_usage_says_so_and_asks_nobody(void **state)
{
    static const char *const rows[][3] = {{"frobnicate", NULL, NULL},
                                          {"declare", NULL, NULL},
                                          {"leader", "n1", NULL},
                                          {"status", "--timeout", "soon"},
                                          {"status", "--frobnicate", NULL},
                                          {"declare", "n1", "--number=-1"},
                                          {"status", "--color=blue", NULL}};
    struct said said;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        run(&said, (const char *const[]){rows[i][0], rows[i][1], rows[i][2], NULL});
        check_status(&said, EXIT_USAGE);
        assert_memory_equal(said.err, "hactl: ", 7);
    }
    RUN(&said, "--help");
    check_status(&said, EXIT_YES);
    assert_non_null(strstr(said.out, "switchover [CLUSTER] [TO]"));
    RUN(&said, "declare", "--help");
    check_status(&said, EXIT_YES);
    assert_non_null(strstr(said.out, "Example: hactl declare"));
}

static void
a_declaration_is_signed_and_taken(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    ASK(&said, "declare", "n2", "--wait", "--number", "7");
    check_status(&said, EXIT_YES);
    assert_string_equal(said.out, "declaration 4: primary 10.0.0.2\n");
    assert_int_equal(agents[0].n_posts, 1);
    assert_string_equal(agents[0].posted[0],
                        "/hawser/declare {\"primary\":\"10.0.0.2\",\"planned\":true,\"number\":7}");
    assert_int_equal(agents[0].n_unsigned, 0);
    ASK(&said, "pause");
    check_status(&said, EXIT_YES);
    assert_string_equal(agents[0].posted[1], "/hawser/pause {}");
    ASK(&said, "level", "hold");
    check_status(&said, EXIT_YES);
    assert_string_equal(agents[0].posted[2], "/hawser/level/hold {}");
    ASK(&said, "members", "--dead", "n1");
    check_status(&said, EXIT_USAGE);
    ASK(&said, "level", "up");
    check_status(&said, EXIT_USAGE);
}

static void
refused_and_not_done_are_told_apart(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    agents[0].post_status = 409;
    ASK(&said, "declare", "n2");
    check_status(&said, EXIT_REFUSED);
    assert_non_null(strstr(said.err, "no, for a reason"));
    assert_int_equal(agents[1].n_posts, 0);
    /* Busy is no refusal: the next one is asked. */
    agents[0].post_status = 503;
    ASK(&said, "declare", "n2");
    check_status(&said, EXIT_YES);
    assert_int_equal(agents[1].n_posts, 1);
    agents[1].post_status = 503;
    ASK(&said, "resume");
    check_status(&said, EXIT_UNREACHABLE);
    (void)setenv("HA_CLUSTER_SECRET", "another " PLAYED_SECRET, 1);
    ASK(&said, "resume");
    check_status(&said, EXIT_REFUSED);
    (void)unsetenv("HA_CLUSTER_SECRET");
    ASK(&said, "resume");
    check_status(&said, EXIT_USAGE);
    assert_non_null(strstr(said.err, "HA_CLUSTER_SECRET_FILE"));
    (void)setenv("HA_CLUSTER_SECRET", PLAYED_SECRET, 1);
}

static void
a_restart_goes_to_the_agent_of_that_node(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    ASK(&said, "restart", "n2");
    check_status(&said, EXIT_YES);
    assert_memory_equal(said.out, "n2 at 10.0.0.2: PostgreSQL was restarted, after ", 48);
    assert_int_equal(agents[0].n_posts, 0);
    assert_string_equal(agents[1].posted[0], "/hawser/restart {}");
    ASK(&said, "reload", "10.0.0.1");
    check_status(&said, EXIT_YES);
    assert_string_equal(agents[0].posted[0], "/hawser/reload {}");
    assert_int_equal(agents[1].n_posts, 1);
    ASK(&said, "reinit", "n2");
    check_status(&said, EXIT_YES);
    assert_string_equal(agents[1].posted[1], "/hawser/reinit {}");
    agents[1].post_status = 503; /* busy: no other agent can do it */
    ASK(&said, "restart", "n2");
    check_status(&said, EXIT_UNREACHABLE);
    assert_int_equal(agents[0].n_posts, 1);
    agents[0].post_status = 409;
    ASK(&said, "restart", "n1");
    check_status(&said, EXIT_REFUSED);
    ASK(&said, "restart", "n7");
    check_status(&said, EXIT_REFUSED);
    assert_int_equal(agents[1].n_posts, 3);
}

static void
a_plan_is_what_the_raft_leader_says(void **state)
{
    static const struct {
        const char *word;
        const char *posted;
        const char *plan;
        enum exit_status status;
    } rows[] = {
        {"PRIMARY=10.0.0.2", "\"declare\",\"primary\":\"10.0.0.2\"", "switchover", EXIT_YES},
        {"n1", "\"declare\",\"primary\":\"10.0.0.1\"", "nothing", EXIT_YES},
        {"n3", "\"declare\",\"primary\":\"10.0.0.3\"", "failover", EXIT_YES},
        {"resume", "\"request\":\"resume\"", "resume", EXIT_YES},
        {"n2", "\"primary\":\"10.0.0.2\"", "waits", EXIT_NO},
    };
    struct said said;
    char name[64];

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        show(&agents[0], "status_healthy.json");
        show(&agents[1], "status_healthy_n2.json");
        agents[0].post_status = 503; /* it does not lead Raft */
        (void)snprintf(name, sizeof name, "plan_%s.json", rows[i].plan);
        agents[1].plan = name;
        ASK(&said, "plan", rows[i].word);
        check_status(&said, rows[i].status);
        assert_non_null(strstr(agents[1].posted[0], rows[i].posted));
        (void)snprintf(name, sizeof name, "hactl_plan_%s.txt", rows[i].plan);
        golden_check(name, said.out);
    }
    agents[1].plan = "plan_waits.json";
    ASK(&said, "plan", "n2", "--json");
    check_status(&said, EXIT_NO);
    assert_non_null(strstr(said.out, "\"rule\": 235"));
    agents[1].post_status = 422;
    ASK(&said, "plan", "w");
    check_status(&said, EXIT_REFUSED);
    ASK(&said, "plan", "n7");
    check_status(&said, EXIT_REFUSED);
    assert_string_equal(said.err, "hactl: refused: n7 is not a member of the cluster hawser\n");
    agents[1].post_status = 503;
    ASK(&said, "plan", "n2");
    check_status(&said, EXIT_UNREACHABLE);
}

static void
switchover_goes_to_the_successor_of_the_agents(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    ASK(&said, "switchover");
    check_status(&said, EXIT_YES);
    assert_memory_equal(said.out, "n2 at 10.0.0.2 is the primary, after ", 37);
    assert_string_equal(
        agents[0].posted[0],
        "/hawser/declare {\"primary\":\"10.0.0.2\",\"anew\":true,\"planned\":true}");
    assert_int_equal(agents[0].n_posts, 1);
    ASK(&said, "switchover", "n2");
    check_status(&said, EXIT_YES);
    assert_string_equal(said.out, "n2 at 10.0.0.2 is already the primary\n");
    ASK(&said, "switchover", "w");
    check_status(&said, EXIT_REFUSED);
    assert_string_equal(said.err,
                        "hactl: refused: w is a witness, which has no database and cannot become "
                        "the primary. Choose a standby instead\n");
    ASK(&said, "switchover", "n7");
    check_status(&said, EXIT_REFUSED);
    (void)pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < AGENTS; i++) {
        agents[i].post_status = 503;
        (void)json_object_set_new(json_object_get(agents[i].status, "raft"), "leader", json_null());
    }
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "switchover", "n3");
    check_status(&said, EXIT_UNREACHABLE);
    assert_non_null(strstr(said.err, "hactl: not done: no majority of the members is reachable"));
}

static void
switchover_means_it_though_it_was_said_before(void **state)
{
    struct said said;

    (void)state;
    /* n1 is declared, but n2 reigns since a failover: n1's words again would be no news. */
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy.json");
    (void)pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < AGENTS; i++) {
        (void)json_object_set_new(agents[i].status, "leader", json_string("10.0.0.2"));
        (void)json_object_set_new(agents[i].status, "holder", json_string("10.0.0.2"));
    }
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "switchover", "n1");
    check_status(&said, EXIT_YES);
    assert_int_equal(agents[0].n_posts, 1);
    assert_string_equal(agents[0].posted[0],
                        "/hawser/declare {\"primary\":\"10.0.0.1\",\"anew\":true}");
}

/* The agents still count on n1, whose own agent is silent. */
static void
a_caller_that_counts_on_the_primary_gives_no_consent(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy_n2.json");
    show(&agents[1], "status_healthy_n2.json");
    agents[0].is_deaf = true;
    ASK(&said, "declare", "n2");
    (void)setenv("HACTL_PLANNED", "1", 1);
    ASK(&said, "declare", "n2");
    (void)unsetenv("HACTL_PLANNED");
    ASK(&said, "switchover", "n2", "--leader", "n1", "--timeout", "0.2");
    assert_int_equal(agents[0].n_posts, 3);
    assert_null(strstr(agents[0].posted[0], "planned"));
    assert_non_null(strstr(agents[0].posted[1], "\"planned\":true"));
    assert_non_null(strstr(agents[0].posted[2], "\"planned\":true"));
}

/* Agent i has the declaration of n2, which no appointment has answered. */
static void
show_declared(size_t i, const char *golden)
{
    show(&agents[i], golden);
    json_t *declaration = json_object_get(agents[i].status, "declaration");

    assert_int_equal(json_object_set_new(declaration, "primary", json_string("10.0.0.2")), 0);
    assert_int_equal(json_object_set_new(declaration, "generation", json_integer(4)), 0);
    agents[i].is_deaf = true;
}

static void
a_declaration_that_has_taken_effect_is_not_sent_anew(void **state)
{
    struct said said;

    (void)state;
    show_declared(0, "status_primary_lost.json");
    show_declared(1, "status_primary_lost.json");
    ASK(&said, "declare", "n2");
    assert_int_equal(agents[0].n_posts, 1);
    assert_null(strstr(agents[0].posted[0], "anew"));
}

static void
a_person_consents_by_repeating_a_declaration_and_a_job_does_not(void **state)
{
    struct said said;

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        show_declared(i, "status_primary_lost.json");
        json_t *declaration = json_object_get(agents[i].status, "declaration");

        assert_int_equal(json_object_set_new(declaration, "is_pending", json_true()), 0);
    }
    ASK(&said, "declare", "n2", "--number", "0");
    (void)setenv("HACTL_CONSENT_UNTIL", "1", 1);
    ASK(&said, "declare", "n2", "--number", "0");
    (void)unsetenv("HACTL_CONSENT_UNTIL");
    assert_int_equal(agents[0].n_posts, 2);
    assert_null(strstr(agents[0].posted[0], "planned"));
    assert_non_null(strstr(agents[0].posted[1], "\"planned\":true"));
    ASK(&said, "declare", "n2");
    assert_string_equal(agents[0].posted[3],
                        "/hawser/declare {\"primary\":\"10.0.0.2\",\"anew\":true}");
}

static void
a_primary_that_is_cut_off_does_not_end_the_wait_for_its_successor(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show_declared(1, "status_primary_lost.json");
    agents[0].is_deaf = true;
    ASK(&said, "declare", "n2", "--wait", "--timeout", "0.2");
    check_status(&said, EXIT_NO);
}

static void
waiting_has_an_end(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    agents[0].is_deaf = true; /* the words are taken, and nothing comes of them */
    ASK(&said, "declare", "n2", "--wait", "--timeout", "0.2");
    check_status(&said, EXIT_YES); /* they were no news, and there is a primary */
    agents[0].n_looks = agents[1].n_looks = 0;
    ASK(&said, "switchover", "n2", "--timeout", "0.4");
    check_status(&said, EXIT_NO);
    assert_memory_equal(said.err, "hactl: not finished: ", 21);
    /* Before the request, after it, and at the end: in between one agent is enough. */
    assert_true(agents[0].n_looks <= 3 || agents[1].n_looks <= 3);
    show(&agents[0], "status_founding.json");
    show(&agents[1], "status_founding.json");
    ASK(&said, "declare", "n1", "--wait", "--timeout", "0.2");
    check_status(&said, EXIT_UNREACHABLE);
    assert_non_null(strstr(said.err, "have not created the cluster yet"));
}

static void
every_verb_speaks_json(void **state)
{
    static const char *const verbs[] = {
        "leader", "status", "members", "topology", "history", "explain", "version", "dsn", "uri"};
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
    for (size_t i = 0; i < HA_COUNT_OF(verbs); i++) {
        json_t *json;

        ASK(&said, verbs[i], "--json");
        check_status(&said, EXIT_YES);
        json = json_loads(said.out, JSON_REJECT_DUPLICATES, NULL);
        if (json == NULL) {
            fail_msg("%s --json: %s", verbs[i], said.out);
        }
        json_decref(json);
    }
    ASK(&said, "switchover", "n2", "--json");
    check_status(&said, EXIT_YES);
    assert_non_null(strstr(said.out, "\"done\": true"));
}

static void
addresses_for_clients(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], NULL);
    ASK(&said, "dsn");
    assert_string_equal(said.out, "host=10.0.0.1 port=5432\n");
    ASK(&said, "uri");
    assert_string_equal(said.out,
                        "postgres://postgres@10.0.0.1:5432,10.0.0.2:5432,10.0.0.3:5432/postgres"
                        "?target_session_attrs=read-write&connect_timeout=2&sslmode=require\n");
    assert_non_null(strstr(said.err, "--format"));
    ASK(&said, "uri", "--format", "asyncpg");
    assert_non_null(strstr(said.err, "command_timeout"));
    ASK(&said, "uri", "--read-only");
    assert_non_null(strstr(said.out, "=prefer-standby&"));
    ASK(&said, "dsn", "--read-only");
    assert_string_equal(said.out, "host=10.0.0.2 port=5432\n");
}

static void
agents_are_found_in_the_environment(void **state)
{
    struct agents list;
    struct err err;

    (void)state;
    assert_int_equal(environment_agents(NULL, &list, &err), HA_OK);
    assert_int_equal(list.n, 1);
    assert_string_equal(list.urls[0], "https://127.0.0.1:8008");
    (void)setenv("PRIMARY_IP", "10.0.0.1", 1);
    (void)setenv("REPLICAS_IP", "10.0.0.2, fd00::3", 1);
    (void)setenv("NODE_IP", "10.0.0.2", 1);
    (void)setenv("HA_HTTP_PORT", "81", 1);
    assert_int_equal(environment_agents(NULL, &list, &err), HA_OK);
    assert_int_equal(list.n, 3);
    assert_string_equal(list.urls[1], "https://10.0.0.2:81");
    assert_string_equal(list.urls[2], "https://[fd00::3]:81");
    (void)setenv("HA_URL", "https://db.example:1/ n3:9", 1);
    assert_int_equal(environment_agents(NULL, &list, &err), HA_OK);
    assert_int_equal(list.n, 2);
    assert_string_equal(list.urls[0], "https://db.example:1");
    assert_string_equal(list.urls[1], "https://n3:9");
    assert_int_equal(environment_agents("[::1]:7", &list, &err), HA_OK);
    assert_string_equal(list.urls[0], "https://[::1]:7");
    (void)unsetenv("PRIMARY_IP");
    (void)unsetenv("REPLICAS_IP");
    (void)unsetenv("NODE_IP");
    (void)unsetenv("HA_HTTP_PORT");
    (void)unsetenv("HA_URL");
}

static void
check_text(const char *golden_json, void (*render)(const json_t *, FILE *), const char *golden)
{
    char *text = golden_read(golden_json);
    json_t *json = json_loads(text, 0, NULL);
    char out[8192] = "";
    FILE *to = fmemopen(out, sizeof out, "w");

    assert_non_null(json);
    assert_non_null(to);
    render(json, to);
    (void)fclose(to);
    golden_check(golden, out);
    json_decref(json);
    free(text);
}

static void
print_findings(const json_t *picture, bool is_verbose, FILE *to)
{
    static struct context c;

    c.out = to;
    c.options.is_verbose = is_verbose;
    findings_print(&c, picture, json_object_get(picture, "findings"), NULL);
}

static void
plain_status(const json_t *picture, FILE *to)
{
    char text[4096] = "";
    FILE *lines = fmemopen(text, sizeof text, "w");

    render_table(picture, false, false, to);
    render_summary(picture, false, lines);
    (void)fclose(lines);
    plain_print(picture, text, to);
    print_findings(picture, false, to);
}

static void
colored_status(const json_t *picture, FILE *to)
{
    render_table(picture, true, true, to);
    render_summary(picture, true, to);
    print_findings(picture, true, to);
}

static void
gateways_are_shown_beside_the_cluster_and_mismatches_are_marked(void **state)
{
    struct said said;
    json_t *list;

    (void)state;
    show(&agents[0], "status_healthy.json"); /* this one does not lead, and knows none */
    show(&agents[1], "status_gateways.json");
    ASK(&said, "gateway");
    check_status(&said, EXIT_NO);
    golden_check("hactl_gateway.txt", said.out);
    ASK(&said, "gateway", "--json");
    list = json_loads(said.out, 0, NULL);
    assert_int_equal(json_array_size(list), 3);
    assert_true(json_is_true(json_object_get(json_array_get(list, 0), "is_right")));
    assert_true(json_is_true(json_object_get(json_array_get(list, 2), "is_password_refused")));
    json_decref(list);
    /* The one that is right alone. */
    (void)pthread_mutex_lock(&mutex);
    list = json_object_get(agents[1].status, "gateways");
    (void)json_array_remove(list, 2);
    (void)json_array_remove(list, 1);
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "gateway");
    check_status(&said, EXIT_YES);
    assert_null(strstr(said.out, "MISMATCH"));
    /* Nobody leads: what was seen is of yesterday. */
    (void)pthread_mutex_lock(&mutex);
    (void)json_object_set_new(json_object_get(agents[1].status, "raft"), "is_ready", json_false());
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "gateway");
    check_status(&said, EXIT_NO);
    assert_non_null(strstr(said.err, "have not elected a coordinator (Raft leader)"));
    show(&agents[1], "status_healthy_n2.json");
    ASK(&said, "gateway");
    check_status(&said, EXIT_NO);
    assert_non_null(strstr(said.err, "PGPOOL_HOSTS"));
    show(&agents[0], NULL);
    show(&agents[1], NULL);
    ASK(&said, "gateway");
    check_status(&said, EXIT_UNREACHABLE);
}

static void
sentences_have_names_and_one_format_for_times(void **state)
{
    static const char *const ROWS[][2] = {
        {"10.0.0.1 (n1), not 10.0.0.10 (rule 230)\n", "n1, not 10.0.0.10\n"},
        {"--dead 10.0.0.1,10.0.0.9: 10.0.0.2.", "--dead n1,w: n2."},
        {"at 10.0.0.1:5432 in 10.0.0.1/32, x=10.0.0.1",
         "at 10.0.0.1:5432 in 10.0.0.1/32, x=10.0.0.1"},
        {"Put 10.0.0.2 into REPLICAS_IP\non 10.0.0.2", "Put 10.0.0.2 into REPLICAS_IP\non n2"},
        {"at 2027-01-31T02:00:00.123+00:00; (rule x)", "at 2027-01-31T02:00:00Z; (rule x)"},
        {"at 2027-01-31T02:00:00+01:00", "at 2027-01-31T02:00:00+01:00"},
        {"on 10.0.0.3", "on 10.0.0.3"}, /* its name is no word for a shell */
    };
    char *golden = golden_read("status_healthy.json");
    json_t *picture = json_loads(golden, 0, NULL);
    json_t *n3 = json_array_get(json_object_get(picture, "members"), 2);

    (void)state;
    (void)json_object_set_new(n3, "name", json_string("n3; reboot"));
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        char text[256] = "";
        FILE *to = fmemopen(text, sizeof text, "w");

        plain_print(picture, ROWS[i][0], to);
        (void)fclose(to);
        assert_string_equal(text, ROWS[i][1]);
    }
    (void)json_object_set_new(n3, "name", json_string("n2"));
    assert_string_equal(plain_name(picture, "10.0.0.2"), "10.0.0.2");
    json_decref(picture);
    free(golden);
}

static void
no_standby_is_shown_ahead_of_its_primary(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], NULL);
    (void)pthread_mutex_lock(&mutex);
    (void)json_object_set_new(json_array_get(json_object_get(agents[0].status, "members"), 1),
                              "lsn",
                              json_string("0/5000168"));
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "status");
    assert_non_null(strstr(said.out, "| Standby | streaming |        2 | 0/5000100 |"));
}

static void
the_lag_includes_what_waits_for_replay(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], "status_healthy.json");
    show(&agents[1], NULL);
    (void)pthread_mutex_lock(&mutex);
    (void)json_object_set_new(json_array_get(json_object_get(agents[0].status, "members"), 1),
                              "replay_lag",
                              json_integer(25 << 20));
    (void)pthread_mutex_unlock(&mutex);
    ASK(&said, "status", "--verbose");
    assert_non_null(strstr(said.out, "| 25.0 MB |"));
    assert_null(strstr(said.out, "+00:00"));
}

static void
tables_look_like_the_golden_ones(void **state)
{
    (void)state;
    check_text("status_healthy.json", plain_status, "hactl_status_healthy.txt");
    check_text("status_primary_lost.json", plain_status, "hactl_status_primary_lost.txt");
    check_text("status_primary_lost.json", colored_status, "hactl_status_colored.txt");
    check_text("status_overridden.json", plain_status, "hactl_status_overridden.txt");
    check_text("status_founding.json", plain_status, "hactl_status_founding.txt");
    check_text("status_healthy.json", render_members, "hactl_members.txt");
    check_text("status_healthy.json", render_topology, "hactl_topology.txt");
    check_text("status_primary_lost.json", render_topology, "hactl_topology_primary_lost.txt");
    check_text("status_primary_lost.json", render_explain_all, "hactl_explain_all.txt");
    check_text("status_founding.json", render_explain_all, "hactl_explain_founding.txt");
    check_text("explain_primary.json", render_explain, "hactl_explain.txt");
    check_text("reigns.json", render_history, "hactl_history.txt");
}

static void
an_lsn_is_a_number(void **state)
{
    (void)state;
    assert_true(picture_lsn_bytes("1/2") == 0x100000002ULL);
    assert_true(picture_lsn_bytes("0/FF") < picture_lsn_bytes("0/100"));
    assert_true(picture_lsn_bytes("unknown") == 0);
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leader_is_one_line_and_a_reason_when_there_is_none),
        cmocka_unit_test(without_a_primary_the_first_line_says_so_and_the_exit_status_too),
        cmocka_unit_test(only_hactls_own_prose_gets_the_name_of_the_callers_command),
        cmocka_unit_test(the_commands_are_those_of_whoever_calls_hactl),
        cmocka_unit_test(an_agent_that_is_cut_off_is_not_believed),
        cmocka_unit_test(nobody_answers_is_another_answer_than_no),
        cmocka_unit_test(wrong_usage_says_so_and_asks_nobody),
        cmocka_unit_test(a_declaration_is_signed_and_taken),
        cmocka_unit_test(refused_and_not_done_are_told_apart),
        cmocka_unit_test(a_restart_goes_to_the_agent_of_that_node),
        cmocka_unit_test(a_plan_is_what_the_raft_leader_says),
        cmocka_unit_test(switchover_goes_to_the_successor_of_the_agents),
        cmocka_unit_test(switchover_means_it_though_it_was_said_before),
        cmocka_unit_test(a_caller_that_counts_on_the_primary_gives_no_consent),
        cmocka_unit_test(a_declaration_that_has_taken_effect_is_not_sent_anew),
        cmocka_unit_test(a_person_consents_by_repeating_a_declaration_and_a_job_does_not),
        cmocka_unit_test(a_primary_that_is_cut_off_does_not_end_the_wait_for_its_successor),
        cmocka_unit_test(waiting_has_an_end),
        cmocka_unit_test(every_verb_speaks_json),
        cmocka_unit_test(addresses_for_clients),
        cmocka_unit_test(agents_are_found_in_the_environment),
        cmocka_unit_test(gateways_are_shown_beside_the_cluster_and_mismatches_are_marked),
        cmocka_unit_test(sentences_have_names_and_one_format_for_times),
        cmocka_unit_test(no_standby_is_shown_ahead_of_its_primary),
        cmocka_unit_test(the_lag_includes_what_waits_for_replay),
        cmocka_unit_test(tables_look_like_the_golden_ones),
        cmocka_unit_test(an_lsn_is_a_number),
    };

    golden_init(argc, argv);
    played_environment();
    return cmocka_run_group_tests(tests, start, finish);
}
