/*
 * hadeploy - see hadeploy.h.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/core/io/rules.h"
#include "agent/postgres/sql/pg_query.h"
#include "base/level.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/membership/members.h"
#include "tools/hactl/membership/members_loss.h"
#include "tools/hactl/output/progress.h"
#include "tools/hactl/status/older.h"
#include "tools/hadeploy/hadeploy.h"

/* The addresses of one list of members that the other lacks. */
static const char *
lacking(const json_t *list, const json_t *other)
{
    const char *found = "";

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *address = picture_text(json_array_get(list, i), "address");
        bool is_there = false;

        for (size_t k = 0; k < json_array_size(other); k++) {
            is_there |= strcmp(picture_text(json_array_get(other, k), "address"), address) == 0;
        }
        found = is_there ? found : format("%s %s", found, address);
    }
    return found;
}

/* The next step of a change of members. Agents before 0.3.0 do not name one. */
static const char *
changing(const json_t *status)
{
    const json_t *members = json_object_get(status, "members");
    const json_t *declared = json_object_get(json_object_get(status, "declaration"), "members");
    const json_t *item;
    size_t i;

    json_array_foreach(json_object_get(status, "drift"), i, item)
    {
        if (picture_bool(item, "is_member_change")) {
            return format(" %s: %s", picture_text(item, "name"), picture_text(item, "what"));
        }
    }
    return format("%s%s", lacking(declared, members), lacking(members, declared));
}

/* A member that the cluster knows as the primary of a file. A file names it in either way. */
static void
tell_deployed(const json_t *member)
{
    TELL("seen deployed.%s=1", picture_text(member, "address"));
    TELL("seen deployed.%s=1", picture_text(member, "name"));
}

static void
tell_loss(const json_t *status)
{
    json_t *list = members_read_list(get("HA_MEMBERS"));

    if (list != NULL && picture_text(status, "cluster_id")[0] != 0) {
        (void)fputs("seen loss=", stdout);
        members_say_loss(status, list, stdout);
        (void)putchar('\0');
    }
    json_decref(list);
}

/* The members of a kind besides the primary, with commas. */
static const char *
others(const json_t *status, bool wants_readers)
{
    const char *found = "";
    const json_t *m;
    size_t i;

    json_array_foreach(json_object_get(status, "members"), i, m)
    {
        if (strcmp(picture_text(m, "kind"), "witness") != 0 &&
            picture_bool(m, "is_reader") == wants_readers &&
            strcmp(picture_text(m, "address"), picture_text(status, "holder")) != 0) {
            found = format("%s%s%s", found, *found == '\0' ? "" : ",", picture_text(m, "address"));
        }
    }
    return found;
}

/* Who the primary is, and what keeps PRIMARY_IP from being it. */
static void
tell_primary(const json_t *status)
{
    const json_t *wanted = picture_member(status, get("PRIMARY_IP"));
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
        TELL("seen obstacle=the nodes are empty, and wait for the cluster that this stack has had");
    }
    if (wanted == NULL || picture_text(status, "cluster_id")[0] == 0) {
        return;
    }
    if (declared == wanted && picture_int(status, "declaration.acted_generation") !=
                                  picture_int(status, "declaration.generation")) {
        TELL("seen is_moving=1");
    }
    if (!picture_bool(wanted, "is_fresh")) {
        TELL("seen obstacle=it does not answer");
    } else if (picture_text(status, "raft.leader")[0] == 0) {
        TELL("seen obstacle=the agents have no majority");
    } else if (wanted == holder) {
        if (picture_int(status, "reign.reign") == 1 && !picture_bool(status, "reign.is_opened")) {
            TELL("seen is_founder=1");
        }
    } else if (picture_bool(status, "is_paused")) {
        TELL("seen obstacle=the cluster is paused");
    } else if (*head == '\0' && json_object_get(status, "at_risk_bytes") != NULL) {
        TELL("seen obstacle=it may lack commits of the lost primary");
    } else if (*head == '\0' && !picture_bool(declared, "is_fresh")) {
        TELL("seen obstacle=the declared primary is lost, and a repeated file starts no failover");
    }
}

