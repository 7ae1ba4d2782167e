#include "tools/hactl/status/list.h"

#include <string.h>
#include <time.h>

#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/rows.h"
#include "tools/hactl/verbs.h"

#define MEGABYTE ((json_int_t)1024 * 1024)

/* One of Patroni's pages, from the agent with the best picture. Both are to be released. */
static enum exit_status
fetch(struct context *c, const char *path, json_t **picture, json_t **page)
{
    struct agents one = {.n = 1, .client = c->agents.client};
    enum exit_status status = EXIT_YES;
    struct answers answers;

    client_ask_all(&c->agents, "/hawser/status", &answers);
    const json_t *best = picture_best(&answers);

    *picture = NULL;
    *page = NULL;
    for (size_t i = 0; best != NULL && i < answers.n && *picture == NULL; i++) {
        if (answers.at[i].json == best) {
            *picture = json_incref(answers.at[i].json);
            (void)snprintf(one.urls[0], sizeof one.urls[0], "%s", answers.at[i].url);
        }
    }
    if (*picture != NULL) {
        answers_free(&answers);
        client_ask_all(&one, path, &answers);
        *page = answers.at[0].status == 200 ? json_incref(answers.at[0].json) : NULL;
    }
    if (*page == NULL) {
        status = hactl_unreachable(c, &answers);
    }
    answers_free(&answers);
    return status;
}

/* ---- list ---- */

static json_t *
value_or_empty(const json_t *member, const char *key)
{
    json_t *value = json_object_get(member, key);

    return value != NULL ? json_incref(value) : json_string("");
}

static json_t *
host_cell(const json_t *member, const char *key)
{
    const long long port = picture_int(member, "port");

    return port == 5432 ? value_or_empty(member, key)
                        : json_sprintf("%s:%lld", picture_text(member, key), port);
}

/* "sync_standby" becomes "Sync Standby". */
static json_t *
role_cell(const json_t *member, const char *key)
{
    char text[32];

    (void)snprintf(text, sizeof text, "%s", picture_text(member, key));
    for (char *at = text; *at != 0; at++) {
        if (*at == '_') {
            *at = ' ';
        } else if ((at == text || at[-1] == ' ') && *at >= 'a' && *at <= 'z') {
            *at = (char)(*at - 'a' + 'A');
        }
    }
    return json_string(text);
}

/* As in patronictl, only of a server that runs. */
static json_t *
timeline_cell(const json_t *member, const char *key)
{
    const char *state = picture_text(member, "state");
    const bool is_up = strcmp(state, "running") == 0 || strcmp(state, "streaming") == 0;

    return is_up ? value_or_empty(member, key) : json_string("");
}

static json_t *
lag_cell(const json_t *member, const char *key)
{
    const json_int_t bytes = picture_int(member, key);

    return json_is_integer(json_object_get(member, key))
               ? json_integer(bytes / MEGABYTE + (bytes % MEGABYTE >= MEGABYTE / 2))
               : value_or_empty(member, key);
}

static json_t *
pending_cell(const json_t *member, const char *key)
{
    return json_string(picture_bool(member, key) ? "*" : "");
}

static json_t *
schedule_cell(const json_t *member, const char *key)
{
    const json_t *restart = json_object_get(member, key);
    const char *version = picture_text(restart, "postgres_version");

    return json_sprintf("%s%s%s",
                        picture_text(restart, "schedule"),
                        version[0] == 0 ? "" : " if version < ",
                        version);
}

static const struct column {
    const char *head;
    const char *key; /* of a member in /cluster */
    json_t *(*cell)(const json_t *member, const char *key);
    bool is_extra; /* shown with --extended, or if a member has the key */
} COLUMNS[] = {
    {"Member", "name", value_or_empty, false},
    {"Host", "host", host_cell, false},
    {"Role", "role", role_cell, false},
    {"State", "state", value_or_empty, false},
    {"TL", "timeline", timeline_cell, false},
    {"Receive LSN", "receive_lsn", value_or_empty, false},
    {"Receive Lag", "receive_lag", lag_cell, false},
    {"Replay LSN", "replay_lsn", value_or_empty, false},
    {"Replay Lag", "replay_lag", lag_cell, false},
    {"Pending restart", "pending_restart", pending_cell, true},
    {"Pending restart reason", "pending_restart_settings", value_or_empty, true},
    {"Scheduled restart", "scheduled_restart", schedule_cell, true},
    {"Tags", "tags", value_or_empty, true},
};

