/*
 * hactl upgrade: asks for a major upgrade and follows it. The agents carry it out, so
 * it goes on without hactl, and the same command follows it again. docs/guide/upgrades.md
 */
#include <stdlib.h>
#include <string.h>

#include "tools/hactl/common/change.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/status/render.h"
#include "tools/hactl/verbs.h"

#define PATH "/hawser/upgrade"
#define LOOK_MS 200
#define FOLLOW_MS (24 * 3600 * 1000) /* without --timeout: the copies of a large database */
#define STORY_MAX 480

struct upgrade {
    struct change ch;
    int64_t to;
    int64_t number;                            /* of the attempt that is followed */
    struct agents members;                     /* all database members */
    struct agents holder;                      /* the one that carries it out */
    json_t *said;                              /* the lines that were printed, as keys */
    char stories[HACTL_AGENTS_MAX][STORY_MAX]; /* of each member, as printed last */
};

static bool
is_phase(const json_t *picture, const char *phase)
{
    return strcmp(picture_text(picture, "upgrade.phase"), phase) == 0;
}

static bool
is_database(const json_t *member)
{
    return strcmp(picture_text(member, "kind"), "database") == 0;
}

static bool
is_holder(const json_t *picture, const json_t *member)
{
    return strcmp(picture_text(member, "address"), picture_text(picture, "holder")) == 0;
}

/* --url may name some of them only. */
static void
find_agents(struct upgrade *u, const struct answers *answers, const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");

    u->members = u->holder = (struct agents){.client = u->ch.context->agents.client};
    for (size_t i = 0; i < json_array_size(members) && u->members.n < HACTL_AGENTS_MAX; i++) {
        const json_t *m = json_array_get(members, i);
        const char *address = picture_text(m, "address");

        if (is_database(m)) {
            change_url_of(&u->ch, answers, address, u->members.urls[u->members.n++]);
        }
        if (is_holder(picture, m)) {
            change_url_of(&u->ch, answers, address, u->holder.urls[0]);
            u->holder.n = 1;
        }
    }
}

static enum exit_status
post(struct upgrade *u, const struct agents *to, json_t *take_body)
{
    struct context *c = u->ch.context;
    const struct agents all = c->agents;

    c->agents = *to;
    (void)snprintf(u->ch.text,
                   sizeof u->ch.text,
                   named_format("there is no primary. To see why, run: hactl status"));
    const enum exit_status status = change_post(&u->ch, PATH, take_body);

    c->agents = all;
    json_decref(take_body);
    return status;
}

/* With --json, standard output has the outcome alone. */
static FILE *
progress(const struct upgrade *u)
{
    return u->ch.context->options.is_json ? u->ch.context->err : u->ch.context->out;
}

/* ---- before ---- */

static bool
has_major(const json_t *status, int64_t major)
{
    const json_t *list = json_object_get(status, "postgres_majors");

    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_integer_value(json_array_get(list, i)) == major) {
            return true;
        }
    }
    return false;
}

/* The standbys are the way back if the primary is lost, and each needs the new programs later. */
static bool
are_standbys_ready(struct upgrade *u, const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");
    size_t at = 0;

    for (size_t i = 0; i < json_array_size(members) && at < u->members.n; i++) {
        const json_t *m = json_array_get(members, i);
        const char *why = NULL;
        struct answer a;

        at += is_database(m);
        if (!is_database(m) || is_holder(picture, m)) {
            continue;
        }
        client_send(&u->members, at - 1, "GET", "/hawser/status", NULL, &a);
        if (a.json == NULL || !picture_bool(m, "is_fresh") || !picture_bool(m, "is_streaming")) {
            why = "does not respond, or is not replicating. Repair or remove it";
        } else if (!has_major(a.json, u->to) && picture_int(m, "postgres") < u->to) {
            why = "does not have that PostgreSQL version, or Hawser's module ha_fence for it. "
                  "Deploy an image that has both";
        }
        answer_free(&a);
        if (why != NULL) {
            (void)snprintf(u->ch.text,
                           sizeof u->ch.text,
                           "%s %s. To upgrade without that member, add --force",
                           picture_text(m, "name"),
                           why);
            return false;
        }
    }
    return true;
}

