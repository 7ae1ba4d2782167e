/*
 * HA_SYNC and HA_FAILOVER, whose defaults follow the members and their tags
 * (store/state/defaults.h).
 */
#include <stdlib.h>

#include "base/label.h"
#include "store/document/tag.h"
#include "store/state/defaults.h"
#include "store/state/sync.h"
#include "tools/hadeploy/deployment.h"

/* The value that a label of the member's node gives that tag after this deployment. */
static const char *
tag_of_label(const char *address, const char *tag)
{
    const char *labels = env_get("HA_NODE_LABELS");
    struct label label;

    while (label_next(&labels, &label, NULL) == HA_OK) {
        if (same(label.address, address) && same(label.name, format(LABEL_PREFIX "%s", tag))) {
            return format("%s", label.value);
        }
    }
    return "";
}

/* A tag of `hactl tags` hides that of a label. One that other tags imply is judged by those. */
static const char *
tag_value(const struct deployment *d, const char *address, const char *tag, bool is_running)
{
    const json_t *member = swarm_find(below(d->status, "members"), "address", address);
    const json_t *value = json_object_get(below(member, "tags"), tag);

    if (member == NULL ||
        (!is_running && !same(text_of(below(member, "tag_sources"), tag), "declared"))) {
        return tag_of_label(address, tag);
    }
    return json_is_true(value) ? "true" : text_of(below(member, "tags"), tag);
}

static struct member_counts
count_members(const struct deployment *d, bool is_running)
{
    const char *lists = "PRIMARY_IP REPLICAS_IP";
    const struct list databases = is_running ? running_list(d, lists) : env_list(lists);
    struct member_counts counts = {
        .n_voters = (unsigned)(is_running ? running_list(d, VOTERS) : env_list(VOTERS)).n,
        .n_databases = (unsigned)databases.n};

    EACH_IN(address, databases) {
        counts.n_nosync += tag_is_on(tag_value(d, address, "nosync", is_running)) ||
                           strtod(tag_value(d, address, "delay", is_running), NULL) > 0 ||
                           *tag_value(d, address, "upstream", is_running) != '\0';
    }
    return counts;
}

static bool
is_pinned(const struct deployment *d, const char *name)
{
    EACH(pinned, below(d->status, "declaration.pinned")) {
        if (json_is_string(pinned) && same(json_string_value(pinned), name)) {
            return true;
        }
    }
    return false;
}

bool
protection_is_default(const struct deployment *d, const char *name)
{
    return !env_is_set(name) && !is_pinned(d, name);
}

/* What the owner has chosen, or "". */
static const char *
chosen(const struct deployment *d, const char *name, const char *key, bool is_running)
{
    return is_pinned(d, name) ? picture_text(d->status, format("declaration.%s", key))
           : is_running       ? text_of(d->running, name)
                              : env_get(name);
}

static struct protection
protection_of(const struct deployment *d, bool is_running, bool follows_members)
{
    const struct member_counts counts =
        follows_members ? count_members(d, is_running) : (struct member_counts){0};
    const char *sync =
        text_or(chosen(d, "HA_SYNC", "sync", is_running), sync_mode_text(defaults_sync(counts)));
    const bool is_auto =
        defaults_failover(counts, same(sync, "off") ? SYNC_OFF : SYNC_ON) == FAILOVER_AUTO;

    return (struct protection){
        sync,
        text_or(chosen(d, "HA_FAILOVER", "failover", is_running), is_auto ? "auto" : "declared")};
}

struct protection
protection_wanted(const struct deployment *d)
{
    return protection_of(d, false, true);
}

/* Below that level, a variable without a value means `off` and `declared`. */
static bool
follows_members(const struct deployment *d)
{
    return below(d->status, "level.in_force") != NULL
               ? picture_int(d->status, "level.in_force") >= LEVEL_DEFAULTS
               : !defaults_are_former(d);
}

static void
judge_change(struct deployment *d, const char *name, const char *had, const char *wanted)
{
    const char *what =
        policy_weakening(name, json_pack("{s:s}", name, had), json_pack("{s:s}", name, wanted));

    if (what != NULL) {
        put_text(d->plan.weakenings, format("%s (%s: %s -> %s)", what, name, had, wanted), name);
    }
}

/* `haagent --check` knows neither the tags of `hactl tags` nor a mode of `hactl settings`. */
static bool
blocks_commits(const struct deployment *d, const char *sync, bool is_running)
{
    const struct member_counts counts = count_members(d, is_running);

    return names_contain("quorum strict", sync) && counts.n_nosync > 0 &&
           counts.n_databases - counts.n_nosync < 2;
}

void
protection_judge(struct deployment *d)
{
    const struct protection had = protection_of(d, true, follows_members(d));
    const struct protection wanted = protection_of(d, false, follows_members(d));

    if (!stack_runs(d)) {
        return;
    }
    judge_change(d, "HA_SYNC", had.sync, wanted.sync);
    judge_change(d, "HA_FAILOVER", had.failover, wanted.failover);
    if (blocks_commits(d, wanted.sync, false) && !blocks_commits(d, had.sync, true)) {
        TELL("fault HA_SYNC=%s: all commits would wait, because fewer than two of the listed "
             "databases have none of the tags nosync, delay and upstream. Use HA_SYNC=on, or "
             "remove such a tag. To list the tags, run: %s",
             wanted.sync,
             command_line("tags"));
    }
}

void
protection_tell_of_declared(const struct deployment *d)
{
    if (env_equals("HA_FAILOVER", "declared") && !is_pinned(d, "HA_FAILOVER") &&
        defaults_failover(count_members(d, false), SYNC_ON) == FAILOVER_AUTO) {
        TELL("warn HA_FAILOVER=declared: if the primary fails, writes stop until you choose a new "
             "one, although this cluster has enough members to fail over automatically. Before "
             "0.7.0, the example file had this line, and `init` wrote it for a small cluster. "
             "Unless you have chosen it yourself, remove the line%s, and deploy again",
             env_equals("HA_SYNC", "off") ? " and HA_SYNC=off" : "");
    }
}
