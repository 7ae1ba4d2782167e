/*
 * Goal:   no body of a request of Patroni's ends an agent or gives a document that Raft's members
 *         would refuse, and no Authorization header gets a role without the password.
 * Method: the bytes are the body for each verb and for /config, and the text of a header.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/api/patroni/patroni_config.h"
#include "agent/api/patroni/patroni_verbs.h"
#include "agent/api/settings/api_document.h"
#include "agent/core/schedule/schedule_step.h"
#include "agent/net/http/http_login.h"
#include "tests/unit/core/core_scenes.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

static struct core core;

static void
post(struct http_request request, const char *path)
{
    const struct api_view view = {.core = &core, .now = core.now, .server.version = 150004};
    struct api_answer answer = {0};
    struct patroni_asked asked;
    struct event event;

    request.method = HTTP_METHOD_POST;
    request.path = path;
    if (patroni_verb_read(&view, &request, &event, &asked, &answer)) {
        fuzz_was_read = true;
        REQUIRE(event.request.type != REQUEST_DECLARE || asked.change.kind != SCHEDULE_NO_CHANGE ||
                    core_why_unfit(&core, member_id(event.request.primary, 1)) == NULL,
                "only a fit standby is declared");
    } else {
        REQUIRE(answer.http.status >= 400 && answer.http.body_len > 0, "the client learns why");
    }
    api_answer_free(&answer);
}

static void
configure(struct http_request request, enum http_method method)
{
    static const char ENTRIES[] = "\0all\0a.password\0b\0\1all\0\0line";
    static struct document_store store;
    static struct api_edit edit;
    struct api_answer answer = {0};
    struct patroni_change change;

    store.current.version = 1;
    store.current.len = sizeof ENTRIES;
    memcpy(store.current.bytes, ENTRIES, sizeof ENTRIES);
    memset(&edit, 0, sizeof edit);
    request.method = method;
    if (patroni_config_read(&core.state, &store.current, &request, &change, &answer) &&
        change.changes != NULL) {
        fuzz_was_read = true;
        request.body = change.changes;
        request.body_len = strlen(change.changes);
        if (api_edit_parse(&core.state, &store, &request, &edit, &answer)) {
            REQUIRE(document_bytes_are_valid(edit.candidate.bytes, edit.candidate.len), "valid");
            patroni_config_done(&core.state, &edit.candidate, "", &answer);
        }
    }
    REQUIRE(answer.http.status != 500, "the client learns why");
    free(change.changes);
    api_answer_free(&answer);
}

/* The bytes as a request for a schedule, and as one that another member has stored. */
static void
schedule(struct http_request request)
{
    static struct document doc;
    const struct document_entry entry = {
        DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, "scheduled switchover", request.body};
    const struct api_view view = {
        .core = &core, .now = core.now, .wall_ms = SCENE_WALL_MS, .document = &doc};
    const struct schedule_memory memory = {0};
    struct api_answer answer = {0};
    struct schedule_change change;
    struct picture picture;

    doc.len = 0;
    request.method = HTTP_METHOD_POST;
    if (schedule_change_parse(&view, &request, &change, &answer) &&
        schedule_change_make(&view, &change, false, &doc, &answer)) {
        REQUIRE(
            schedule_find(&doc, change.schedule.action, change.schedule.member, &change.schedule),
            "what was stored can be read");
    } else if (document_set(&doc, &entry, NULL) == HA_OK) {
        picture_make(&picture, &view);
        (void)schedule_step_of(&picture, view.document, view.server.version, &memory);
    }
    size_t at = 0;

    fuzz_was_read = fuzz_was_read || schedule_next(&doc, &at, &change.schedule);
    api_answer_free(&answer);
}

static void
log_in(const char *text)
{
    static const struct http_keys keys = {1, {{.role = HTTP_ROLE_OPERATOR}}}; /* no password's */
    static const struct http_login_names names = {"nagios", "ansible"};
    const struct http_request request = {
        .is_tls = true, .n_headers = 1, .headers = {{"Authorization", text}}};
    const struct http_key *key;
    struct err err;

    if (http_login_is_offered(&names, &request)) {
        fuzz_was_read = true;
        REQUIRE(http_login_check(&keys, &names, &request, HTTP_ROLE_OBSERVER, &key, &err) != HA_OK,
                "nobody gets in");
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char *const PATHS[] = {"/switchover", "/failover", "/restart", "/reinitialize"};
    char *text = scratch_text(data, len);
    const struct http_request request = {.body = text, .body_len = len};

    scene_healthy(&core, 1);
    for (size_t i = 0; i < HA_COUNT_OF(PATHS); i++) {
        post(request, PATHS[i]);
    }
    configure(request, HTTP_METHOD_PATCH);
    configure(request, HTTP_METHOD_PUT);
    schedule(request);
    log_in(text);
    free(text);
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char *const SEEDS[] = {
        "Basic b3BlcmF0b3I6c2VjcmV0MQ==",
        "{\"leader\":\"n1\",\"candidate\":\"10.0.0.3\",\"scheduled_at\":null}",
        "{\"role\":\"replica\",\"postgres_version\":\"15.5\",\"restart_pending\":false}",
        "{\"action\":\"restart\",\"at\":\"2099-01-01T00:00:00.5+01:00\",\"member\":\"n1\"}",
        "{\"at\":\"2026-11-22 20:59Z\",\"phase\":\"begun\",\"candidate\":\"10.0.0.3\"}",
        ("{\"ttl\":3,\"synchronous_mode\":\"quorum\",\"synchronous_node_count\":2,\"pause\":false,"
         "\"hawser\":{\"document_version\":1},\"postgresql\":{\"use_pg_rewind\":true,\"pg_hba\":"
         "[\"x\"],\"parameters\":{\"a.password\":\"********\",\"B\":1.5,\"c\":null,\"d\":true}}}"),
    };
    const size_t len = n < HA_COUNT_OF(SEEDS) ? strlen(SEEDS[n]) : 0;

    if (len > 0 && len <= size) {
        memcpy(out, SEEDS[n], len);
    }
    return len <= size ? len : 0;
}