static enum exit_status
begin(struct upgrade *u, const json_t *picture)
{
    const struct options *o = &u->ch.context->options;
    const char *sync = picture_text(picture, "declaration.sync");
    const char *goal = o->upgrade.is_check ? "check" : o->upgrade.is_hold ? "hold" : "all";
    /* After --link the primary's old data are of no use: a standby must have a copy of them. */
    const char *mode = o->upgrade.mode != NULL                    ? o->upgrade.mode
                       : picture_standby_to_read(picture) != NULL ? "link"
                                                                  : "copy";

    if (!o->is_forced && !are_standbys_ready(u, picture)) {
        return EXIT_REFUSED;
    }
    if (o->upgrade.allows_one_copy) {
        (void)fputs(
            "note: with --one-copy, your data is on only one machine at first: until a standby has "
            "copied the upgraded data, new commits are lost if the primary's disk fails\n",
            progress(u));
    } else if (strcmp(sync, "strict") == 0 || strcmp(sync, "quorum") == 0) {
        (void)fprintf(progress(u),
                      "note: with HA_SYNC=%s, applications must wait until enough standbys have "
                      "copied the upgraded data\n",
                      sync);
    }
    if (!o->upgrade.is_check &&
        !change_confirm(&u->ch, "Stop writes and upgrade to PostgreSQL %lld?", (long long)u->to)) {
        (void)snprintf(u->ch.text, sizeof u->ch.text, "nothing was changed");
        return EXIT_NO;
    }
    u->number = picture_int(picture, "upgrade.number") + 1;
    json_t *body = json_pack(
        "{s:s,s:I,s:s,s:s}", "step", "begin", "to", (json_int_t)u->to, "goal", goal, "mode", mode);

    if (o->upgrade.allows_one_copy) {
        (void)json_object_set_new(body, "one_copy", json_true());
    }
    return post(u, &u->holder, body);
}

/* ---- following it ---- */

static void
say_once(struct upgrade *u, const char *line)
{
    if (json_object_get(u->said, line) == NULL) {
        (void)json_object_set_new(u->said, line, json_true());
        (void)fprintf(progress(u), "%s\n", line);
    }
}

/* The agent forgets it when it restarts with the new programs, so it is read all the time. */
static void
say_report(struct upgrade *u)
{
    struct answer a;

    if (u->holder.n == 0) {
        return;
    }
    client_send(&u->holder, 0, "GET", PATH "/report", NULL, &a);
    const int64_t number = picture_int(a.json, "number");
    /* Until its first job begins, the holder has the report of the attempt before. */
    const json_t *lines =
        number != 0 && number < u->number ? NULL : json_object_get(a.json, "lines");

    for (size_t i = 0; i < json_array_size(lines); i++) {
        if (json_is_string(json_array_get(lines, i))) {
            say_once(u, json_string_value(json_array_get(lines, i)));
        }
    }
    answer_free(&a);
}

static void
say_stories(struct upgrade *u, const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members) && i < HACTL_AGENTS_MAX; i++) {
        const json_t *m = json_array_get(members, i);
        char story[STORY_MAX];

        (void)snprintf(story,
                       sizeof story,
                       "%.60s: %.400s",
                       picture_text(m, "name"),
                       picture_bool(m, "is_fresh") ? picture_text(m, "why") : "does not respond");
        if (u->stories[i][0] != 0 && strcmp(story, u->stories[i]) != 0) {
            (void)fprintf(progress(u), "  %s\n", story);
        }
        memcpy(u->stories[i], story, sizeof story);
    }
}

/* With --force, members that do not answer are not waited for. */
static bool
is_everybody_new(const struct upgrade *u, const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (!is_database(m) || (u->ch.context->options.is_forced && !picture_bool(m, "is_fresh"))) {
            continue;
        }
        if (!picture_bool(m, "is_fresh") || picture_int(m, "postgres") != u->to ||
            !(is_holder(picture, m) || picture_bool(m, "is_streaming"))) {
            return false;
        }
    }
    return true;
}

/* True when it has got as far as it will. */
static bool
has_ended(struct upgrade *u, const json_t *picture)
{
    const bool has_primary = picture_leader(picture)[0] != 0;

    if (is_phase(picture, "done")) {
        say_once(
            u,
            "The upgrade can no longer be undone, because the new version may now accept writes.");
        return has_primary && !picture_bool(picture, "upgrade.needs_tending") &&
               is_everybody_new(u, picture);
    }
    if (is_phase(picture, "converted") && !u->ch.context->options.upgrade.is_undo &&
        strcmp(picture_text(picture, "upgrade.goal"), "hold") == 0) {
        if (u->ch.context->options.upgrade.is_hold) {
            return true;
        }
        (void)post(u, &u->holder, json_pack("{s:s}", "step", "switch"));
    }
    return is_phase(picture, "checked") || (is_phase(picture, "undone") && has_primary);
}

static enum exit_status
conclude(struct upgrade *u, const json_t *picture)
{
    struct context *c = u->ch.context;
    char line[sizeof u->ch.text] = "";
    FILE *text = fmemopen(line, sizeof line - 1, "w");

    if (text != NULL) {
        render_upgrade(picture, true, text);
        (void)fclose(text);
    }
    line[strcspn(line, "\n")] = 0;
    if (is_phase(picture, "undone") && !c->options.upgrade.is_undo && !c->options.is_json) {
        (void)fflush(c->out);
        (void)fprintf(c->err, "%s\n", line);
        return EXIT_NO;
    }
    memcpy(u->ch.text, line, sizeof line);
    return change_report(&u->ch,
                         is_phase(picture, "undone") == c->options.upgrade.is_undo ? EXIT_YES
                                                                                   : EXIT_NO,
                         line);
}

