#include "tools/hactl/status/render.h"

#include <ctype.h>
#include <string.h>

#include "agent/core/io/rules.h"
#include "base/manual.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/output/progress.h"
#include "tools/hactl/output/table.h"

#define TOPOLOGY_LINES_MAX 80
#define TITLE_MAX 160
#define GREEN "\x1b[32;1m"
#define RED "\x1b[31m"
#define YELLOW "\x1b[33m"

static const json_t *
list_of(const json_t *json, const char *key)
{
    return json_object_get(json, key);
}

const char *
render_word(const char *word)
{
    static const char *const WORDS[][2] = {
        {"replica", "standby"},
        {"creating replica", "base backup"},
        {"frozen", "disconnected"},
        {"handover", "switchover"},
        {"the first reign: the declared primary", "the first primary"},
    };

    for (size_t i = 0; i < HA_COUNT_OF(WORDS); i++) {
        if (strcmp(word, WORDS[i][0]) == 0) {
            return WORDS[i][1];
        }
    }
    return word;
}

/* The holder is who was appointed last, and takes no writes now. */
static bool
is_holder(const json_t *m)
{
    return strcmp(picture_text(m, "role"), "holder") == 0;
}

static const char *
role_of(const json_t *picture, const json_t *m)
{
    if (is_holder(m)) {
        return picture_bool(picture, "reign.is_opened") ? "last primary" : "next primary";
    }
    return render_word(picture_word(m, "role"));
}

static const char *
state_of(const json_t *m)
{
    const char *state = picture_word(m, "state");

    if (picture_bool(m, "is_rewinding") && picture_bool(m, "is_fresh")) {
        return "rewind";
    }
    return is_holder(m) && strcmp(state, "running") == 0 ? "accepts no writes" : render_word(state);
}

/* "1.5 MB"; small figures exactly. */
static void
human_bytes(int64_t bytes, char out[24])
{
    static const char *const units[] = {"kB", "MB", "GB", "TB"};
    double value = (double)bytes;
    size_t unit = 0;

    if (bytes < 10240) {
        (void)snprintf(out, 24, "%lld", (long long)bytes);
        return;
    }
    for (value /= 1024; value >= 1024 && unit + 1 < HA_COUNT_OF(units); unit++) {
        value /= 1024;
    }
    (void)snprintf(out, 24, "%.1f %s", value, units[unit]);
}

static void
title_of(const json_t *picture, char *out, size_t size)
{
    const char *sysid = picture_text(picture, "sysid");

    if (picture_text(picture, "cluster_id")[0] == 0) {
        (void)snprintf(out, size, "No cluster yet");
        return;
    }
    (void)snprintf(out,
                   size,
                   "Cluster: %s (%s)",
                   picture_word(picture, "scope"),
                   sysid[0] == 0 ? "no data yet" : sysid);
}

/* The state, and how far a copy is. */
static void
state_text(const json_t *m, char *out, size_t size)
{
    const int64_t total = picture_int(m, "clone_total_bytes");

    if (total > 0) {
        (void)snprintf(out,
                       size,
                       "%s %d%%",
                       state_of(m),
                       progress_percent(picture_int(m, "clone_done_bytes"), total));
    } else {
        (void)snprintf(out, size, "%s", state_of(m));
    }
}

static bool
is_head(const json_t *m)
{
    return strcmp(picture_text(m, "role"), "primary") == 0 ||
           strcmp(picture_text(m, "role"), "standby leader") == 0;
}

static const char *
color_of(const json_t *m)
{
    const char *state = picture_text(m, "state");

    if (is_head(m)) {
        return GREEN;
    }
    if (picture_is_unwatched(m)) {
        return NULL;
    }
    if (!picture_bool(m, "is_fresh") || strcmp(state, "crashed") == 0 ||
        strcmp(state, "damaged") == 0) {
        return RED;
    }
    return strcmp(state, "streaming") == 0 || strcmp(state, "voting") == 0 ||
                   strcmp(state, "delayed") == 0
               ? NULL
               : YELLOW;
}

/* Each member reports at its own moment, so a standby's newer report can be ahead of the
 * primary's. That is shown as what it means: it has caught up. */