/* What the script goes by in the answer of `hactl status --json`. */
static void
pick(const json_t *status)
{
    const json_t *holder = picture_member(status, picture_text(status, "holder"));
    const json_t *members = json_object_get(status, "members");
    char progress[PROGRESS_TEXT_MAX];
    const json_t *item;
    size_t i;

    for (char **path = items("cluster_id declaration.primary declaration.failover declaration.sync "
                             "site.role restored restore.failure notice.code notice.command "
                             "backups.job.kind backups.backup.last_good backups.drill.last_good "
                             "readiness.text verdict.commits verdict.backup verdict.told");
         *path != NULL;
         path++) {
        TELL("seen %s=%s", *path, picture_text(status, *path));
    }
    TELL("seen changing=%s", changing(status));
    tell_loss(status);
    tell_primary(status);
    if (picture_int(status, "level.in_force") >= LEVEL_POSITION) {
        TELL("seen takes_list=1");
    }
    if (picture_bool(status, "sync.is_suspended")) {
        TELL("seen is_sync_suspended=1");
    }
    if (json_object_get(status, "restore") != NULL) {
        TELL("seen progress=%s%s",
             progress_text(holder, "clone_", progress) ? progress : "a backup is chosen",
             picture_int(holder, "clone_percent") < 100 ? "" : "; its WAL is replayed");
    }
    json_array_foreach(members, i, item)
    {
        TELL("seen address.%s=%s", picture_text(item, "name"), picture_text(item, "address"));
        if (strcmp(picture_text(item, "address"), picture_text(status, "declaration.primary")) ==
            0) {
            tell_deployed(item);
        }
        if (picture_bool(item, "is_fresh")) {
            TELL("seen answers.%s=1", picture_text(item, "address"));
        }
        if (picture_bool(item, "is_fresh") && picture_int(item, "rule") == RULE_INITDB_FAILS) {
            TELL("seen initdb_failure=%s", picture_text(item, "why"));
        }
    }
    json_array_foreach(json_object_get(status, "drift"), i, item)
    {
        if (picture_bool(item, "is_undeployed")) {
            tell_deployed(item);
        }
        if (picture_int(item, "rule") == RULE_RESTORE_IGNORED || older_says_restore_ignored(item)) {
            TELL("seen is_restore_ignored=1");
        }
    }
}

int
main(int argc, char **argv)
{
    const char *verb = argc == 2 ? argv[1] : "";
    static char input[16 << 20];
    char *const end = input + fread(input, 1, sizeof input - 2, stdin);
    char *at = input;
    struct swarm swarm;

    (void)clearenv();
    for (; at < end && *at != '\0'; at += strlen(at) + 1) {
        (void)putenv(at);
    }
    if (at++ >= end || !feof(stdin) ||
        !matches(verb, "^(files|members|labels|room|status|tasks|plan|receivers|verifier)$")) {
        (void)fputs("hadeploy: it is run by deploy/hawser, with less than 16 MB of files\n",
                    stderr);
        return 2;
    }
    if (strcmp(verb, "receivers") == 0) {
        return try_receivers(at) ? 0 : 1;
    }
    if (strcmp(verb, "verifier") == 0) {
        (void)puts(pg_scram_verifier("", at));
    } else if (strcmp(verb, "files") == 0) {
        read_files(at, (size_t)(end - at));
        check_values();
        keep_settable();
    } else if (strcmp(verb, "room") == 0) {
        check_others_ports();
        check_connections(at);
    } else if (strcmp(verb, "status") == 0) {
        pick(json_loads(at, 0, NULL));
    } else if (strcmp(verb, "tasks") == 0) {
        (void)swarm_read(&swarm, at, end);
        tell_tasks(&swarm);
    } else if (strcmp(verb, "plan") == 0) {
        tell_plan(&swarm, compose_read(swarm_read(&swarm, at, end), end));
    } else if (find_members() && strcmp(verb, "labels") == 0) {
        find_labels();
    }
    return fflush(stdout) == 0 ? 0 : 1;
}
