/*
 * What a deployment means for the cluster: its identity, its members and its primary.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

/* The answer is 0 for nothing, 3 for data alone, and 4 for a member's state. */
#define LOOK_INTO_VOLUME                                                                           \
    "[ ! -e \"$HA_STATE_DIR/log\" ] || exit 4; [ ! -e \"$PGDATA/PG_VERSION\" ] || exit 3"
#define DATA_ALONE 3

/* ---- its ID: `docker stack rm` keeps the config, so empty nodes found no second cluster ---- */

void
cluster_recall(struct deployment *d)
{
    const char *kept = record_of(d, "cluster");

    d->cluster_id = in_small_letters(
        env_get_or("HA_CLUSTER_ID", *kept != '\0' ? kept : text_of(d->running, "HA_CLUSTER_ID")));
    if (!request.new_cluster && *request.restore_to == '\0') {
        return;
    }
    if (env_is_set("HA_CLUSTER_ID")) {
        DIE("HA_CLUSTER_ID=%s: with this variable, the nodes would wait for that cluster instead "
            "of creating a new one. Remove the variable, then run this command again",
            env_get("HA_CLUSTER_ID"));
    }
    if (request.new_cluster && stack_runs(d)) {
        DIE("--new-cluster: the stack %s still exists, so nothing was changed. To create a new "
            "cluster, first remove the stack with: docker stack rm %s",
            env_get("STACK"),
            env_get("STACK"));
    }
    d->cluster_id = "";
}

const struct probed *
cluster_probe_volumes(const struct deployment *d, int seconds, const char *script)
{
    TELL("doing checking the volumes for existing data");
    return probe("volumes",
                 seconds,
                 WORDS("--constraint",
                       "node.labels.database!=false",
                       "--env",
                       format("PGDATA=%s", env_or_preset("PGDATA")),
                       "--mount",
                       format("type=volume,source=%s,target=/var/lib/"
                              "postgresql,volume-label=com.docker.stack.namespace=%s",
                              volume_name(),
                              env_get("STACK")),
                       d->images[0].reference,
                       "-c",
                       script));
}

/* False if a node has a member's state, or is silent and may have one. */
static bool
is_gone_everywhere(const struct deployment *d, bool *keeps_data)
{
    const struct probed *tasks = cluster_probe_volumes(d, PROBE_SECONDS, LOOK_INTO_VOLUME);

    await_answers();
    EACH(node, d->swarm.nodes) {
        const bool has_data = probe_on(tasks, node_name_of(node)).answer == DATA_ALONE;

        if (!node_has_label(node, "database", "false") && !has_data &&
            !probe_has(tasks, node_name_of(node), "Complete")) {
            return false;
        }
        *keeps_data |= has_data;
    }
    return true;
}

/* For a stack that does not run. The step ends the command if there was an earlier cluster, unless
 * the owner has asked for a new one. */
static void
judge_creation(struct deployment *d)
{
    const bool has_backups = env_is_set("HA_BACKUP") && !env_is_set("STANDBY_OF");
    const char *image = has_backups ? d->images[0].reference : "";
    bool keeps_data = false;

    if (env_is_set("HA_CLUSTER_ID") || env_is_set("HA_RESTORE_FROM") ||
        (*record_of(d, "cluster") == '\0' && !has_backups) ||
        (!request.new_cluster && !is_gone_everywhere(d, &keeps_data))) {
        return;
    }
    if (!keeps_data) {
        STEP(look_for_earlier_cluster, image, record_of(d, "cluster"), volume_name());
    } else if (*d->cluster_id != '\0') {
        TELL("note the stack was removed, and the cluster %s was deleted from every node, so a new "
             "cluster is created with the data that is left",
             d->cluster_id);
        d->cluster_id = "";
    }
}