static const char *
lsn_of(const json_t *picture, const json_t *m)
{
    const json_t *head = picture_member(picture, picture_head(picture));
    const char *own = picture_text(m, "lsn");
    const char *most = picture_text(head, "lsn");
    const bool follows = picture_bool(m, "is_streaming") && most[0] != 0 &&
                         picture_int(m, "timeline") == picture_int(head, "timeline");

    return follows && picture_lsn_bytes(own) > picture_lsn_bytes(most) ? most : own;
}

static void
status_row(struct table *t, const json_t *picture, const json_t *m, bool is_verbose)
{
    const char *role = role_of(picture, m);
    char state[64];
    char lag[24] = "";

    state_text(m, state, sizeof state);
    if (json_is_integer(json_object_get(m, "lag"))) {
        const int64_t to_receive = picture_int(m, "lag");
        const int64_t to_replay = picture_int(m, "replay_lag");

        human_bytes(to_replay > to_receive ? to_replay : to_receive, lag);
    }
    table_cell(t, 0, "%s", picture_word(m, "name"));
    table_cell(t, 1, "%s", picture_word(m, "address"));
    if (role[0] != 0) {
        table_cell(t, 2, "%c%s", toupper((unsigned char)role[0]), role + 1);
    }
    table_cell(t, 3, "%s", state);
    if (picture_int(m, "timeline") > 0) {
        table_cell(t, 4, "%lld", (long long)picture_int(m, "timeline"));
    }
    table_cell(t, 5, "%s", lsn_of(picture, m));
    /* A silent member's server may have gone on since its last report. */
    table_cell(t, 6, "%s", lag[0] == 0 || picture_bool(m, "is_fresh") ? lag : "?");
    if (is_verbose && picture_int(m, "lease_left_ms") > 0) {
        table_cell(t, 7, "%lld ms", (long long)picture_int(m, "lease_left_ms"));
    }
    if (is_verbose && picture_bool(m, "is_fresh")) {
        table_cell(t, 8, "%s", picture_text(m, "raft_role"));
    }
}

void
render_table(const json_t *picture, bool has_color, bool is_verbose, FILE *to)
{
    struct table t;
    const json_t *members = list_of(picture, "members");
    char title[TITLE_MAX];

    title_of(picture, title, sizeof title);
    table_init(&t, title);
    table_columns(&t, "Member|Host|Role|State|>Timeline|>LSN|>Lag");
    if (is_verbose) {
        table_columns(&t, ">Lease|Raft");
    }
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        table_row(&t, has_color ? color_of(m) : NULL);
        status_row(&t, picture, m, is_verbose);
    }
    table_print(&t, to);
}

static void
print_primary(const json_t *p, FILE *to)
{
    const char *failover = picture_word(p, "declaration.failover");

    if (picture_head(p)[0] != 0) {
        (void)fprintf(to,
                      "%s: %s since %s (%s)\n",
                      picture_leader(p)[0] != 0 ? "Primary" : "Standby leader",
                      picture_head(p),
                      picture_word(p, "reign.since"),
                      render_word(picture_word(p, "reign.why")));
    }
    if (picture_text(p, "reign.handover")[0] != 0) {
        (void)fprintf(to, "Switchover to %s is under way\n", picture_text(p, "reign.handover"));
    }
    if (picture_text(p, "cluster_id")[0] != 0) {
        (void)fprintf(to,
                      "Failover: %s (HA_FAILOVER=%s)\n",
                      strcmp(failover, "auto") == 0       ? "automatic"
                      : strcmp(failover, "declared") == 0 ? "manual"
                                                          : "?",
                      failover);
    }
}

static void
print_declaration(const json_t *p, FILE *to)
{
    const char *primary = picture_word(p, "declaration.primary");

    if (primary[0] == 0) {
        return;
    }
    (void)fprintf(to,
                  "Declaration %s: primary %s, failover %s, lease %s ms",
                  picture_number(p, "declaration.generation"),
                  primary,
                  picture_word(p, "declaration.failover"),
                  picture_number(p, "declaration.lease_ms"));
    if (picture_text(p, "declaration.declared_by")[0] != 0) {
        (void)fprintf(to, "; declared by %s", picture_text(p, "declaration.declared_by"));
    }
    (void)fputc('\n', to);
}

