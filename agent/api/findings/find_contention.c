/*
 * The findings of applications that cannot connect, or that wait behind a lock. They are public,
 * so they never quote a statement.
 */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/activity/activity_sessions.h"
#include "agent/api/api_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
#include "base/command_name.h"
#include "base/text.h"

#define TEXT_MAX 1200
#define HOLDERS_SHOWN 3

struct name {
    char text[64];
};

static void HA_PRINTF(2, 3) say(char text[TEXT_MAX], const char *fmt, ...)
{
    const size_t len = strlen(text);
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text + len, TEXT_MAX - len, named_format(fmt), args);
    va_end(args);
}

/* Clients choose these names. Without punctuation, they cannot become markup, a link or a command
 * in a notification. */
static struct name
name_of(const json_t *row, const char *key)
{
    struct name name = {0};

    (void)text_copy(name.text, sizeof name.text, get_text(row, key));
    for (char *at = name.text; *at != '\0'; at++) {
        *at = isalnum((unsigned char)*at) || strchr(" _-.", *at) != NULL ? *at : '?';
    }
    return name;
}

static void
say_age(char text[TEXT_MAX], int64_t seconds)
{
    say(text,
        seconds < 120    ? "%lld s"
        : seconds < 7200 ? "%lld min"
                         : "%lld h",
        (long long)(seconds < 120 ? seconds : seconds / (seconds < 7200 ? 60 : 3600)));
}

static void
say_client(char text[TEXT_MAX], const json_t *row)
{
    say(text, "role \"%s\", ", name_of(row, "role").text);
    if (get_text(row, "application")[0] == '\0') {
        say(text, "no application name");
    } else {
        say(text, "application \"%s\"", name_of(row, "application").text);
    }
}

/* `program` is hactl, or the name that the reader runs. */
static void
say_activity_command(char text[TEXT_MAX], const char *program, const char *name)
{
    say(text, activity_is_plain(name) ? "%s activity %s" : "%s activity%.0s", program, name);
}

static void
for_each_lasting(const struct finder *f,
                 const char *kind,
                 void (*add)(const struct finder *f, const json_t *entry))
{
    const struct api_board *board = f->picture->view->board;
    json_t *state = board == NULL ? NULL : board->contention;

    for (void *at = json_object_iter(state); at != NULL; at = json_object_iter_next(state, at)) {
        const json_t *entry = json_object_iter_value(at);

        if (activity_is(entry, "kind", kind) &&
            json_is_true(json_object_get(entry, "is_lasting"))) {
            add(f, entry);
        }
    }
}

/* ---- connection limits ---- */

/* Returns how many of the connections are idle. */
static int64_t
say_holders(char text[TEXT_MAX], const json_t *holders)
{
    int64_t n_idle = 0;

    for (size_t i = 0; i < json_array_size(holders); i++) {
        const json_t *holder = json_array_get(holders, i);

        if (text_begins(get_text(holder, "state"), "idle")) {
            n_idle += activity_number(holder, "count");
        }
        if (i < HOLDERS_SHOWN) {
            say(text,
                "%s %lld %s for up to ",
                i == 0 ? ":" : ",",
                (long long)activity_number(holder, "count"),
                get_text(holder, "state"));
            say_age(text, activity_number(holder, "longest_s"));
            say(text, " (");
            say_client(text, holder);
            say(text, ")");
        }
    }
    return n_idle;
}

