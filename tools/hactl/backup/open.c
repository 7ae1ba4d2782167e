#include "tools/hactl/backup/open.h"

#include <string.h>
#include <sys/param.h>

#include "base/quote.h"
#include "tools/hactl/backup/dump.h"
#include "tools/hactl/common/change.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/common/stranger.h"
#include "tools/hactl/output/progress.h"

#define PATH "/hawser/backups/open"
#define LOOK_AGAIN_MS 100
#define SILENCE_MS 60000
#define ABANDONED_S 120 /* then the copy of an interrupted hactl app is removed */

/* From now on only the member of --node is spoken to, or else the one where hactl runs. */
static enum exit_status
begin(struct change *ch, struct context *c, const char *otherwise)
{
    char own[64];
    char address[64];
    const enum exit_status status = change_init(ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    if (c->options.node == NULL && !environment_own_address(own, sizeof own)) {
        named_fprintf(c->err,
                      "hactl: no Hawser agent runs on this machine. Run this command on a member "
                      "of the cluster%s\n",
                      otherwise);
        return EXIT_USAGE;
    }
    return change_speak_to(ch, c->options.node != NULL ? c->options.node : own, address)
               ? EXIT_YES
               : change_report(ch, c->last_seen == NULL ? EXIT_UNREACHABLE : EXIT_REFUSED, "");
}

static bool
is_in(const json_t *page, const char *state)
{
    return strcmp(picture_text(page, "state"), state) == 0;
}

/* Waits while the copy is being closed, and if `awaits_open` while it is being opened. That may
 * take hours, so the only limits are --timeout and a silent agent. `page` is to be released. */
static enum exit_status
wait_for_rest(struct change *ch, bool awaits_open, json_t **page)
{
    const struct context *c = ch->context;
    const struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS, .is_open_ended = true};
    int64_t heard_ms = client_now_ms();
    enum exit_status status;

    do {
        char progress[PROGRESS_TEXT_MAX];
        struct answer a;

        client_send(&c->agents, 0, "GET", PATH, NULL, &a);
        heard_ms = a.status != 0 ? client_now_ms() : heard_ms;
        if (a.status != 200) {
            change_note(
                ch, "%s: %s", a.url, a.json != NULL ? picture_text(a.json, "text") : a.error);
            if (stranger_knows_not(&a)) {
                change_note(
                    ch,
                    "%s: that agent is too old to open backups. Update Hawser on that machine",
                    a.url);
            }
            ch->reason = answer_reason(a.json);
            status = a.status == 0 ? EXIT_UNREACHABLE : EXIT_REFUSED;
        } else if (is_in(a.json, "closing") || (awaits_open && is_in(a.json, "opening"))) {
            change_note(ch,
                        "%s is still %s the backups",
                        picture_word(a.json, "node"),
                        picture_word(a.json, "state"));
            status = EXIT_NO;
        } else {
            *page = json_incref(a.json);
            status = EXIT_YES;
        }
        (void)progress_text(a.json, "", progress);
        progress_show(c->err, progress);
        answer_free(&a);
    } while ((status == EXIT_NO || status == EXIT_UNREACHABLE) &&
             client_now_ms() - heard_ms < SILENCE_MS && polling_again(&polling));
    progress_show(c->err, "");
    return status;
}

/* Makes the request once an earlier copy is gone, and waits for what comes of it. */
static enum exit_status
ask(struct change *ch, json_t *take_body, json_t **page)
{
    enum exit_status status = wait_for_rest(ch, false, page);

    json_decref(*page);
    *page = NULL;
    status = status == EXIT_YES ? change_post(ch, PATH, take_body) : status;
    json_decref(take_body);
    return status == EXIT_YES ? wait_for_rest(ch, true, page) : status;
}

enum exit_status
open_backups(struct context *c)
{
    const struct open_options *o = &c->options.open;
    struct change ch;
    char done[2 * sizeof ch.text];
    json_t *page = NULL;
    enum exit_status status = begin(&ch, c, ", or specify a member with --node");

    if (status != EXIT_YES) {
        return status;
    }
    json_t *body = json_pack("{s:s, s:s}", "action", "open", "time", o->time);

    if (c->options.uri.database != NULL) {
        (void)json_object_set_new(body, "database", json_string(c->options.uri.database));
    }
    if (o->idle_ms != 0) {
        (void)json_object_set_new(body, "idle_seconds", json_integer((o->idle_ms + 999) / 1000));
    }
    if (!c->options.is_json) {
        const struct typed_time *moment = &c->options.typed_time;

        (void)fprintf(c->err,
                      "Reading the backups up to %s%s%s\n",
                      moment->spoken,
                      moment->distance[0] == '\0' ? "" : ", ",
                      moment->distance);
    }
    status = ask(&ch, body, &page);
    const char *text = picture_text(page, "text");

    if (status == EXIT_YES && !is_in(page, "open")) {
        change_note(
            &ch,
            "%s",
            text[0] != '\0'
                ? text
                : "the temporary copy was closed, or its agent restarted. Run the command again");
        status = EXIT_REFUSED;
    }
    if (status == EXIT_YES && picture_text(page, "damage")[0] != '\0') {
        named_fprintf(c->err,
                      "hactl: warning: the backup has damaged pages: %s. Queries and dumps that "
                      "read these pages fail, but all other data are readable. To read the damaged "
                      "pages anyway, run this in psql first: SET ignore_checksum_failure = on\n",
                      picture_text(page, "damage"));
    }
    named_snprintf(done,
                   sizeof done,
                   "A read-only copy is open: %s\n"
                   "To dump a table, run on %s: hactl backups dump --dbname NAME --table NAME\n"
                   "To query the copy, run on that machine (inside its container, if it has one): "
                   "psql -h %s -p 5432 -U %s -d NAME\n"
                   "When you have finished, run: hactl backups close",
                   text,
                   picture_word(page, "node"),
                   quote_shell(picture_word(page, "socket_dir")).text,
                   quote_shell(picture_word(page, "user")).text);
    json_decref(page);
    return change_report(&ch, status, done);
}