void
cluster_judge(struct deployment *d)
{
    const char *answering = status_cluster(d->status);

    if (request.decision == DECIDE_DEPLOY && !stack_runs(d)) {
        judge_creation(d);
    }
    if (*d->cluster_id == '\0') {
        d->cluster_id = *request.restore_to != '\0' ? "" : answering;
    } else if (*answering != '\0' && !same(answering, d->cluster_id)) {
        DIE("the running agents belong to the cluster %s, but this stack expects the cluster %s, "
            "so nothing was changed. Put the original volumes back on the nodes. Or, to keep the "
            "cluster that is running, set HA_CLUSTER_ID=%s",
            answering,
            d->cluster_id,
            answering);
    }
}

/* ---- its members ---- */

/* Each agent then declares its whole environment again, and with it the primary named there. */
static bool
changes_declaration(const struct deployment *d)
{
    EACH_IN(name, split("HA_FAILOVER HA_LEASE_MS HA_MAX_LAG HA_SYNC HA_SYNC_COUNT")) {
        const char *usual = default_of(name);

        if (!same(text_or(text_of(d->running, name), usual), env_get_or(name, usual))) {
            return true;
        }
    }
    return false;
}

struct list
cluster_leaving(const struct deployment *d)
{
    struct list leaving = {0};

    EACH_IN(a, running_list(d, MEMBERS)) {
        list_add(&leaving, list_has(env_list(MEMBERS), a) ? "" : a);
    }
    return leaving;
}

/* Where no cluster answers, only the two lists tell. */
static const char *
loss_by_lists(const struct deployment *d)
{
    const char *loss = "";

    EACH_IN(a, cluster_leaving(d)) {
        loss = format("%s%s will be removed from the cluster. The cluster does not respond, so "
                      "Hawser cannot tell whether that loses data. To check, run: %s\n",
                      loss,
                      a,
                      command_line("status"));
    }
    if (split(env_get("REPLICAS_IP")).n == 0 || env_list(VOTERS).n < 3) {
        TELL("note with the new member list, no failover is possible. A failover needs a standby "
             "and three voting members. Until you add members, writes stop whenever the primary is "
             "down");
    }
    return loss;
}

/* Founders are a majority of their list, and include its primary. So the running list may have a
 * cluster that the new founders do not meet, if its primary is another, and silent with a majority.
 */
static bool
may_hide_cluster(const struct deployment *d)
{
    const char *primary = text_of(d->running, "PRIMARY_IP");
    const struct list voters = running_list(d, VOTERS);
    size_t n_silent = 0;

    EACH_IN(a, voters) {
        n_silent += !list_has(d->swarm.answering, a);
    }
    return !env_equals("PRIMARY_IP", primary) && !list_has(d->swarm.answering, primary) &&
           2 * n_silent > voters.n;
}

static void
plan_other_members(struct deployment *d)
{
    const char *loss = status_loss(d->status);

    d->has_other_members = true;
    d->needs_restart = *picture_text(d->status, "cluster_id") == '\0';
    d->loss = loss != NULL ? loss : loss_by_lists(d);
    /* New nodes may be a majority of the list, and would found a cluster of their own. */
    if (*picture_text(d->status, "cluster_id") != '\0' || is_declared(&d->swarm)) {
        d->only_joins = "on";
    } else if (may_hide_cluster(d)) {
        d->only_joins = "on";
        TELL("note the previous members do not respond and might already have a cluster, so the "
             "new members will not create one. If there never was a cluster, run `docker stack rm "
             "%s`, then deploy again",
             env_get("STACK"));
    }
}

static bool
has_same(const struct deployment *d, const char *variables)
{
    return same(list_join(env_list(variables), " "), list_join(running_list(d, variables), " "));
}

/* The services keep their lists as long as the members are the same: a task that restarts with
 * another primary would declare it. Moving the primary is the business of the job. */
