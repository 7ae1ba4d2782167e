/*
 * hactl notify and hactl mute.
 */
#include <string.h>

#include "agent/config/variable.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/status/findings.h"
#include "tools/hactl/verbs.h"
#include "trust/requests/http_auth.h"

#define LOOK_AGAIN_MS 200
#define MUTE_MAX_S (366 * 86400U)

/* The receivers of an agent that has tried them all with this test; else NULL. A bad line of
 * HA_NOTIFY is listed as a receiver without a format, and is never tried. */
static const json_t *
find_tested(const struct answers *answers, const char *name)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *receivers = json_object_get(answers->at[i].json, "receivers");
        size_t n_tested = 0;
        size_t n_waiting = 0;

        for (size_t k = 0; k < json_array_size(receivers); k++) {
            const json_t *r = json_array_get(receivers, k);
            const bool is_tested = strcmp(picture_text(r, "test"), name) == 0;

            n_tested += is_tested;
            n_waiting += !is_tested && json_object_get(r, "is_heartbeat") != NULL;
        }
        if (n_tested > 0 && n_waiting == 0) {
            return receivers;
        }
    }
    return NULL;
}

static enum exit_status
wait_for_test(struct change *ch, const char *name, char *done, size_t size)
{
    struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS};
    const json_t *receivers;
    enum exit_status status = EXIT_NO;
    size_t len = 0;

    change_note(ch,
                "the test notification has not been sent yet. Run the command again in a moment");
    do {
        receivers = find_tested(polling_ask_all(&polling, "/hawser/status"), name);
    } while (receivers == NULL && polling_again(&polling));
    status = receivers != NULL ? EXIT_YES : status;
    for (size_t i = 0; i < json_array_size(receivers) && len < size; i++) {
        const json_t *r = json_array_get(receivers, i);
        const char *problem = picture_text(r, "problem");
        const char *mistake = picture_text(r, "mistake");

        if (problem[0] != 0 || picture_text(r, "test")[0] != 0) {
            len += (size_t)snprintf(done + len,
                                    size - len,
                                    "%s%s: %s%s%s",
                                    len == 0 ? "" : "; ",
                                    picture_word(r, "name"),
                                    problem[0] != 0 ? problem : "delivered",
                                    mistake[0] != 0 ? ", but check its URL in HA_NOTIFY, " : "",
                                    mistake);
            status = problem[0] != 0 || mistake[0] != 0 ? EXIT_NO : status;
            change_note(ch, "%s", done);
        }
    }
    polling_end(&polling);
    return status;
}

enum exit_status
verb_notify(struct context *c)
{
    struct change ch;
    char name[HTTP_AUTH_NONCE_SIZE];
    char done[1024] = "";

    if (strcmp(c->options.words[0], "test") != 0) {
        named_fputs("hactl: usage: hactl notify test\n", c->err);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    http_auth_nonce(name);
    name[16] = 0;
    json_t *body = json_pack("{s:s}", "test", name);

    status = change_post(&ch, "/hawser/findings", body);
    json_decref(body);
    if (status == EXIT_UNREACHABLE && ch.http_status == 503) {
        status = EXIT_NO;
    }
    return change_report(
        &ch, status == EXIT_YES ? wait_for_test(&ch, name, done, sizeof done) : status, done);
}

static void
print_codes(const json_t *findings, FILE *to)
{
    struct table t;

    table_init(&t, "Findings");
    table_columns(&t, "Code|Severity|About|Since|Muted until");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *f = json_array_get(findings, i);
        char when[PLAIN_TIME_MAX];

        table_row(&t, NULL);
        table_cell(&t, 0, "%s", picture_word(f, "code"));
        table_cell(&t, 1, "%s", picture_word(f, "severity"));
        table_cell(&t, 2, "%s", picture_text(f, "subject"));
        table_cell(&t, 3, "%s", plain_time(picture_text(f, "since"), when));
        table_cell(&t, 4, "%s", plain_time(picture_text(f, "muted_until"), when));
    }
    table_print(&t, to);
}

static enum exit_status
list_codes(struct context *c)
{
    struct answers answers;
    const json_t *best = picture_ask(c, &answers);

    if (best != NULL) {
        json_t *findings = findings_gather(&answers, best);

        (c->options.is_json ? render_json : print_codes)(findings, c->out);
        json_decref(findings);
    }
    answers_free(&answers);
    return best != NULL ? EXIT_YES : EXIT_UNREACHABLE;
}

enum exit_status
verb_mute(struct context *c)
{
    struct change ch;
    uint32_t seconds = 0;

    if (c->options.n_words == 0) {
        return list_codes(c);
    }
    if (c->options.n_words != 2 ||
        (strcmp(c->options.words[1], "off") != 0 &&
         !config_parse_seconds(c->options.words[1], MUTE_MAX_S, &seconds))) {
        named_fputs("hactl: mute needs a finding code and a duration of up to one year (such as "
                    "30min, 4h or 7d), or a code and \"off\". Example: hactl mute member_lost 4h\n",
                    c->err);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    json_t *body =
        json_pack("{s:s?,s:I}", "mute", c->options.words[0], "seconds", (json_int_t)seconds);

    status = change_post(&ch, "/hawser/findings", body);
    json_decref(body);
    return change_report(
        &ch,
        status,
        seconds == 0
            ? "notifications for this finding are no longer muted"
            : named_text("notifications for this finding are muted; hactl status still shows it"));
}
