#include "agent/api/activity/api_activity.h"

#include "agent/api/activity/activity_sessions.h"
#include "agent/api/api_json.h"
#include "base/command_name.h"
#include "base/quote.h"
#include "base/text.h"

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

/* A control character cannot be shown, so such a command would be copied with another name. */
static void
add_vacuum(json_t *table)
{
    (void)json_object_set_new(table, "command", json_null());
    if (text_has_control(get_text(table, "database")) ||
        text_has_control(get_text(table, "schema")) || text_has_control(get_text(table, "table"))) {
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

json_t *
api_activity_json(const json_t *measured, const char *name, const char *address)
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
    (void)json_object_set(server, "statements", json_object_get(measured, "statements"));
    (void)json_object_set_new(server, "tables", list_tables(measured));
    (void)json_object_set(server, "unread", json_object_get(measured, "unread"));
    return server;
}