static void
add_column(const struct column *column, const json_t *members, json_t *heads, json_t *rows)
{
    (void)json_array_append_new(heads, json_string(column->head));
    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *cell = column->cell(json_array_get(members, i), column->key);

        (void)json_array_append_new(json_array_get(rows, i),
                                    cell != NULL ? cell : json_string("?"));
    }
}

static void
print_members(const struct context *c, const json_t *picture, const json_t *page)
{
    const json_t *members = json_object_get(page, "members");
    const char *sysid = picture_text(picture, "sysid");
    json_t *heads = json_pack("[s]", "Cluster");
    json_t *rows = json_array();
    json_t *title = json_sprintf(
        "Cluster: %s (%s)", picture_word(page, "scope"), sysid[0] == 0 ? "uninitialized" : sysid);

    REQUIRE(title != NULL, "there is memory");
    for (size_t i = 0; i < json_array_size(members); i++) {
        (void)json_array_append_new(rows, json_pack("[s]", picture_word(page, "scope")));
    }
    for (const struct column *k = COLUMNS; k < COLUMNS + HA_COUNT_OF(COLUMNS); k++) {
        bool is_shown = !k->is_extra || c->options.is_extended;

        for (size_t i = 0; i < json_array_size(members); i++) {
            is_shown = is_shown || json_object_get(json_array_get(members, i), k->key) != NULL;
        }
        if (is_shown) {
            add_column(k, members, heads, rows);
        }
    }
    rows_print(c, rows_format(&c->options, FORMAT_PRETTY), json_string_value(title), heads, rows);
    json_decref(title);
    json_decref(rows);
    json_decref(heads);
}

static void
print_footer(const json_t *picture, const json_t *page, FILE *to)
{
    const json_t *switchover = json_object_get(page, "scheduled_switchover");
    const json_t *scheduled = json_object_get(picture, "scheduled");
    static const char *const ENDS[] = {"from", "to"};

    if (picture_bool(page, "pause")) {
        (void)fputs(" Maintenance mode: on\n", to);
    }
    if (switchover != NULL) {
        (void)fprintf(to, " Switchover scheduled at: %s\n", picture_word(switchover, "at"));
    }
    for (size_t i = 0; i < HA_COUNT_OF(ENDS); i++) {
        if (picture_text(switchover, ENDS[i])[0] != 0) {
            (void)fprintf(to, "%24s: %s\n", ENDS[i], picture_text(switchover, ENDS[i]));
        }
    }
    for (size_t i = 0; i < json_array_size(scheduled); i++) {
        if (strcmp(picture_text(json_array_get(scheduled, i), "phase"), "missed") == 0) {
            (void)fprintf(to, " Missed: %s\n", picture_word(json_array_get(scheduled, i), "text"));
        }
    }
    if (picture_head(picture)[0] == 0) {
        named_fputs(" No primary: to see the cause and the fix, run hactl status\n", to);
    } else if (json_is_false(json_object_get(json_object_get(picture, "readiness"), "is_ready"))) {
        (void)fprintf(
            to, " Not ready for a failover: %s\n", picture_word(picture, "readiness.text"));
    }
}

enum exit_status
verb_list(struct context *c)
{
    const time_t now = time(NULL);
    json_t *picture;
    json_t *page;
    char when[32];
    struct tm local;

    if (c->options.has_timestamp && localtime_r(&now, &local) != NULL &&
        strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", &local) > 0) {
        (void)fprintf(c->out, "%s\n", when);
    }
    const enum exit_status status = fetch(c, "/cluster", &picture, &page);

    if (status == EXIT_YES) {
        print_members(c, picture, page);
    }
    if (status == EXIT_YES && rows_format(&c->options, FORMAT_PRETTY) == FORMAT_PRETTY) {
        print_footer(picture, page, c->out);
    }
    json_decref(page);
    json_decref(picture);
    return status;
}

enum exit_status
list_history(struct context *c)
{
    json_t *heads = json_pack("[sssss]", "TL", "LSN", "Reason", "Timestamp", "New Leader");
    json_t *picture;
    json_t *page;
    const enum exit_status status = fetch(c, "/history", &picture, &page);

    if (status == EXIT_YES) {
        rows_print(c, (enum row_format)c->options.format, NULL, heads, page);
    }
    json_decref(page);
    json_decref(picture);
    json_decref(heads);
    return status;
}
