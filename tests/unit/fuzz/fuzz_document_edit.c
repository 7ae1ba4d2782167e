/*
 * Goal:   no text in an editor ends hactl, and no request to change the document ends an agent or
 *         gives a candidate that Raft's members would refuse.
 * Method: the bytes are the body of a request, and also a text from which hactl makes one.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/api/settings/api_document.h"
#include "base/level.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hactl/output/yaml_text.h"
#include "tools/hactl/settings/document_merge.h"
#include "tools/hactl/settings/document_text.h"

static void
post(const char *body, size_t len)
{
    static const struct state state = {.cluster_id = 1, .level = LEVEL_CURRENT};
    static const char ENTRIES[] = "\0all\0a\0b\0\1all\0\0line";
    static struct document_store store;
    static struct api_edit edit;
    const struct http_request request = {.body = body, .body_len = len};
    struct api_answer answer = {0};
    char summary[80];

    store.current.version = 1;
    store.current.len = sizeof ENTRIES;
    memcpy(store.current.bytes, ENTRIES, sizeof ENTRIES);
    memset(&edit, 0, sizeof edit);
    if (api_edit_parse(&state, &store, &request, &edit, &answer)) {
        fuzz_was_read = true;
        REQUIRE(document_bytes_are_valid(edit.candidate.bytes, edit.candidate.len), "it is valid");
        api_edit_done(&edit, "", &answer);
    }
    api_edit_summarize(&edit, "POST " API_DOCUMENT_PATH, summary, sizeof summary);
    REQUIRE(answer.http.status != 0 && answer.http.status != 500, "the client learns why");
    api_answer_free(&answer);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_t *page = NULL;

    post((const char *)data, len);
    if (yaml_text_parse((const char *)data, len, &page, NULL) == HA_OK) { /* hactl edit-config */
        json_decref(page);
    }
    if (document_parse((const char *)data, len, &page, NULL) == HA_OK) {
        json_t *body = json_pack("{s:[]}", "changes");
        json_t *none = json_array();
        const int rc = document_merge(
            none, json_object_get(page, "entries"), none, json_object_get(body, "changes"), NULL);
        char *text = json_dumps(body, JSON_COMPACT);

        REQUIRE(rc == HA_OK && text != NULL, "nobody else has changed anything");
        post(text, strlen(text));
        free(text);
        json_decref(none);
        json_decref(body);
    }
    json_decref(page);
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char *const SEEDS[] = {
        "# version 1\n[postgres standby]\nA = 'it''s' # x\n[hba]\nhost a\n[role]\nr = password=p\n",
        "{\"version\":1,\"dry_run\":true,\"changes\":[{\"op\":\"unset\",\"section\":\"postgres\","
        "\"name\":\"a\"},{\"op\":\"remove\",\"section\":\"hba\",\"line\":1}]}",
    };
    const size_t len = n < HA_COUNT_OF(SEEDS) ? strlen(SEEDS[n]) : 0;

    if (len > 0 && len <= size) {
        memcpy(out, SEEDS[n], len);
    }
    return len <= size ? len : 0;
}
