/*
 * Goal:   whatever agents answer, hactl survives it and prints no control character.
 * Method: this file stands in for tools/client/call.c. An input is some edits and a page of JSON.
 *         An edit puts an odd value in the n-th place of the page, since random bytes would mostly
 *         break the syntax. The sum of the bytes chooses the verb.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tools/client/call.h"
#include "tools/client/greeting.h"
#include "tools/hactl/common/hactl.h"

#define EDITS_BYTES 24
#define PLACES_MAX 1024

static struct call_result result = {.status = 200, .is_verified = true};

struct caller *
caller_open(const struct caller_config *config)
{
    (void)config;
    return NULL;
}

void
caller_close(struct caller *caller)
{
    (void)caller;
}

int
caller_poll(struct caller *caller, struct pollfd *fds, size_t n_fds, int timeout_ms)
{
    (void)caller;
    return poll(fds, n_fds, timeout_ms);
}

struct call *
call_start(struct caller *caller, const struct call_request *request)
{
    (void)caller;
    (void)request;
    return NULL;
}

const struct call_result *
call_result(const struct call *call)
{
    (void)call;
    return &result;
}

const struct call_result *
call_wait(struct call *call)
{
    return call_result(call);
}

void
call_end(struct call *call)
{
    (void)call;
}

static json_t *
odd_value(uint8_t which, const json_t *old)
{
    static const char *const values[] = {"null",
                                         "true",
                                         "false",
                                         "-1",
                                         "9223372036854775807",
                                         "-9223372036854775808",
                                         "\"\"",
                                         "\"\\u001b[2J\\u009b\\r\"",
                                         "\"10.0.0.2\"",
                                         "{}",
                                         "[1]"};
    const size_t i = which % (HA_COUNT_OF(values) + 1);

    if (i < HA_COUNT_OF(values)) {
        return json_loads(values[i], JSON_DECODE_ANY, NULL);
    }
    if (json_array_size(old) == 0 || json_dumpb(result.json, NULL, 0, 0) > 16384) {
        return json_sprintf("%02000d", 0);
    }
    json_t *many = json_array();
    for (size_t k = 0; k < 100; k++) {
        (void)json_array_append_new(many,
                                    json_deep_copy(json_array_get(old, k % json_array_size(old))));
    }
    return many;
}

/* Places are counted level by level. */
static void
edit(json_t *page, unsigned place, uint8_t which)
{
    json_t *queue[PLACES_MAX] = {page};
    size_t n = 1;

    for (size_t i = 0; i < n; i++) {
        json_t *o = queue[i];

        for (size_t k = 0; k < json_array_size(o) && n < PLACES_MAX; k++) {
            queue[n++] = json_array_get(o, k);
        }
        for (void *at = json_object_iter(o); at != NULL && n < PLACES_MAX;
             at = json_object_iter_next(o, at)) {
            if (place-- == 0) {
                (void)json_object_iter_set_new(o, at, odd_value(which, json_object_iter_value(at)));
                return;
            }
            queue[n++] = json_object_iter_value(at);
        }
    }
}

static void
run(unsigned choice)
{
    static char name[] = "hactl";
    static char verbs[][2][12] = {{"status"},
                                  {"status", "--json"},
                                  {"leader"},
                                  {"members"},
                                  {"topology"},
                                  {"history"},
                                  {"explain"},
                                  {"explain", "n1"},
                                  {"guarantee"},
                                  {"gateway"},
                                  {"level"},
                                  {"version"},
                                  {"dsn"},
                                  {"uri"},
                                  {"audit"},
                                  {"events"},
                                  {"log"},
                                  {"ca"},
                                  {"plan", "n2"},
                                  {"reload", "n2"},
                                  {"settings"},
                                  {"settings", "show"},
                                  {"settings", "history"},
                                  {"list"},
                                  {"list", "-fyaml"},
                                  {"doctor"},
                                  {"flush", "restart"}};
    const size_t i = choice % HA_COUNT_OF(verbs);
    char *argv[] = {name, verbs[i][0], verbs[i][1], NULL};
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);

    REQUIRE(out != NULL, "there is memory for a test");
    (void)setenv("HA_OPERATOR_SECRET", "7c1e95b04fd8a3629e0b5d17c4f8a26d", 0);
    (void)hactl_run(argv[2][0] == 0 ? 2 : 3, argv, out, out);
    (void)fclose(out);
    REQUIRE(strpbrk(text, "\x1b\r\a\b\x7f") == NULL && strstr(text, "\xc2\x9b") == NULL,
            "nothing steers the terminal");
    free(text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct http_keys keys = {1, {{.role = HTTP_ROLE_OBSERVER, .id = "ab"}}};
    const struct http_key *key;
    struct http_greeting greeting;
    unsigned sum = 0;

    result.json = len < EDITS_BYTES
                      ? NULL
                      : json_loadb((const char *)data + EDITS_BYTES, len - EDITS_BYTES, 0, NULL);
    if (result.json == NULL) {
        return 0;
    }
    for (size_t i = 0; i < EDITS_BYTES; i += 3) {
        if (data[i] != '-') {
            edit(result.json, data[i] + 256U * (data[i + 1] == 0), data[i + 2]);
        }
    }
    for (size_t i = 0; i < len; i++) {
        sum += data[i];
    }
    REQUIRE(greeting_read(&keys, "0", result.json, &greeting, &key, NULL) != HA_OK, "no proof");
    run(sum);
    json_decref(result.json);
    return 0;
}
