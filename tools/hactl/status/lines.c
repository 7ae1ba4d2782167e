/*
 * The lines below the table of hactl status, by subject. hactl doctor shows some of them too.
 */
#include <string.h>

#include "agent/core/io/rules.h"
#include "base/level.h"
#include "base/manual.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/progress.h"
#include "tools/hactl/status/render.h"

/* ---- tags and schedules ---- */

static void
print_member(const json_t *member, json_t *tags, FILE *to)
{
    const char *name;
    json_t *value;
    char text[100];

    (void)fprintf(to, "Tags of %s:", picture_word(member, "name"));
    json_object_foreach(tags, name, value)
    {
        render_tag_value(value, text, sizeof text);
        (void)fprintf(to, " %s=%s", name, text);
    }
    (void)fputc('\n', to);
}

void
render_tags(const json_t *picture, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");
    const json_t *pinned = json_object_get(json_object_get(picture, "declaration"), "pinned");

    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *tags = json_object_get(json_array_get(members, i), "tags");

        if (json_object_size(tags) != 0) {
            print_member(json_array_get(members, i), tags, to);
        }
    }
    for (size_t i = 0; i < json_array_size(pinned); i++) {
        const char *name = json_string_value(json_array_get(pinned, i));

        (void)fprintf(
            to,
            "%s %s%s",
            i == 0 ? named_text("Set with hactl settings, which overrides the deployed values:")
                   : "",
            name == NULL ? "?" : name,
            i + 1 == json_array_size(pinned) ? "\n" : ",");
    }
}

void
render_schedules(const json_t *picture, FILE *to)
{
    const json_t *all = json_object_get(picture, "scheduled");

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        const char *phase = picture_text(one, "phase");

        if (strcmp(phase, "missed") != 0) { /* that is a finding */
            (void)fprintf(to,
                          "Scheduled: %s%s\n",
                          picture_word(one, "text"),
                          strcmp(phase, "begun") == 0 ? "; it has started"
                          : picture_bool(one, "is_due")
                              ? "; it is due but cannot start yet, and Hawser keeps trying for up "
                                "to ten minutes"
                              : "");
        }
    }
}

/* ---- declared access, roles and databases ---- */

size_t
render_access_problems(const struct answers *answers, FILE *to)
{
    size_t n = 0;

    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;
        const char *problem = picture_text(page, "agent.access_problem");

        if (problem[0] != 0) {
            (void)fprintf(to,
                          "Access: %s: %s (rule %d)\n",
                          picture_word(page, "agent.node"),
                          problem,
                          RULE_ACCESS_REFUSED);
            (void)fputs(MANUAL_LINE("the-status-warns-of-logins"), to);
            n++;
        }
    }
    return n;
}

/* ---- backups and a restore; what has failed is among the findings ---- */

static void
render_job_progress(const json_t *backups, FILE *to)
{
    char progress[PROGRESS_TEXT_MAX];

    if (progress_text(backups, "job.", progress)) {
        (void)fprintf(to, " (%s)", progress);
    }
}

static void
render_restoring(const json_t *picture, FILE *to)
{
    const json_t *holder = picture_member(picture, picture_text(picture, "holder"));
    char progress[PROGRESS_TEXT_MAX];

    if (!progress_text(holder, "clone_", progress)) {
        (void)fputs("Restoring: choosing which backup to restore, and copying its files\n", to);
    } else if (picture_int(holder, "clone_percent") < 100) {
        (void)fprintf(to, "Restoring: %s\n", progress);
    } else {
        (void)fprintf(
            to, "Restoring: %s; replaying the WAL (the changes made after the backup)\n", progress);
    }
}

static void
render_last_drill(const json_t *picture, FILE *to)
{
    const char *good = picture_text(picture, "backups.drill.last_good");

    if (good[0] == 0) {
        (void)fputs("no successful test restore yet", to);
    } else {
        (void)fprintf(to, "last successful test restore on %.10s", good);
    }
    if (picture_bool(picture, "backups.drill.is_skipped")) {
        (void)fputs(" (the latest test restore was skipped: not enough disk space)", to);
    }
}

