/*
 * Goal:   no body of a request ends the agent, and each can be put on record.
 * Method: the bytes are the body for each path of a healthy member, whose core gets what is
 *         accepted; also the query of /hawser/ca, and a line of an audit file.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/api/membership/api_ca.h"
#include "agent/audit/record.h"
#include "tests/lib/corelab.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

static const struct core *
member(void)
{
    static struct core core;
    struct lab lab = {0};

    if (core.state.cluster_id == 0) {
        lab_init(&lab, 3, 0, FAILOVER_AUTO);
        for (unsigned i = 0; i < 3; i++) {
            lab_power_on(&lab, i);
        }
        REQUIRE(lab_run_until_healthy(&lab, 0, 60000), "three members make a cluster");
        core = lab.nodes[1].core;
        sim_free(lab.sim);
    }
    return &core;
}

static void
post(const char *path, const char *body, size_t len)
{
    static struct core core;
    static struct effect_list effects;
    const struct api_view view = {.core = member(), .now = member()->now};
    const struct http_request request = {
        .method = HTTP_METHOD_POST, .path = path, .query = "", .body = body, .body_len = len};
    struct api_answer answer = {0};
    struct event event;

    if (strcmp(path, "/hawser/plan") == 0) {
        api_plan(&view, &request, &answer);
    } else if (api_parse_request(&view, &request, &event, &answer)) {
        core = *member();
        event.now = core.now;
        event.request.token = 1;
        decide_step(&core, &event, &effects);
    } else {
        REQUIRE(answer.http.status / 100 == 4, "a bad body is the client's fault");
    }
    api_answer_free(&answer);
}

static void
put_on_record(const char *body)
{
    struct audit_record record = {.number = 1, .kind = "request", .who = "operator"};

    audit_record_set_request(&record, "POST", body, body);
    char *line = audit_record_encode(&record);
    REQUIRE(audit_record_number(line, strlen(line)) == 1, "a record is read back");
    free(line);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char *const paths[] = {"/hawser/declare",
                                        "/hawser/recover",
                                        "/hawser/accept",
                                        "/hawser/expel",
                                        "/hawser/pause",
                                        "/hawser/plan"};
    static const struct http_keys keys = {1, {{.role = HTTP_ROLE_OBSERVER, .id = "ab"}}};
    char *text = scratch_text(data, len);
    struct api_answer answer;

    for (size_t i = 0; i < HA_COUNT_OF(paths); i++) {
        post(paths[i], text, len);
    }
    api_ca(&keys, (struct http_greeting){.to = "", .ca = ""}, text, &answer);
    api_answer_free(&answer);
    put_on_record(text);
    (void)audit_record_number(text, len);
    free(text);
    return 0;
}