static enum exit_status
follow(struct upgrade *u)
{
    struct context *c = u->ch.context;

    u->ch.until_ms += c->options.timeout_ms == 0 ? FOLLOW_MS : 0;
    do { /* once at least: a held upgrade is released from here */
        struct answers answers;

        client_ask_all(&c->agents, "/hawser/status", &answers);
        const json_t *picture = picture_best(&answers);
        const bool is_current = picture_int(picture, "upgrade.number") >= u->number;
        const bool is_over = is_current && has_ended(u, picture);

        if (is_current) {
            say_stories(u, picture);
            say_report(u);
        }
        if (is_over) {
            const enum exit_status status = conclude(u, picture);

            answers_free(&answers);
            return status;
        }
        answers_free(&answers);
        (void)fflush(progress(u));
        client_sleep_ms(LOOK_MS);
    } while (client_now_ms() < u->ch.until_ms);
    (void)snprintf(
        u->ch.text,
        sizeof u->ch.text,
        named_format(
            "the upgrade continues in the background. To see its progress, run: hactl upgrade"));
    return change_report(&u->ch, EXIT_NO, "");
}

/* ---- the verb ---- */

static const char *
read_options(struct upgrade *u, const struct options *o)
{
    const struct upgrade_options *asked = &o->upgrade;
    const char *mode = asked->mode == NULL ? "link" : asked->mode;
    char *end = NULL;

    if (asked->is_check + asked->is_hold + asked->is_undo + asked->is_finish > 1) {
        return "use only one of --check, --hold, --undo and --finish";
    }
    if (strcmp(mode, "link") != 0 && strcmp(mode, "clone") != 0 && strcmp(mode, "copy") != 0) {
        return "--mode: expected link, clone or copy";
    }
    if (o->n_words == 0) {
        return asked->is_check || asked->is_hold || asked->allows_one_copy || asked->mode != NULL
                   ? named_text("specify the new major version, as in hactl upgrade 17")
                   : NULL;
    }
    u->to = strtol(o->words[0], &end, 10);
    if (*end != 0 || u->to < 10 || u->to > 63) {
        return "expected a major version of PostgreSQL, such as 17";
    }
    return asked->is_undo || asked->is_finish ? "--undo and --finish do not accept a version"
                                              : NULL;
}

static enum exit_status
finish(struct upgrade *u)
{
    struct context *c = u->ch.context;

    if (!change_confirm(&u->ch, "Delete the old PostgreSQL version's data on all members?")) {
        return EXIT_NO;
    }
    json_t *body = json_pack("{s:s,s:b}", "step", "finish", "force", c->options.is_forced);

    return change_report(&u->ch,
                         post(u, u->holder.n != 0 ? &u->holder : &c->agents, body),
                         "each member is deleting the old PostgreSQL version's data");
}

static enum exit_status
act(struct upgrade *u, const json_t *picture)
{
    struct context *c = u->ch.context;
    const struct upgrade_options *asked = &c->options.upgrade;
    const bool is_begun =
        picture_int(picture, "upgrade.to") == u->to && !asked->is_check &&
        (picture_bool(picture, "upgrade.has_way_back") || is_phase(picture, "done")) &&
        strcmp(picture_text(picture, "upgrade.goal"), "check") != 0;
    enum exit_status status = EXIT_YES;

    u->number = picture_int(picture, "upgrade.number");
    if (asked->is_finish) {
        return finish(u);
    }
    if (asked->is_undo) {
        status = post(u, &c->agents, json_pack("{s:s}", "step", "undo"));
    } else if (u->to == 0) {
        say_report(u);
        render_upgrade(picture, true, progress(u));
        if (c->options.is_json) {
            const json_t *record = json_object_get(picture, "upgrade");

            render_json(record != NULL ? record : u->said, c->out);
        }
        return EXIT_YES;
    } else if (!is_begun) {
        status = begin(u, picture);
    }
    return status == EXIT_YES ? follow(u) : change_report(&u->ch, status, "");
}

enum exit_status
verb_upgrade(struct context *c)
{
    static struct upgrade u;
    struct answers answers;
    enum exit_status status;

    memset(&u, 0, sizeof u);
    const char *fault = read_options(&u, &c->options);

    if (fault != NULL) {
        named_fprintf(c->err, "hactl: upgrade: %s\n", fault);
        return EXIT_USAGE;
    }
    if ((status = change_init(&u.ch, c)) != EXIT_YES) {
        return status;
    }
    const json_t *picture = change_look(&u.ch, &answers, false);

    if (picture == NULL) {
        return change_report(&u.ch, EXIT_UNREACHABLE, "");
    }
    find_agents(&u, &answers, picture);
    u.said = json_object();
    status = act(&u, picture);
    json_decref(u.said);
    answers_free(&answers);
    return status;
}
