/*
 * hactl backup and hactl backups (docs/guide/backup-and-recovery.md).
 */
#include <string.h>

#include "tools/hactl/backup/open.h"
#include "tools/hactl/common/change.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/output/progress.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/verbs.h"

#define PATH "/hawser/backups"
#define LOOK_AGAIN_MS 300
#define SILENCE_MS 60000

/* The user's name for a kind of job, or for the topic of its result. */
static const char *
job_name(const char *kind)
{
    return strcmp(kind, "drill") == 0    ? "test restore"
           : strcmp(kind, "verify") == 0 ? "verification"
                                         : "backup";
}

/* "backups" of the agent that knows the newest document, to be released; NULL = there is none.
 * An agent of 0.5.0 knows the progress only of a job that it runs itself. */
static json_t *
look(const struct context *c, char progress[PROGRESS_TEXT_MAX])
{
    struct answers answers;
    const json_t *best = NULL;

    progress[0] = '\0';
    client_ask_all(&c->agents, "/hawser/status", &answers);
    for (size_t i = 0; i < answers.n; i++) {
        const json_t *page = answers.at[i].json;

        if (picture_int(page, "document_version") > picture_int(best, "document_version")) {
            best = page;
        }
        if (progress[0] == '\0') {
            (void)progress_text(page, "backups.job.", progress);
        }
    }
    json_t *backups = json_incref(json_object_get(best, "backups"));

    answers_free(&answers);
    return backups;
}

/* Waits until job `number` has ended, or with 0 until none runs. A backup may take hours, so there
 * is no limit but --timeout, and a silence of all agents; then it returns NULL. */
static json_t *
wait_for_end(struct change *ch, int64_t number)
{
    const struct context *c = ch->context;
    char shown[sizeof ch->text] = "";
    int64_t heard_ms = client_now_ms();
    const struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS, .is_open_ended = true};

    for (;;) {
        char progress[PROGRESS_TEXT_MAX];
        json_t *b = look(c, progress);
        const int64_t newest = picture_int(b, "job.number");
        const bool runs = picture_text(b, "job.kind")[0] != 0;

        progress_show(c->err, "");
        if ((!runs && newest >= number) || (number != 0 && newest > number)) {
            return b != NULL ? b : json_object();
        }
        change_note(ch,
                    "the %s (job %lld) %s%s",
                    job_name(picture_text(b, "job.kind")),
                    (long long)newest,
                    picture_text(b, "job.node")[0] == 0 ? "is waiting for a primary"
                                                        : "is running on ",
                    picture_text(b, "job.node"));
        if (runs && strcmp(shown, ch->text) != 0 && !c->options.is_json) {
            named_fprintf(c->err, "hactl: %s\n", ch->text);
            memcpy(shown, ch->text, sizeof shown);
        }
        heard_ms = b != NULL ? client_now_ms() : heard_ms;
        json_decref(b);
        if (client_now_ms() - heard_ms > SILENCE_MS) {
            change_note(ch,
                        "the agents have stopped reporting on the backup job, so its result is "
                        "unknown. To check the cluster, run: hactl status");
            return NULL;
        }
        if (!polling_has_time(&polling)) {
            return NULL;
        }
        progress_show(c->err, progress);
        (void)polling_again(&polling);
    }
}

/* Another job may begin between a look and the request, and the agent may be a moment behind. */
static enum exit_status
begin(struct change *ch, const char *action, int64_t *number)
{
    json_t *body = json_pack("{s:s, s:s*}", "action", action, "node", ch->context->options.node);
    json_t *reply = NULL;
    enum exit_status status;

    for (;;) {
        if (ch->context->options.timeout_ms == 0) {
            change_restart_clock(ch);
        }
        status = change_ask(ch, PATH, body, &reply);
        if (status != EXIT_REFUSED || ch->reason != REASON_JOB_RUNNING) {
            break;
        }
        client_sleep_ms(LOOK_AGAIN_MS);
        json_t *b = wait_for_end(ch, 0);

        if (b == NULL) {
            status = EXIT_NO;
            break;
        }
        json_decref(b);
    }
    *number = picture_int(reply, "job");
    json_decref(reply);
    json_decref(body);
    return status;
}

static enum exit_status
run_job(struct context *c, const char *action, const char *topic)
{
    struct change ch;
    int64_t number = 0;
    char done[sizeof ch.text];
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    status = begin(&ch, action, &number);
    if (status != EXIT_YES || topic == NULL) {
        return change_report(&ch, status, "canceled");
    }
    json_t *b = wait_for_end(&ch, number);
    const json_t *result = json_object_get(b, topic);

    if (b == NULL) {
        return change_report(&ch, EXIT_NO, "");
    }
    if (picture_int(result, "job") < number) {
        (void)snprintf(ch.text, sizeof ch.text, "the job was canceled");
    } else {
        (void)snprintf(ch.text,
                       sizeof ch.text,
                       "%s on %s: %s",
                       job_name(topic),
                       picture_text(result, "node"),
                       picture_text(result, "text"));
    }
    status = picture_int(result, "job") >= number && picture_bool(result, "is_good") ? EXIT_YES
                                                                                     : EXIT_NO;
    const bool has_verdict = strcmp(topic, "drill") == 0 && picture_int(result, "job") >= number;

    json_decref(b);
    if (status == EXIT_NO && !c->options.is_json) {
        named_fprintf(c->err, "hactl: failed: %s\n", ch.text);
    } else {
        memcpy(done, ch.text, sizeof done);
        status = change_report(&ch, status, done);
    }
    if (has_verdict && !c->options.is_json) {
        (void)fputs(status == EXIT_YES
                        ? "The test restore has passed: Hawser restored the newest backup into a "
                          "temporary directory and checked it. The live database was not changed.\n"
                        : "The test restore has failed, so you might not be able to restore the "
                          "newest backup. Fix the cause, and then run the same command again.\n",
                    c->out);
    }
    return status;
}