static void
print_reign(const json_t *p, FILE *to)
{
    if (picture_int(p, "reign.reign") == 0) {
        (void)fputs("Last chosen primary: none yet\n", to);
        return;
    }
    (void)fprintf(to,
                  "Last chosen primary: %s since %s (%s)%s\n",
                  picture_word(p, "reign.holder"),
                  picture_word(p, "reign.since"),
                  picture_word(p, "reign.why"),
                  picture_bool(p, "reign.is_vacant") ? ", ended"
                  : picture_text(p, "leader")[0] == 0 && picture_head(p)[0] == 0
                      ? ", without a live lease"
                  : !picture_bool(p, "reign.is_opened") ? ", being opened"
                                                        : "");
}

static void
print_mile(const json_t *p, FILE *to)
{
    if (picture_int(p, "reign.left_bytes") > 0) {
        named_fprintf(to,
                      "The last failover could not copy the final %lld bytes of WAL (the most "
                      "recent changes) from the old primary (rule %d). If commits are missing, "
                      "check: hactl diverged\n",
                      (long long)picture_int(p, "reign.left_bytes"),
                      RULE_MILE_LEFT_BEHIND);
        (void)fputs(MANUAL_LINE("the-last-failover-left-wal-behind"), to);
    }
}

/* "each commit is on at least 1 of 10.0.0.2, 10.0.0.3" */
static void
print_sync_set(const json_t *p, FILE *to)
{
    const json_t *set = list_of(json_object_get(p, "sync"), "set");

    (void)fprintf(
        to, "each commit is also stored on at least %s of ", picture_number(p, "sync.count"));
    for (size_t i = 0; i < json_array_size(set); i++) {
        const char *address = json_string_value(json_array_get(set, i));

        (void)fprintf(to, "%s%s", i == 0 ? "" : ", ", address == NULL ? "?" : address);
    }
    if (picture_int(p, "sync.lost") > 0) {
        (void)fprintf(to,
                      "%s%s former member(s)",
                      json_array_size(set) == 0 ? "" : " and ",
                      picture_number(p, "sync.lost"));
    }
}

static void
print_sync(const json_t *p, FILE *to)
{
    const char *commits = picture_text(p, "sync.commits");
    const char *mode = picture_word(p, "sync.mode");

    if (picture_text(p, "cluster_id")[0] == 0) {
        return;
    }
    (void)fprintf(to, "Replication (HA_SYNC=%s): ", mode);
    if (strcmp(commits, "overridden") == 0 || strcmp(commits, "unknown") == 0) {
        (void)fputs(picture_word(p, "sync.guarantee"), to);
    } else if (strcmp(commits, "asynchronous") == 0) {
        (void)fputs("asynchronous until a standby is available again", to);
    } else if (picture_int(p, "sync.count") == 0) {
        (void)fputs(strcmp(mode, "off") == 0 ? "asynchronous" : "not synchronous yet", to);
    } else {
        (void)fputs("synchronous; ", to);
        print_sync_set(p, to);
    }
    if (strcmp(commits, "less than wanted") == 0) {
        (void)fprintf(to,
                      "; this is fewer standbys than HA_SYNC_COUNT=%s asks for",
                      picture_number(p, "sync.wanted"));
    }
    (void)fputc('\n', to);
}

void
render_summary(const json_t *picture, bool is_verbose, FILE *to)
{
    print_primary(picture, to);
    print_sync(picture, to);
    print_mile(picture, to);
    render_tags(picture, to);
    render_backups(picture, to);
    render_schedules(picture, to);
    render_update(picture, to);
    render_upgrade(picture, false, to);
    if (is_verbose) {
        (void)fprintf(to, "Cluster ID: %s\n", picture_word(picture, "cluster_id"));
        print_declaration(picture, to);
        print_reign(picture, to);
        render_level(picture, to);
    }
}

