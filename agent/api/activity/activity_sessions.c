#include "agent/api/activity/activity_sessions.h"

#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "base/memory.h"

#define NONE SIZE_MAX
#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."

int64_t
activity_number(const json_t *row, const char *key)
{
    return json_integer_value(json_object_get(row, key));
}

bool
activity_is(const json_t *row, const char *key, const char *text)
{
    return strcmp(get_text(row, key), text) == 0;
}

bool
activity_is_plain(const char *name)
{
    return name[0] != '\0' && name[0] != '-' && name[strspn(name, PLAIN)] == '\0';
}

static json_t *
pick(const json_t *row, const char *const keys[])
{
    json_t *picked = json_object();

    for (; *keys != NULL; keys++) {
        (void)json_object_set(picked, *keys, json_object_get(row, *keys));
    }
    return picked;
}

static json_t *
describe(const json_t *session)
{
    static const char *const KEYS[] = {"pid",
                                       "role",
                                       "database",
                                       "application",
                                       "state",
                                       "type",
                                       "wait_type",
                                       "wait",
                                       "transaction_s",
                                       "state_s",
                                       "began",
                                       "gid",
                                       "query",
                                       NULL};
    json_t *described = pick(session, KEYS);

    if (activity_is(session, "type", "prepared")) {
        (void)json_object_set_new(described, "pid", json_null());
        put_int(described, "xid", -activity_number(session, "pid"));
    }
    return described;
}

/* The command spares a session that has begun another transaction in the meantime. */
static json_t *
command_to_end(const json_t *session, const char *address)
{
    const char *database = get_text(session, "database");
    const char *gid = get_text(session, "gid");

    if (activity_is(session, "type", "startup")) { /* it replays a lock of the primary */
        return json_null();
    }
    if (!activity_is(session, "type", "prepared")) {
        return json_sprintf(ACTIVITY_END_SESSIONS "pid = %lld AND %s = '%s'\"",
                            address,
                            (long long)activity_number(session, "pid"),
                            json_is_null(json_object_get(session, "transaction_s"))
                                ? "xact_start IS NULL AND backend_start"
                                : "xact_start",
                            get_text(session, "began"));
    }
    /* Transaction managers put Base64 and colons into the name. */
    if (activity_is_plain(database) && gid[strspn(gid, PLAIN "+/=:")] == '\0') {
        return json_sprintf(
            UNNAMED("hactl query -d %s --pinned -c \"ROLLBACK PREPARED '%s'\""), database, gid);
    }
    return json_string(UNNAMED("hactl query --pinned -c \"TABLE pg_catalog.pg_prepared_xacts\""));
}

static json_t *
with_command_to_end(json_t *row, const json_t *session, const char *address)
{
    json_t *command = command_to_end(session, address);

    (void)json_object_set_new(row, "command", json_null());
    add_command(row, "command", json_is_string(command) ? json_string_value(command) : "");
    json_decref(command);
    return row;
}

/* ---- queues ---- */

/* Indexes into the sessions, or NONE. */
struct place {
    int64_t pid;
    bool is_waiting;
    size_t parent;
    size_t first_child;
    size_t next_sibling;
};

/* Of all that block a session, one that does not wait itself is chosen first, and then the oldest
 * transaction. */
static size_t
choose_blocker(const struct place *places, size_t n, const json_t *session)
{
    const char *list = get_text(session, "blockers");
    size_t chosen = NONE;

    for (char *end;; list = end) {
        const int64_t listed = strtoll(list, &end, 10);
        const int64_t pid = listed != 0 ? listed : -activity_number(session, "prepared_blocker");
        size_t i = 0;

        if (end == list) {
            break;
        }
        while (i < n && places[i].pid != pid) {
            i++;
        }
        if (i < n && (chosen == NONE || (places[i].is_waiting == places[chosen].is_waiting
                                             ? i < chosen
                                             : places[chosen].is_waiting))) {
            chosen = i;
        }
    }
    return chosen;
}

static struct place *
build_trees(const json_t *sessions)
{
    const size_t n = json_array_size(sessions);
    struct place *places = MUST(calloc(n + 1, sizeof *places));

    for (size_t i = 0; i < n; i++) {
        const json_t *session = json_array_get(sessions, i);

        places[i] = (struct place){.pid = activity_number(session, "pid"),
                                   .is_waiting = get_text(session, "blockers")[0] != '\0',
                                   .first_child = NONE,
                                   .next_sibling = NONE};
    }
    for (size_t i = n; i-- > 0;) {
        const size_t parent = choose_blocker(places, n, json_array_get(sessions, i));

        places[i].parent = parent;
        if (parent != NONE) {
            places[i].next_sibling = places[parent].first_child;
            places[parent].first_child = i;
        }
    }
    return places;
}