void
render_backups(const json_t *picture, FILE *to)
{
    const json_t *b = json_object_get(picture, "backups");
    const char *good = picture_text(b, "backup.last_good");

    if (picture_text(picture, "restore.failure")[0] != 0) {
        (void)fprintf(to, "Restore fails: %s\n", picture_text(picture, "restore.failure"));
        (void)fputs(MANUAL_LINE("a-backup-fails-or-is-overdue"), to);
    } else if (json_object_get(picture, "restore") != NULL) {
        render_restoring(picture, to);
    }
    if (picture_text(picture, "restored")[0] != 0) {
        (void)fprintf(to, "Restored: %s\n", picture_text(picture, "restored"));
    }
    if (picture_text(picture, "restored_settings.text")[0] != 0 &&
        !picture_bool(picture, "restored_settings.awaits_owner")) {
        (void)fprintf(to, "Settings: %s\n", picture_text(picture, "restored_settings.text"));
    }
    if (b == NULL) {
        return;
    }
    (void)fprintf(
        to, "Backup: %s%s", good[0] == 0 ? "none yet" : "last successful backup at ", good);
    if (picture_text(b, "verify.last_good")[0] != 0) {
        (void)fprintf(to, ", checksums verified on %.10s", picture_text(b, "verify.last_good"));
    }
    if (good[0] != 0) {
        (void)fputs(", ", to);
        render_last_drill(picture, to);
    }
    if (picture_text(b, "job.kind")[0] != 0) {
        (void)fprintf(to,
                      "; %s %s%s",
                      picture_text(b, "job.kind"),
                      picture_text(b, "job.node")[0] == 0 ? "is waiting for a primary"
                                                          : "is running on ",
                      picture_text(b, "job.node"));
        render_job_progress(b, to);
    }
    (void)fputc('\n', to);
    if (picture_text(b, "restorable_from")[0] != 0) {
        const char *until = picture_text(b, "restorable_until");

        (void)fprintf(to,
                      "Restorable: to any point in time from %s to %s%s\n",
                      picture_text(b, "restorable_from"),
                      until[0] == 0 ? "now" : "about ",
                      until);
    }
}

/* ---- where a major upgrade stands, and what an operator can do next ---- */

void
render_upgrade(const json_t *picture, bool is_whole, FILE *to)
{
    const json_t *u = json_object_get(picture, "upgrade");
    const char *phase = picture_text(u, "phase");
    const long long major = (long long)picture_int(u, "to");
    const bool is_unfinished =
        picture_bool(u, "keeps_old_data") || picture_bool(u, "needs_tending");

    if (!is_whole && !is_unfinished && !picture_bool(u, "has_way_back")) {
        return;
    }
    if (u == NULL) {
        (void)fputs("Upgrade: this cluster has had no major PostgreSQL upgrade\n", to);
        return;
    }
    (void)fprintf(
        to, "Upgrade: PostgreSQL %lld to %lld ", (long long)picture_int(u, "from"), major);
    if (strcmp(phase, "done") == 0) {
        (void)fprintf(to,
                      "is complete, and can no longer be undone%s%s\n",
                      picture_bool(u, "needs_tending")
                          ? "; the query planner's statistics are being rebuilt"
                          : "",
                      picture_bool(u, "keeps_old_data")
                          ? named_text("; to delete the old version's data and free its disk "
                                       "space, run: hactl upgrade --finish")
                          : "");
    } else if (strcmp(phase, "undone") == 0) {
        (void)fprintf(to, "was not performed: %s\n", picture_text(u, "why"));
    } else if (strcmp(phase, "checked") == 0) {
        (void)fputs("has passed all checks; nothing was changed\n", to);
    } else if (strcmp(phase, "converted") == 0 && strcmp(picture_text(u, "goal"), "hold") == 0) {
        named_fprintf(to,
                      "is on hold (--hold), and the database accepts no writes. To continue, run "
                      "`hactl upgrade %lld`. To roll back, run `hactl upgrade --undo`.\n",
                      major);
    } else {
        named_fputs("is in progress. To roll back, run: hactl upgrade --undo\n", to);
    }
}

/* ---- the level, and the way back from an update: docs/internals/versions.md ---- */

/* One that has not said its version runs none that is worth naming. */
static const char *
version_of(const json_t *member)
{
    const char *version = picture_text(member, "version");

    return version[0] == 0 ? "of an unknown version" : version;
}

static long long
highest_of(const json_t *members)
{
    long long highest = 0;

    for (size_t i = 0; i < json_array_size(members); i++) {
        const long long level = (long long)picture_int(json_array_get(members, i), "level_highest");

        highest = level > highest ? level : highest;
    }
    return highest;
}

static bool
is_one_version(const json_t *members)
{
    const char *first = "";

    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *version = picture_text(json_array_get(members, i), "version");

        if (first[0] == 0) {
            first = version;
        } else if (version[0] != 0 && strcmp(version, first) != 0) {
            return false;
        }
    }
    return true;
}

/* "n1 (0.6.0), n3 (0.6.0)": who does not speak that level, or does not answer. */
static void
print_missing(const json_t *members, long long level, FILE *to)
{
    const char *comma = "";

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (picture_int(m, "level_highest") < level || !picture_bool(m, "is_fresh")) {
            (void)fprintf(to, "%s%s (%s)", comma, picture_text(m, "name"), version_of(m));
            comma = ", ";
        }
    }
}