static void
add_limit(const struct finder *f, const json_t *limit)
{
    const char *address = f->picture->core->config.address;
    const bool is_role = activity_is(limit, "kind", "role");
    const char *name = get_text(limit, "name");
    const long long allowed = activity_number(limit, "limit");
    const long long oid = activity_number(limit, "oid");
    char what[TEXT_MAX] = "";
    char to_do[TEXT_MAX] = "";
    char command[TEXT_MAX] = "";
    char item[32];

    say(what,
        "%s refuses new connections, because the %s \"%s\" has reached its limit of %lld",
        f->picture->core->config.name,
        get_text(limit, "kind"),
        name_of(limit, "name").text,
        allowed);
    const int64_t n_idle = say_holders(what, json_object_get(limit, "holders"));

    const bool are_most_idle = 2 * n_idle >= activity_number(limit, "used");

    say(to_do,
        "%s",
        are_most_idle
            ? "Most connections are idle, so the application probably leaks them, or its "
              "pools are too large. Fix that, and restart the application. "
            : "Most connections are busy, so slow statements or a lock may be the cause. ");
    if (activity_is_plain(name)) {
        say(to_do,
            "Only if the application really needs more connections, raise the limit: `hactl query "
            "--pinned -c 'ALTER %s \"%s\" CONNECTION LIMIT %lld'`. ",
            is_role ? "ROLE" : "DATABASE",
            name,
            allowed + (allowed + 3) / 4);
    }
    if (are_most_idle) {
        say(to_do,
            "To let the application connect now, close the idle connections, which rolls back "
            "their open transactions:");
        (void)snprintf(command,
                       sizeof command,
                       ACTIVITY_END_SESSIONS
                       "%s = %lld AND state LIKE 'idle%%' AND state_change < now() - "
                       "interval '5 s'\"",
                       address,
                       is_role ? "usesysid" : "datid",
                       oid);
    } else {
        say(to_do, "To see what the connections are doing, run:");
        say_activity_command(command, "hactl", name);
    }
    json_t *finding = finding_add(f, address, "%s", what);

    finding_advise(finding, to_do, command);
    (void)snprintf(item, sizeof item, "%lld", oid);
    finding_set_item(finding, item);
    finding_set_label(finding);
}

void
find_roles_at_limit(const struct finder *f)
{
    for_each_lasting(f, "role", add_limit);
}

void
find_databases_at_limit(const struct finder *f)
{
    for_each_lasting(f, "database", add_limit);
}

/* ---- lock queues ---- */

static void
say_head(char what[TEXT_MAX], char to_do[TEXT_MAX], const json_t *head)
{
    if (activity_is(head, "type", "startup")) {
        say(what, "a transaction on the primary, such as a migration");
        say(to_do, "Let that transaction finish, or end it. To find it, run:");
        return;
    }
    if (activity_is(head, "type", "prepared")) {
        say(what,
            "the prepared transaction \"%s\" (role \"%s\"), which was prepared ",
            name_of(head, "gid").text,
            name_of(head, "role").text);
        say_age(what, activity_number(head, "transaction_s"));
        say(what, " ago");
        say(to_do,
            "A program began a two-phase commit (XA), which commits in several systems together, "
            "and has not finished it. Restart the programs that use this role, so that they can "
            "finish it. If it remains, check whether a second database or a message queue has "
            "committed its part. If so, use COMMIT PREPARED in the following command. If not, or "
            "if you use no such system, roll it back, which permanently discards its changes:");
        return;
    }
    say(what, "process %lld (", (long long)activity_number(head, "pid"));
    if (activity_is(head, "type", "client backend")) {
        say_client(what, head);
    } else {
        say(what, "%s", name_of(head, "type").text);
    }
    say(what, "), which has been %s for ", get_text(head, "state"));
    say_age(what, activity_number(head, "state_s"));
    if (activity_number(head, "transaction_s") > activity_number(head, "state_s") + 1) {
        say(what, " and began its transaction ");
        say_age(what, activity_number(head, "transaction_s"));
        say(what, " ago");
    }
    say(to_do, "To see the statements, run `");
    say_activity_command(to_do, command_name(), get_text(head, "database"));
    say(to_do,
        "`. %s end the process, which rolls back its transaction:",
        activity_is(head, "state", "active")
            ? "If you cannot wait until its statement finishes,"
            : "Commit or roll back in the program that holds the lock. If you cannot,");
}

static void
add_queue(const struct finder *f, const json_t *queue)
{
    const json_t *sessions = json_object_get(queue, "sessions");
    const json_t *head = json_array_get(sessions, 0);
    const size_t n = json_array_size(sessions) - 1;
    const char *command = get_text(queue, "command");
    char what[TEXT_MAX] = "";
    char to_do[TEXT_MAX] = "";
    char item[32];

    say(what,
        "%zu %s for a lock in the database \"%s\" on %s, behind ",
        n,
        n == 1 ? "session waits" : "sessions wait",
        name_of(json_array_get(sessions, 1), "database").text,
        f->picture->core->config.name);
    say_head(what, to_do, head);
    json_t *finding = finding_add(f, f->picture->core->config.address, "%s", what);

    finding_advise(finding, to_do, command[0] != '\0' ? command : "hactl activity");
    (void)snprintf(item,
                   sizeof item,
                   "%lld",
                   (long long)(activity_number(head, "pid") - activity_number(head, "xid")));
    finding_set_item(finding, item);
    finding_set_label(finding);
}

void
find_lock_queues(const struct finder *f)
{
    for_each_lasting(f, "queue", add_queue);
}