static json_t *
list_tree(const json_t *sessions, const struct place *places, size_t head)
{
    json_t *list = json_array();
    int64_t depth = 0;
    size_t at = head;

    for (;;) {
        json_t *described = describe(json_array_get(sessions, at));

        put_int(described, "depth", depth);
        (void)json_array_append_new(list, described);
        if (places[at].first_child != NONE) {
            at = places[at].first_child;
            depth++;
            continue;
        }
        for (; at != head && places[at].next_sibling == NONE; depth--) {
            at = places[at].parent;
        }
        if (at == head) {
            return list;
        }
        at = places[at].next_sibling;
    }
}

/* A deadlock has no head. PostgreSQL ends it after deadlock_timeout. */
json_t *
activity_queues(const json_t *measured, const char *address)
{
    const json_t *sessions = json_object_get(measured, "sessions");
    struct place *places = build_trees(sessions);
    json_t *queues = json_array();

    for (size_t i = 0; i < json_array_size(sessions); i++) {
        if (!places[i].is_waiting && places[i].first_child != NONE) {
            json_t *queue = json_pack("{s:o}", "sessions", list_tree(sessions, places, i));

            (void)json_array_append_new(
                queues, with_command_to_end(queue, json_array_get(sessions, i), address));
        }
    }
    free(places);
    return queues;
}

json_t *
activity_running(const json_t *measured, const char *address)
{
    const json_t *sessions = json_object_get(measured, "sessions");
    json_t *running = json_array();

    for (size_t i = 0; i < json_array_size(sessions); i++) {
        const json_t *session = json_array_get(sessions, i);

        if (activity_number(session, "transaction_s") > 0 &&
            !activity_is(session, "wait_type", "Lock") &&
            !activity_is(session, "type", "parallel worker") &&
            !activity_is(session, "type", "walsender") &&
            get_text(session, "database")[0] != '\0') {
            (void)json_array_append_new(running,
                                        with_command_to_end(describe(session), session, address));
        }
    }
    return running;
}

/* ---- connections ---- */

/* `groups` has a holder for each role, database, application and state. */
static void
count_session(json_t *groups, const json_t *session)
{
    static const char *const KEYS[] = {"role", "database", "application", "state", NULL};
    json_t *holder = pick(session, KEYS);

    if (activity_is(session, "wait_type", "Lock")) {
        put_text(holder, "state", "waiting for a lock");
    }
    char *key = MUST(json_dumps(holder, JSON_COMPACT));

    if (json_object_get(groups, key) == NULL) {
        (void)json_object_set(groups, key, holder);
    }
    json_t *group = json_object_get(groups, key);

    put_int(group, "count", activity_number(group, "count") + 1);
    if (activity_number(session, "state_s") >= activity_number(group, "longest_s")) {
        put_int(group, "longest_s", activity_number(session, "state_s"));
    }
    free(key);
    json_decref(holder);
}

static json_t *
list_holders(const json_t *sessions)
{
    json_t *groups = json_object();
    json_t *holders = json_array();

    for (size_t i = 0; i < json_array_size(sessions); i++) {
        if (activity_is(json_array_get(sessions, i), "type", "client backend")) {
            count_session(groups, json_array_get(sessions, i));
        }
    }
    for (void *at = json_object_iter(groups); at != NULL; at = json_object_iter_next(groups, at)) {
        json_t *group = json_object_iter_value(at);
        size_t i = json_array_size(holders);

        while (i > 0 && activity_number(json_array_get(holders, i - 1), "count") <
                            activity_number(group, "count")) {
            i--;
        }
        (void)json_array_insert(holders, i, group);
    }
    json_decref(groups);
    return holders;
}

json_t *
activity_connections(const json_t *measured)
{
    const json_t *limits = json_object_get(measured, "limits");
    json_t *all = list_holders(json_object_get(measured, "sessions"));
    json_t *connections = json_array();

    for (size_t i = 0; i < json_array_size(limits); i++) {
        json_t *entry = json_copy(json_array_get(limits, i));
        const char *kind = get_text(entry, "kind");
        const char *name = get_text(entry, "name");
        json_t *holders = json_array();
        int64_t used = 0;
        int64_t n_unused = 0;

        for (size_t k = 0; k < json_array_size(all); k++) {
            json_t *holder = json_array_get(all, k);

            if (name[0] == '\0' || activity_is(holder, kind, name)) {
                used += activity_number(holder, "count");
                n_unused += activity_is(holder, "state", "unused in a gateway")
                                ? activity_number(holder, "count")
                                : 0;
                (void)json_array_append(holders, holder);
            }
        }
        put_int(entry, "used", used);
        put_bool(entry,
                 "is_reached",
                 json_is_integer(json_object_get(entry, "limit")) &&
                     used - n_unused >= activity_number(entry, "limit"));
        (void)json_object_set_new(entry, "holders", holders);
        (void)json_array_append_new(connections, entry);
    }
    json_decref(all);
    return connections;
}
