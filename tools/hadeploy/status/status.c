/*
 * What the script goes by in the answer of `hactl status --json`.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/core/io/rules.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/membership/members.h"
#include "tools/hactl/membership/members_loss.h"
#include "tools/hactl/output/progress.h"
#include "tools/hadeploy/hadeploy.h"

/* The next step of a change of members. */
static const char *
changing(const json_t *status)
{
    const json_t *item;
    size_t i;

    json_array_foreach(json_object_get(status, "drift"), i, item)
    {
        if (picture_bool(item, "is_member_change")) {
            return format(" %s: %s", picture_text(item, "name"), picture_text(item, "what"));
        }
    }
    return "";
}

const char *
status_loss(const json_t *status)
{
    json_t *list = members_read_list(env_get("HA_MEMBERS"));
    char *text = NULL;
    size_t size;

    if (list != NULL && picture_text(status, "cluster_id")[0] != 0) {
        FILE *to = open_memstream(&text, &size);

        REQUIRE(to != NULL, "memory");
        members_say_loss(status, list, to);
        (void)fclose(to);
    }
    return text;
}

bool
status_ignores_restore(const json_t *status)
{
    EACH(item, json_object_get(status, "drift")) {
        if (picture_int(item, "rule") == RULE_RESTORE_IGNORED) {
            return true;
        }
    }
    return false;
}

const char *
status_cluster(const json_t *status)
{
    return same(picture_text(status, "notice.code"), "two_clusters")
               ? ""
               : picture_text(status, "cluster_id");
}

const char *
status_refusal_of_number(const json_t *status)
{
    const long long number = strtoll(env_get("HA_DECLARATION"), NULL, 10);
    const long long recorded = picture_int(status, "declaration.number");

    return number <= 0 || number >= recorded
               ? NULL
               : format("HA_DECLARATION=%lld: the cluster already has the higher number %lld, so "
                        "this file is outdated, and %s stays the primary. Deploy the newest file, "
                        "or set a higher number",
                        number,
                        recorded,
                        picture_head(status));
}

long long
status_data_major(const json_t *status)
{
    /* The primary's server is stopped during the conversion and just after it. */
    int64_t major = same(picture_text(status, "upgrade.phase"), "done")
                        ? picture_int(status, "upgrade.to")
                        : picture_int(status, "upgrade.from");

    EACH(member, below(status, "members")) {
        major = picture_int(member, "postgres") > major ? picture_int(member, "postgres") : major;
    }
    return major;
}

bool
status_is_checking_upgrade(const json_t *status)
{
    return picture_bool(status, "upgrade.has_way_back") &&
           same(picture_text(status, "upgrade.goal"), "check");
}

const char *
status_lagging_database(const json_t *status, bool ignores_unreachable)
{
    EACH(member, below(status, "members")) {
        const bool follows = picture_bool(member, "is_streaming") &&
                             picture_int(member, "postgres") == status_data_major(status);

        if (same(picture_text(member, "kind"), "database") &&
            !same(picture_text(member, "address"), picture_head(status)) &&
            (picture_bool(member, "is_fresh") ? !follows : !ignores_unreachable)) {
            return picture_text(member, "name");
        }
    }
    return "";
}

/* The edit after which the file names the primary that serves. */
static const char *
edit_to_keep(const json_t *status)
{
    const char *head = picture_head(status);
    const char *name = picture_text(picture_member(status, head), "name");
    struct list replicas = {0};

    if (env_is_set("POSTGRES_PRIMARY_NODE")) {
        return format("set POSTGRES_PRIMARY_NODE=%s", *name != '\0' ? name : head);
    }
    EACH_IN(a, split(format("%s %s", env_get("PRIMARY_IP"), env_get("REPLICAS_IP")))) {
        list_add(&replicas, same(a, head) ? "" : a);
    }
    return format("set PRIMARY_IP=%s and REPLICAS_IP=%s", head, list_join(replicas, ","));
}

static bool
is_named(const json_t *member, const char *who)
{
    return same(picture_text(member, "address"), who) || same(picture_text(member, "name"), who);
}