enum exit_status
verb_backup(struct context *c)
{
    return run_job(c, c->options.is_full ? "full" : "incr", "backup");
}

static enum exit_status
drop_wal(struct context *c)
{
    struct change ch;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    if (!c->options.is_forced) {
        ch.reason = REASON_NEEDS_FORCE;
        return change_fail(&ch,
                           EXIT_REFUSED,
                           "this discards the WAL that has not been archived. You could then never "
                           "restore to a time between the failure of the backup repository and the "
                           "next backup. If you accept that, add --force");
    }
    json_t *body = json_pack("{s:s, s:b}", "action", "drop-wal", "force", true);

    status = change_post(&ch, PATH, body);
    json_decref(body);
    return change_report(&ch,
                         status,
                         "The WAL that was waiting to be archived is discarded. A new backup "
                         "starts when the backup repository works again");
}

static void
print_list(const json_t *rows, FILE *to)
{
    static const char *const HEADS[] = {
        "Backup", "Type", "Ended", "Seconds", "Major", "TL", "LSN", "Data MB", "Stored MB"};
    struct table t;

    table_init(&t, "Backups");
    for (size_t i = 0; i < HA_COUNT_OF(HEADS); i++) {
        table_column(&t, HEADS[i], i > 2);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        char when[PLAIN_TIME_MAX];

        table_row(&t, NULL);
        if (picture_int(row, "repository") > 1) {
            table_cell(&t,
                       0,
                       "%s in repo%s",
                       picture_word(row, "label"),
                       picture_number(row, "repository"));
        } else {
            table_cell(&t, 0, "%s", picture_word(row, "label"));
        }
        table_cell(&t,
                   1,
                   "%s%s%s",
                   picture_word(row, "type"),
                   picture_bool(row, "is_encrypted") ? ", encrypted" : "",
                   picture_bool(row, "has_bad_pages") ? ", damaged pages" : "");
        table_cell(&t, 2, "%s", plain_time(picture_word(row, "ended"), when));
        table_cell(&t, 3, "%s", picture_number(row, "seconds"));
        table_cell(&t, 4, "%s", picture_number(row, "major"));
        table_cell(&t, 5, "%s", picture_number(row, "timeline"));
        table_cell(&t, 6, "%s", picture_word(row, "lsn"));
        table_cell(&t, 7, "%.1f", (double)picture_int(row, "data_bytes") / (1 << 20));
        table_cell(&t, 8, "%.1f", (double)picture_int(row, "stored_bytes") / (1 << 20));
    }
    table_print(&t, to);
}

static enum exit_status
list(struct context *c)
{
    struct change ch;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    status = EXIT_UNREACHABLE;
    for (size_t i = 0; i < c->agents.n && status != EXIT_YES; i++) {
        struct answer a;

        client_send(&c->agents, i, "GET", PATH, NULL, &a);
        if (a.status == 200 && c->options.is_json) {
            render_json(json_object_get(a.json, "backups"), c->out);
        } else if (a.status == 200) {
            print_list(json_object_get(a.json, "backups"), c->out);
        } else if (status == EXIT_UNREACHABLE || a.status == 502) {
            change_note(
                &ch, "%s: %s", a.url, a.json != NULL ? picture_text(a.json, "text") : a.error);
        }
        status = a.status == 200 ? EXIT_YES : a.status != 0 ? EXIT_REFUSED : status;
        answer_free(&a);
    }
    return status == EXIT_YES ? status : change_report(&ch, status, "");
}

/* An option that is ignored would give the rows of another time, or of another member. */
static bool
are_options_right(const struct options *o, const char *word)
{
    const bool is_open = strcmp(word, "open") == 0;

    return (o->open.time != NULL) == is_open && (o->open.idle_ms == 0 || is_open) &&
           (o->node == NULL || is_open || strcmp(word, "close") == 0 ||
            strcmp(word, "drill") == 0) &&
           (strcmp(word, "dump") == 0 ||
            ((o->uri.database == NULL || is_open) && o->open.n_tables == 0 && !o->open.is_custom));
}

enum exit_status
verb_backups(struct context *c)
{
    static const char *const TOPICS[][2] = {
        {"verify", "verify"}, {"drill", "drill"}, {"init", "backup"}, {"cancel", NULL}};
    static const struct {
        const char *word;
        enum exit_status (*run)(struct context *c);
    } OTHERS[] = {
        {"open", open_backups}, {"dump", open_dump}, {"close", open_close}, {"drop-wal", drop_wal}};
    const char *word = c->options.n_words == 0 ? "" : c->options.words[0];
    const bool is_right = are_options_right(&c->options, word);

    if (is_right && c->options.n_words == 0) {
        return list(c);
    }
    for (size_t i = 0; is_right && i < HA_COUNT_OF(TOPICS); i++) {
        if (strcmp(word, TOPICS[i][0]) == 0) {
            return run_job(c, TOPICS[i][0], TOPICS[i][1]);
        }
    }
    for (size_t i = 0; is_right && i < HA_COUNT_OF(OTHERS); i++) {
        if (strcmp(word, OTHERS[i].word) == 0) {
            return OTHERS[i].run(c);
        }
    }
    named_fputs(
        "hactl: usage: hactl backups [verify|drill [--node NODE]|init|cancel|drop-wal --force]\n"
        "       hactl backups open --time TIME [--dbname NAME] [--idle SECONDS] [--node NODE]\n"
        "       hactl backups dump [--dbname NAME] [--table NAME]... [--format custom]\n"
        "       hactl backups close [--node NODE]\n",
        c->err);
    return EXIT_USAGE;
}