void
cluster_plan_members(struct deployment *d)
{
    const bool is_same = has_same(d, "PRIMARY_IP REPLICAS_IP") && has_same(d, "WITNESS_IPS") &&
                         has_same(d, "READER_IPS");
    const bool keeps_lists = is_same && (has_same(d, "PRIMARY_IP") || !changes_declaration(d));

    env_export("HA_MEMBERS",
               format("%s %s witness %s reader %s",
                      env_get("PRIMARY_IP"),
                      env_get("REPLICAS_IP"),
                      env_get("WITNESS_IPS"),
                      env_get("READER_IPS")));
    d->tasks_primary = keeps_lists ? text_of(d->running, "PRIMARY_IP") : env_get("PRIMARY_IP");
    d->tasks_replicas = keeps_lists ? text_of(d->running, "REPLICAS_IP") : env_get("REPLICAS_IP");
    env_export("MEMBERS_PRIMARY_IP", d->tasks_primary);
    env_export("MEMBERS_REPLICAS_IP", d->tasks_replicas);
    d->only_joins = text_of(d->running, "HA_JOIN");
    d->loss = "";
    if (!is_same && stack_runs(d)) {
        plan_other_members(d);
    }
}

/* ---- its primary ---- */

static const char *
without_images(const char *file)
{
    const char *rest = "";

    EACH_IN(line, lines_of(file)) {
        rest = matches(line, "^HAWSER_[A-Z]*_IMAGE=") ? rest : format("%s%s\n", rest, line);
    }
    return rest;
}

/* Without the job, only the file tells whether the deployment before had the same primary. */
static bool
is_primary_repeated(const struct deployment *d)
{
    const char *before = stack_deployed_file(service_of(d, "database"));

    return needs_certificate() ? same(without_images(before), without_images(d->kept))
                               : job_has_declared_primary(d);
}

/*
 * The job counts only when it names another primary than at its last run, because Swarm repeats it
 * on each node that returns. So the script brings back a primary that has moved since, by a
 * switchover, which is no consent to lose commits (docs/internals/protocol.md, "The gate"). Under
 * HA_FAILOVER=auto the primary stays where it is, also if this deployment's restarts move it.
 */
void
cluster_plan_primary(struct deployment *d)
{
    const char *head = d->swarm.head;
    const char *refusal = status_refusal_of_number(d->status);
    /* No agent answers while the members are stopped. */
    const char *failover = text_or(picture_text(d->status, "declaration.failover"),
                                   migration_is_begun(d) ? text_of(d->running, "HA_FAILOVER") : "");

    d->takes_any_primary = same(failover, "auto") && !d->has_other_members &&
                           same(text_of(d->running, "HA_FAILOVER"), env_get("HA_FAILOVER")) &&
                           (env_equals("PRIMARY_IP", head) || is_primary_repeated(d));
    if (list_has(d->swarm.expelled, env_get("PRIMARY_IP")) &&
        *address_of(&d->swarm, env_get("PRIMARY_IP")) == '\0') {
        DIE("PRIMARY_IP: %s was expelled from the cluster with `hactl expel`, so it cannot be the "
            "primary. Set PRIMARY_IP to the address of a current member",
            env_get("PRIMARY_IP"));
    }
    if (*head == '\0' || env_equals("PRIMARY_IP", head)) {
        return;
    }
    if (d->takes_any_primary) {
        TELL("note the current primary is %s, not the one in your settings, and a deployment does "
             "not move it. To move the primary, run: %s",
             head,
             command_line(format("declare %s", env_get("PRIMARY_IP"))));
    } else if (refusal != NULL) {
        DIE("%s", refusal);
    } else {
        TELL("note the current primary is %s, and a deployment moves the primary to %s",
             head,
             env_get("PRIMARY_IP"));
    }
    /* A deployment that began beside a serving primary agrees to no loss. Only that primary's own
     * agent knows that it serves: the others count on a lost one until its lease ends. */
    if (*picture_head(json_loads(ask("primary", QUESTION(ask_status, head)).text, 0, NULL)) !=
        '\0') {
        env_export("HACTL_PLANNED", "1");
    }
}