/* Under HA_FAILOVER=auto, only a file that has changed since its deployment moves the primary. */
static bool
would_move_primary(const json_t *status)
{
    const char *wanted = env_get_or("POSTGRES_PRIMARY_NODE", env_get("PRIMARY_IP"));
    const char *head = picture_head(status);
    bool is_deployed =
        is_named(picture_member(status, picture_text(status, "declaration.primary")), wanted);

    EACH(item, json_object_get(status, "drift")) {
        is_deployed |= picture_bool(item, "is_undeployed") && is_named(item, wanted);
    }
    return *head != '\0' && *wanted != '\0' && !same(wanted, head) &&
           !is_named(picture_member(status, head), wanted) &&
           !(is_deployed && !env_equals("HA_FAILOVER", "declared") &&
             same(picture_text(status, "declaration.failover"), "auto"));
}

/* Where the file and the cluster differ. The agents do not know the file's variables. */
static void
tell_file(const json_t *status)
{
    const char *refusal = status_refusal_of_number(status);

    TELL("seen edit_to_keep=%s", edit_to_keep(status));
    TELL("seen would_move_primary=%s", would_move_primary(status) ? "1" : "");
    TELL("seen refusal_of_number=%s", refusal != NULL ? refusal : "");
    EACH_IN(key, split("failover sync")) {
        const char *name = format("HA_%s", in_capitals(key));
        const char *in_force = picture_text(status, format("declaration.%s", key));

        if (*in_force != '\0' && env_is_set(name) && !env_equals(name, in_force)) {
            TELL("seen other_%s=%s=%s, but the cluster uses %s. If that is still so after the "
                 "update, a value from `hactl settings` overrides the file. To remove it, run: "
                 "hactl settings unset %s",
                 key,
                 name,
                 env_get(name),
                 in_force,
                 name);
        }
    }
}

/* The members of a kind besides the primary, with commas. */
static const char *
others(const json_t *status, bool wants_readers)
{
    struct list found = {0};
    const json_t *m;
    size_t i;

    json_array_foreach(json_object_get(status, "members"), i, m)
    {
        if (strcmp(picture_text(m, "kind"), "witness") != 0 &&
            picture_bool(m, "is_reader") == wants_readers &&
            strcmp(picture_text(m, "address"), picture_text(status, "holder")) != 0) {
            list_add(&found, picture_text(m, "address"));
        }
    }
    return list_join(found, ",");
}

static bool
is_founding(const json_t *status)
{
    return picture_int(status, "reign.reign") == 1 && !picture_bool(status, "reign.is_opened");
}

/* The first primary may have hours of init scripts or of a copy before it, and a standby cluster
 * may wait for its source to let it in. */
static bool
may_take_hours(const json_t *status)
{
    return (is_founding(status) && env_equals("PRIMARY_IP", picture_text(status, "holder")) &&
            *picture_text(status, "raft.leader") != '\0' &&
            picture_bool(picture_member(status, env_get("PRIMARY_IP")), "is_fresh")) ||
           (*picture_head(status) == '\0' && same(picture_text(status, "site.role"), "standby") &&
            env_equals("PRIMARY_IP", picture_text(status, "declaration.primary")));
}