static bool
is_anybody_missing(const json_t *members, long long level)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (picture_int(m, "level_highest") < level || !picture_bool(m, "is_fresh")) {
            return true;
        }
    }
    return false;
}

static bool
is_anybody_migrating(const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const int64_t rule = picture_int(json_array_get(members, i), "rule");

        if (rule == RULE_MIGRATING || rule == RULE_OLD_AGENT_RUNS) {
            return true;
        }
    }
    return false;
}

/* Below LEVEL_OLDEST_RUN, the agents either convert the state or are of an old release. */
static void
print_low_level(const json_t *members, long long in_force, FILE *to)
{
    if (!is_anybody_migrating(members)) {
        (void)fprintf(to,
                      "Update: the cluster's protocol version is too old for this release (%s), so "
                      "warnings can be missing from its status, and commands can fail. See "
                      "docs/guide/upgrades.md#coming-from-an-older-release\n",
                      HAWSER_VERSION);
        return;
    }
    (void)fprintf(to,
                  "Update: Hawser is converting the cluster state from protocol version %lld, and "
                  "starts PostgreSQL afterwards. You cannot roll back after the conversion.",
                  in_force);
    if (is_anybody_missing(members, LEVEL_OLDEST_RUN)) {
        (void)fputs(" Start the new release on these members: ", to);
        print_missing(members, LEVEL_OLDEST_RUN, to);
    }
    (void)fputc('\n', to);
}

void
render_update(const json_t *picture, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");
    const long long in_force = (long long)picture_int(picture, "level.in_force");
    const bool is_held = strcmp(picture_text(picture, "level.wish"), "held") == 0;
    const long long highest = highest_of(members);

    if (in_force == 0 && json_object_get(picture, "level") != NULL) { /* not created yet */
        return;
    }
    if (!is_one_version(members)) {
        (void)fputs("Versions: ", to);
        print_missing(members, highest + 1, to); /* which is all of them */
        (void)fputc('\n', to);
    }
    if (in_force < LEVEL_OLDEST_RUN) {
        print_low_level(members, in_force, to);
        return;
    }
    if (highest <= in_force) {
        if (is_held) {
            named_fputs("Update: you will be able to roll back the next Hawser update until you "
                        "run `hactl level release`\n",
                        to);
        }
        return;
    }
    (void)fputs("Update: you can still roll back to the previous version of Hawser. ", to);
    if (is_held) {
        named_fputs("To make the update final, run: hactl level release\n", to);
    } else if (is_anybody_missing(members, highest)) {
        (void)fputs("The update cannot become final until these members are reachable and run the "
                    "new version: ",
                    to);
        print_missing(members, highest, to);
        (void)fputc('\n', to);
    } else {
        named_fputs("The update becomes final soon. To prevent that, run: hactl level hold\n", to);
    }
}

void
render_level(const json_t *picture, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");
    const long long in_force = (long long)picture_int(picture, "level.in_force");
    const bool is_held = strcmp(picture_text(picture, "level.wish"), "held") == 0;
    const long long highest = highest_of(members);

    if (in_force == 0) {
        (void)fputs("Level (protocol version): unknown\n", to);
        return;
    }
    (void)fprintf(to, "Level (protocol version): %lld", in_force);
    if (in_force < LEVEL_OLDEST_RUN) {
        (void)fputc('\n', to);
        print_low_level(members, in_force, to);
        return;
    }
    if (highest <= in_force) {
        (void)fprintf(
            to,
            "%s\n",
            is_held ? named_text(
                          "; it stays the same after an update until you run `hactl level release`")
                    : "");
        return;
    }
    (void)fputs("; you can still roll back to the previous version of Hawser. ", to);
    if (is_held) {
        named_fprintf(
            to,
            "To switch to level %lld and make the update final, run: hactl level release\n",
            highest);
    } else if (is_anybody_missing(members, highest)) {
        (void)fprintf(to,
                      "The cluster cannot switch to level %lld until these members are reachable "
                      "and updated: ",
                      highest);
        print_missing(members, highest, to);
        (void)fputc('\n', to);
    } else {
        named_fprintf(to,
                      "The cluster switches to level %lld soon, which makes the update final. To "
                      "prevent that, run: hactl level hold\n",
                      highest);
    }
}

void
render_levels(const json_t *picture, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const long long level = (long long)picture_int(m, "level_highest");

        (void)fprintf(to, "%s (%s): ", picture_text(m, "name"), picture_text(m, "address"));
        if (level == 0) {
            (void)fputs("unknown\n", to);
        } else {
            (void)fprintf(to, "version %s, supports levels up to %lld\n", version_of(m), level);
        }
    }
}