static void
print_members(const json_t *picture, bool has_raft, FILE *to)
{
    struct table t;
    const json_t *members = list_of(picture, "members");
    char title[TITLE_MAX];

    title_of(picture, title, sizeof title);
    table_init(&t, title);
    table_columns(&t, "Member|Host|Kind|Id|>Heard");
    if (has_raft) {
        table_columns(&t, "Raft");
    }
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        table_row(&t, NULL);
        table_cell(&t, 0, "%s", picture_word(m, "name"));
        table_cell(&t, 1, "%s", picture_word(m, "address"));
        table_cell(&t, 2, "%s", picture_bool(m, "is_reader") ? "reader" : picture_word(m, "kind"));
        table_cell(&t, 3, "%s", picture_word(m, "id"));
        if (has_raft) {
            table_cell(&t, 5, "%s", picture_text(m, "raft_role"));
        }
        if (picture_bool(m, "is_self")) {
            table_cell(&t, 4, "asked");
        } else if (picture_is_unwatched(m)) {
            table_cell(&t, 4, "elsewhere");
        } else if (json_object_get(m, "age_ms") == NULL) {
            table_cell(&t, 4, "never");
        } else {
            table_cell(&t, 4, "%lld ms ago", (long long)picture_int(m, "age_ms"));
        }
    }
    table_print(&t, to);
}

void
render_members(const json_t *picture, FILE *to)
{
    print_members(picture, false, to);
}

void
render_members_with_raft(const json_t *picture, FILE *to)
{
    print_members(picture, true, to);
}

/* ---- topology ---- */

static void
print_below(const json_t *members, const char *upstream, unsigned depth, size_t *n_left, FILE *to)
{
    for (size_t i = 0; i < json_array_size(members) && depth < 9 && *n_left > 0; i++) {
        const json_t *m = json_array_get(members, i);
        const bool is_root = upstream[0] == 0;
        const char *from = picture_bool(m, "is_streaming") ? picture_text(m, "upstream") : "";

        if (is_root ? !is_head(m) : strcmp(from, upstream) != 0) {
            continue;
        }
        (void)fprintf(to,
                      "%*s%s%s (%s) %s\n",
                      (int)depth * 2,
                      "",
                      depth == 0 ? "" : "+ ",
                      picture_word(m, "name"),
                      picture_word(m, "address"),
                      depth == 0 ? picture_text(m, "role") : "streaming");
        --*n_left;
        print_below(members, picture_text(m, "address"), depth + 1, n_left, to);
    }
}

void
render_topology(const json_t *picture, FILE *to)
{
    const json_t *members = list_of(picture, "members");
    size_t n_left = TOPOLOGY_LINES_MAX; /* members that stream in a circle would multiply */

    print_below(members, "", 0, &n_left, to);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (!is_head(m) && !picture_bool(m, "is_streaming")) {
            (void)fprintf(to,
                          "- %s (%s) %s, %s\n",
                          picture_word(m, "name"),
                          picture_word(m, "address"),
                          role_of(picture, m),
                          state_of(m));
        }
    }
}

/* ---- history and reasons ---- */

void
render_history(const json_t *page, FILE *to)
{
    struct table t;
    const json_t *reigns = list_of(page, "reigns");

    table_init(&t, "Primaries");
    table_columns(&t, "Member|Since|>Timeline|>Fork LSN|Why");
    for (size_t i = 0; i < json_array_size(reigns); i++) {
        const json_t *r = json_array_get(reigns, i);
        const char *name = picture_text(r, "holder_name");
        const char *why = render_word(picture_text(r, "why"));
        char when[PLAIN_TIME_MAX];

        table_row(&t, NULL);
        table_cell(&t, 0, "%s", name[0] != 0 ? name : picture_text(r, "holder"));
        table_cell(&t, 1, "%s", plain_time(picture_word(r, "since"), when));
        if (picture_int(r, "timeline") > 0) {
            table_cell(&t, 2, "%lld", (long long)picture_int(r, "timeline"));
        }
        table_cell(&t, 3, "%s", picture_text(r, "fork_lsn"));
        if (picture_int(r, "left_bytes") > 0 || picture_int(r, "carried_bytes") > 0) {
            table_cell(
                &t,
                4,
                "%s (final WAL of the old primary: %lld bytes copied, %lld bytes not copied)",
                why,
                (long long)picture_int(r, "carried_bytes"),
                (long long)picture_int(r, "left_bytes"));
        } else if (picture_text(r, "consent")[0] != 0 && picture_int(r, "lost_bytes") == 0) {
            table_cell(&t,
                       4,
                       "%s (a data loss of unknown size was accepted by %s)",
                       why,
                       picture_word(r, "consent"));
        } else if (picture_text(r, "consent")[0] != 0) {
            table_cell(&t,
                       4,
                       "%s (data loss accepted by %s: at least %lld bytes of WAL)",
                       why,
                       picture_word(r, "consent"),
                       (long long)picture_int(r, "lost_bytes"));
        } else {
            table_cell(&t, 4, "%s", why);
        }
    }
    table_print(&t, to);
}

