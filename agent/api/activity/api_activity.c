#include "agent/api/activity/api_activity.h"

#include <string.h>

#include "agent/api/activity/activity_filter.h"
#include "agent/api/activity/activity_sessions.h"
#include "agent/api/api_json.h"
#include "base/command_name.h"
#include "base/quote.h"
#include "base/require.h"
#include "base/text.h"

/* Bytes of JSON. Several servers together must stay below HTTP_ANSWER_MAX, for hactl ui. */
#define LIST_MAX (256 * 1024)
#define INNER_LIST_MAX (48 * 1024)

#define UNKNOWN_CHARACTER "\xef\xbf\xbd" /* U+FFFD, in place of an invalid byte */

static void
add_statement(json_t *table, const char *verb, const char *rest)
{
    char statement[QUOTED_MAX];
    char command[2 * QUOTED_MAX + 64];

    (void)snprintf(statement,
                   sizeof statement,
                   "%s %.200s.%.200s%s",
                   verb,
                   quote_identifier(get_text(table, "schema")).text,
                   quote_identifier(get_text(table, "table")).text,
                   rest);
    (void)snprintf(command,
                   sizeof command,
                   UNNAMED("hactl query -d %s --pinned -c %s"),
                   quote_shell(get_text(table, "database")).text,
                   quote_shell(statement).text);
    add_command(table, "command", command);
}

static bool
is_shown_exactly(const json_t *table, const char *key)
{
    const char *name = get_text(table, key);

    return !text_has_control(name) && strstr(name, UNKNOWN_CHARACTER) == NULL;
}

/* A control character or an invalid byte cannot be shown, so such a command would be copied with
 * another name. */
static void
add_vacuum(json_t *table)
{
    (void)json_object_set_new(table, "command", json_null());
    if (!is_shown_exactly(table, "database") || !is_shown_exactly(table, "schema") ||
        !is_shown_exactly(table, "table")) {
        return;
    }
    add_statement(table, "VACUUM (ANALYZE)", "");
    if (json_is_true(json_object_get(table, "is_autovacuum_off"))) {
        add_statement(table, "ALTER TABLE", " RESET (autovacuum_enabled)");
    }
}

static json_t *
list_tables(const json_t *measured)
{
    json_t *tables = json_deep_copy(json_object_get(measured, "tables"));

    for (size_t i = 0; i < json_array_size(tables); i++) {
        add_vacuum(json_array_get(tables, i));
    }
    return tables;
}

/* Keeps the beginning of a list, which has its most important rows, and counts the others. */
static void
shorten_list(json_t *parent, const char *key, size_t most_bytes)
{
    json_t *list = json_object_get(parent, key);
    const size_t n = json_array_size(list);
    size_t n_kept = 0;

    for (size_t bytes = 0; n_kept < n; n_kept++) {
        bytes += json_dumpb(json_array_get(list, n_kept), NULL, 0, JSON_COMPACT) + 1;
        if (bytes > most_bytes) {
            break;
        }
    }
    for (size_t i = n; i > n_kept; i--) {
        (void)json_array_remove(list, i - 1);
    }
    if (n_kept < n) {
        if (json_object_get(parent, "omitted") == NULL) {
            (void)json_object_set_new(parent, "omitted", json_object());
        }
        put_u64(json_object_get(parent, "omitted"), key, n - n_kept);
    }
}

static void
shorten_lists(json_t *server)
{
    static const struct {
        const char *key;
        const char *inner_key; /* of a list in each row */
    } LISTS[] = {{"connections", "holders"},
                 {"queues", "sessions"},
                 {"running", NULL},
                 {"statements", NULL},
                 {"tables", NULL},
                 {"unread", NULL}};

    for (size_t i = 0; i < HA_COUNT_OF(LISTS); i++) {
        const json_t *list = json_object_get(server, LISTS[i].key);

        for (size_t k = 0; LISTS[i].inner_key != NULL && k < json_array_size(list); k++) {
            shorten_list(json_array_get(list, k), LISTS[i].inner_key, INNER_LIST_MAX);
        }
        shorten_list(server, LISTS[i].key, LIST_MAX);
    }
}

static void
put_statistics(json_t *server, const json_t *measured)
{
    const json_t *statistics = json_array_get(json_object_get(measured, "statistics"), 0);
    const bool was_reset = statistics != NULL && activity_number(statistics, "reset_ago_s") >= 0;

    put_bool(server,
             "are_texts_too_large",
             json_is_true(json_object_get(statistics, "are_texts_too_large")));
    (void)json_object_set(server,
                          "statistics_reset_ago_s",
                          was_reset ? json_object_get(statistics, "reset_ago_s") : json_null());
    (void)json_object_set_new(
        server, "statements", json_copy(json_object_get(measured, "statements")));
}

json_t *
api_activity_json(const json_t *measured,
                  const char *name,
                  const char *address,
                  const char *application)
{
    json_t *settings = json_array_get(json_object_get(measured, "settings"), 0);
    json_t *server = json_object();

    put_text(server, "name", name);
    put_text(server, "address", address);
    put_text_or_null(server, "error", get_text(measured, "error"));
    if (settings == NULL) {
        return server;
    }
    (void)json_object_update(server, settings);
    const bool is_complete = json_is_true(json_object_get(settings, "has_statistics")) &&
                             json_is_true(json_object_get(settings, "has_slow_log"));

    (void)json_object_set_new(server, "enable_command", json_null());
    if (!is_complete) {
        add_command(server, "enable_command", "hactl settings set hawser.query_statistics=on");
        add_command(server, "enable_command", "hactl restart --pending");
    }
    (void)json_object_set_new(server, "connections", activity_connections(measured));
    (void)json_object_set_new(server, "queues", activity_queues(measured, address));
    (void)json_object_set_new(server, "running", activity_running(measured, address));
    put_statistics(server, measured);
    (void)json_object_set_new(server, "tables", list_tables(measured));
    (void)json_object_set_new(server, "unread", json_copy(json_object_get(measured, "unread")));
    if (application[0] != '\0') {
        (void)activity_filter_keep(server, application);
    }
    shorten_lists(server);
    return server;
}