enum exit_status
open_close(struct context *c)
{
    struct change ch;
    json_t *page = NULL;
    enum exit_status status = begin(&ch, c, ", or specify a member with --node");

    if (status != EXIT_YES) {
        return status;
    }
    status = ask(&ch, json_pack("{s:s}", "action", "close"), &page);
    json_decref(page);
    return change_report(&ch, status, "The temporary copy was closed and deleted");
}

enum exit_status
open_dump(struct context *c)
{
    struct change ch;
    json_t *page = NULL;

    c->options.is_json = false; /* the standard output has a dump or nothing */
    enum exit_status status =
        begin(&ch, c, named_text(": the one on which you ran hactl backups open"));

    if (status != EXIT_YES) {
        return status;
    }
    status = wait_for_rest(&ch, true, &page);
    if (status != EXIT_YES) {
        status = change_report(&ch, status, "");
    } else if (is_in(page, "open")) {
        status = dump_write(c, page);
    } else {
        status =
            change_fail(&ch,
                        EXIT_REFUSED,
                        "no backup copy is open on %s. First run: hactl backups open --time TIME",
                        picture_word(page, "node"));
    }
    json_decref(page);
    return status;
}

/* `alone` becomes a context that speaks only to the agent of this member. */
static enum exit_status
begin_here(struct change *ch, struct context *alone, const struct context *c)
{
    *alone = *c;
    alone->last_seen = NULL;
    alone->options.is_json = false;
    const enum exit_status status = begin(ch, alone, "");

    json_decref(alone->last_seen);
    alone->last_seen = NULL;
    return status;
}

void
open_remove_copy(const struct context *c)
{
    struct context alone;
    struct change ch;
    json_t *page = NULL;

    if (begin_here(&ch, &alone, c) == EXIT_YES) {
        (void)ask(&ch, json_pack("{s:s}", "action", "close"), &page);
    }
    json_decref(page);
    json_decref(alone.last_seen);
}

static int
refuse_this_machine(struct err *err)
{
    return err_set(
        err,
        HA_EINVAL,
        "the backups cannot be opened on this machine. Run this command on a database member");
}

enum open_use
open_prepare(const struct context *c, struct err *err)
{
    const char *time = c->options.open.time;
    struct context alone;
    struct change ch;
    json_t *page = NULL;

    if (begin_here(&ch, &alone, c) != EXIT_YES) {
        (void)refuse_this_machine(err);
        return OPEN_OWN;
    }
    (void)wait_for_rest(&ch, false, &page);
    const bool is_private = picture_bool(page, "is_private");
    const bool is_useless = strcmp(picture_text(page, "database"), c->options.uri.database) == 0 &&
                            (is_private || strcmp(picture_text(page, "time"), time) != 0 ||
                             strcmp(time, "latest") == 0);
    const enum open_use use = page != NULL && !is_in(page, "closed") && !is_useless ? OPEN_SHARED
                              : json_object_get(page, "is_private") != NULL         ? OPEN_PRIVATE
                                                                                    : OPEN_OWN;

    if (is_useless) {
        open_remove_copy(c);
    }
    json_decref(page);
    json_decref(alone.last_seen);
    return use;
}

int
open_copy(
    const struct context *c, enum open_use use, int64_t room_bytes, json_t **page, struct err *err)
{
    struct context alone;
    struct change ch;

    if (begin_here(&ch, &alone, c) != EXIT_YES) {
        return refuse_this_machine(err);
    }
    /* clang-format off */
    json_t *body = json_pack("{s:s, s:s, s:s, s:i}", "action", "open", "time", c->options.open.time,
                             "database", c->options.uri.database, "idle_seconds", ABANDONED_S);
    /* clang-format on */

    if (use == OPEN_PRIVATE) {
        (void)json_object_set_new(body, "room_bytes", json_integer(MAX(room_bytes, 1)));
    }
    const char *why = ask(&ch, body, page) != EXIT_YES ? ch.text : picture_text(*page, "text");

    json_decref(alone.last_seen);
    if (ch.reason == REASON_NO_REPOSITORY) { /* the agent's advice is for hactl backups open */
        why = "this member has no database, or HA_BACKUP is not set here, so it cannot read the "
              "backups. Run this command on a database member that has HA_BACKUP";
    }
    return is_in(*page, use == OPEN_PRIVATE ? "private" : "open")
               ? HA_OK
               : err_set(
                     err,
                     HA_EINVAL,
                     "%s",
                     *why != '\0'
                         ? why
                         : "the temporary copy of the backup was closed. Run the command again");
}