/* What an operator has to do by a rule. */
static void
print_to_do(const json_t *page, const char *path, FILE *to)
{
    const char *text = picture_text(page, path);

    if (text[0] != 0) {
        (void)fprintf(to, "  what to do: %s\n", text);
    }
}

void
render_explain(const json_t *page, FILE *to)
{
    (void)fprintf(to,
                  "%s (%s): %s, %s\n  rule %s: %s\n",
                  picture_word(page, "agent.node"),
                  picture_word(page, "agent.address"),
                  picture_word(page, "role"),
                  picture_word(page, "state"),
                  picture_number(page, "rule"),
                  picture_word(page, "why"));
    print_to_do(page, "do", to);
    if (strcmp(picture_text(page, "operation"), "none") != 0) {
        (void)fprintf(to,
                      "  PostgreSQL: operation \"%s\" has been running for %s ms\n",
                      picture_word(page, "operation"),
                      picture_number(page, "operation_ms"));
    }
    if (picture_bool(page, "has_lease")) {
        (void)fprintf(to,
                      "  lease (permission to confirm writes): expires in %lld ms unless renewed\n",
                      (long long)picture_int(page, "lease_left_ms"));
    }
    if (picture_int(page, "promise.left_ms") > 0) {
        (void)fprintf(to,
                      "  supports primary number %lld (%s), and no other primary, for another %lld "
                      "ms. This prevents two primaries at the same time\n",
                      (long long)picture_int(page, "promise.reign"),
                      picture_text(page, "promise.holder"),
                      (long long)picture_int(page, "promise.left_ms"));
    }
    if (picture_int(page, "promise.quiet_ms") > 0) {
        (void)fprintf(
            to,
            "  this agent started recently, so it waits %lld ms before it supports a new primary\n",
            (long long)picture_int(page, "promise.quiet_ms"));
    }
    if (picture_bool(page, "governor.is_here")) {
        (void)fprintf(to,
                      "  as the cluster's coordinator, rule %s: %s\n",
                      picture_number(page, "governor.rule"),
                      picture_word(page, "governor.why"));
        print_to_do(page, "governor.do", to);
    }
}

void
render_explain_all(const json_t *picture, FILE *to)
{
    struct table t;
    const json_t *members = list_of(picture, "members");

    table_init(&t, "What each agent is doing");
    table_columns(&t, "Member|Role|>Rule|Why");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        table_row(&t, NULL);
        table_cell(&t, 0, "%s", picture_word(m, "name"));
        table_cell(&t, 1, "%s", picture_word(m, "role"));
        if (picture_int(m, "rule") > 0) {
            table_cell(&t, 2, "%lld", (long long)picture_int(m, "rule"));
        }
        table_cell(&t,
                   3,
                   "%s",
                   picture_bool(m, "is_fresh") ? picture_text(m, "why")
                   : picture_is_unwatched(m)
                       ? "only the primary's agent knows; ask that agent with --url"
                       : "its agent does not respond");
    }
    table_print(&t, to);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (picture_bool(m, "is_fresh") && picture_text(m, "do")[0] != 0) {
            (void)fprintf(
                to, "What to do for %s: %s\n", picture_text(m, "name"), picture_text(m, "do"));
        }
    }
}