/* Who the primary is, and what keeps PRIMARY_IP from being it. */
static void
tell_primary(const json_t *status)
{
    const json_t *wanted = picture_member(status, env_get("PRIMARY_IP"));
    const json_t *holder = picture_member(status, picture_text(status, "holder"));
    const json_t *declared = picture_member(status, picture_text(status, "declaration.primary"));
    const char *head = picture_head(status);
    const char *why = picture_text(status, "governor.why");

    TELL("seen head=%s", head);
    TELL("seen head_name=%s", picture_text(picture_member(status, head), "name"));
    TELL("seen replicas=%s", others(status, false));
    TELL("seen readers=%s", others(status, true));
    TELL("seen number=%lld", (long long)picture_int(status, "declaration.number"));
    TELL("seen why=%s", *why != '\0' && wanted != holder ? why : picture_text(wanted, "why"));
    if (picture_text(status, "cluster_id")[0] == 0 &&
        strcmp(picture_text(status, "notice.code"), "awaits_cluster") == 0) {
        TELL("seen obstacle=the nodes have no data, and create no cluster because an earlier one "
             "might exist");
    }
    if (wanted == NULL || picture_text(status, "cluster_id")[0] == 0) {
        return;
    }
    if (declared == wanted && picture_int(status, "declaration.acted_generation") !=
                                  picture_int(status, "declaration.generation")) {
        TELL("seen is_moving=1");
    }
    if (!picture_bool(wanted, "is_fresh")) {
        TELL("seen obstacle=its agent does not respond");
    } else if (picture_text(status, "raft.leader")[0] == 0) {
        TELL("seen obstacle=too few of the cluster's machines are reachable to form a majority");
    } else if (wanted == holder) {
        if (is_founding(status)) {
            TELL("seen is_founder=1");
        }
    } else if (picture_bool(status, "is_paused")) {
        TELL("seen obstacle=the cluster is paused");
    } else if (*head == '\0' && json_object_get(status, "at_risk_bytes") != NULL) {
        TELL("seen obstacle=it might not have all commits of the failed primary");
    } else if (*head == '\0' && !picture_bool(declared, "is_fresh")) {
        TELL("seen obstacle=the configured primary is unreachable, and deploying an unchanged file "
             "does not start a failover");
    }
}

/* The waits judge work that grows with the data by these. */
static void
tell_work(const json_t *status, const json_t *holder)
{
    const json_t *standby =
        picture_member(status, picture_text(status, "readiness.awaits_replay_of"));

    TELL("seen replay=%s", picture_text(standby, "replay_lsn"));
    TELL("seen backlog=%lld", (long long)picture_int(standby, "replay_lag"));
    TELL("seen work_of_holder=%s %lld",
         picture_text(holder, "replay_lsn"),
         (long long)picture_int(holder, "clone_percent"));
}

void
tell_status(const json_t *status)
{
    const json_t *holder = picture_member(status, picture_text(status, "holder"));
    const json_t *members = json_object_get(status, "members");
    char progress[PROGRESS_TEXT_MAX];
    const json_t *item;
    size_t i;

    EACH_IN(path,
            split("cluster_id declaration.primary declaration.failover declaration.sync "
                  "site.role restored restored_settings.text restore.failure "
                  "notice.code notice.command "
                  "backups.job.kind backups.backup.last_good backups.drill.last_good "
                  "readiness.awaits_replay_of readiness.text verdict.commits "
                  "verdict.backup verdict.told")) {
        TELL("seen %s=%s", path, picture_text(status, path));
    }
    TELL("seen has_hidden_details=%s", picture_bool(status, "has_hidden_details") ? "1" : "");
    TELL("seen changing=%s", changing(status));
    TELL("seen lagging=%s", status_lagging_database(status, request.force));
    TELL("seen is_checking_upgrade=%s", status_is_checking_upgrade(status) ? "1" : "");
    TELL("seen only_cluster=%s", status_cluster(status));
    TELL("seen is_restore_ignored=%s", status_ignores_restore(status) ? "1" : "");
    tell_work(status, holder);
    TELL("seen may_take_hours=%s", may_take_hours(status) ? "1" : "");
    tell_file(status);
    tell_primary(status);
    if (json_object_get(status, "restore") != NULL) {
        TELL("seen progress=%s%s",
             progress_text(holder, "clone_", progress) ? progress : "choosing a backup",
             picture_int(holder, "clone_percent") < 100 ? "" : "; replaying WAL");
    }
    json_array_foreach(members, i, item)
    {
        TELL("seen address.%s=%s", picture_text(item, "name"), picture_text(item, "address"));
        if (picture_bool(item, "is_fresh")) {
            TELL("seen answers.%s=1", picture_text(item, "address"));
        }
        if (picture_bool(item, "is_fresh") && picture_int(item, "rule") == RULE_INITDB_FAILS) {
            TELL("seen initdb_failure=%s", picture_text(item, "why"));
        }
    }
}
