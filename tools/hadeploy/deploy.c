/*
 * The verbs `check` and `deploy`: the order of the checks, and the steps.
 */
#include <stdlib.h>
#include <string.h>

#include "tools/hadeploy/deployment.h"

/* A node that boots later than this runs the job too, and must not agree to a loss. */
#define CONSENT_SECONDS 1200

static const char *
sentences(json_t *by_key, const char *separator)
{
    const char *all = "";
    const json_t *value;
    const char *key;

    json_object_foreach(by_key, key, value)
    {
        all = format("%s%s%s", all, *all != '\0' ? separator : "", key);
    }
    return all;
}

static void
tell_plan(const struct deployment *d)
{
    const struct plan *p = &d->plan;
    const long long reserved = picture_int(service_of(d, "memory"),
                                           "Spec.TaskTemplate.Resources.Reservations.MemoryBytes");

    if (p->restarts.n == 0 && p->stays.n == 0) {
        return;
    }
    if (is_ours(d, "memory") ? reserved != stack_reserved_memory(d)
                             : stack_reserved_memory(d) > 0) {
        put_text(
            p->changes,
            format("reserved memory in bytes: %lld -> %lld", reserved, stack_reserved_memory(d)),
            "");
    }
    if (json_object_size(p->changes) > 0) {
        TELL("complain hawser: the deployment changes\n  %s", sentences(p->changes, "\n  "));
    }
    if (p->restarts.n > 0) {
        TELL("complain hawser: these services restart%s: %s",
             d->migrates ? "" : ", one task at a time",
             list_join(p->restarts, ", "));
    } else if (!d->needs_restart) {
        TELL("complain hawser: no task restarts");
    }
    if (p->added.n > 0) {
        TELL("complain hawser: these services are added: %s", list_join(p->added, ", "));
    }
    EACH_IN(line, lines_of(sentences(p->weakenings, "\n"))) {
        TELL("warn the deployment %s", line);
    }
}

static void
judge_plan(const struct deployment *d)
{
    const bool stops_members =
        list_has(d->plan.restarts, "database") || list_has(d->plan.restarts, "witness");

    if (d->swarm.tasks == NULL) {
        refuse_unless_forced(
            format("the state of the stack %s could not be read from Swarm, so a deployment might "
                   "stop writes or reduce the protection of your data. %s",
                   env_get("STACK"),
                   d->survey_failure),
            "Try again");
    } else if (d->migrates) {
        migration_judge(d);
    } else if (*d->plan.danger != '\0') {
        refuse_unless_forced(d->plan.danger,
                             "First start the missing member, or remove it from the cluster");
    } else if (stops_members && *picture_text(d->status, "cluster_id") == '\0') {
        /* This is no refusal, because the deployment may be what brings the cluster back. */
        TELL("warn no agent responds, so Hawser cannot check whether a restart is safe. The "
             "members restart even if that stops writes");
    } else if (stops_members && d->swarm.expelled.n > 0 &&
               json_array_size(below(d->status, "members")) < 3) {
        TELL("warn fewer than three members are left, so writes wait during each restart. They "
             "continue automatically afterwards");
    }
}

static void
judge_switch(const struct deployment *d)
{
    const char *danger = format("PGPOOL_LOCAL is turned %s, so the service %s must be recreated, "
                                "and applications have no gateway for about half a minute",
                                local_is_on(d) ? "on" : "off",
                                of_stack("pgpool"));

    if (request.decision != DECIDE_DEPLOY && request.decision != DECIDE_CHECK) {
        TELL("fault %s. First run: %s", danger, command_line("deploy --wait --force"));
    } else if (!request.has_grown) {
        refuse_unless_forced(local_is_on(d) ? danger
                                            : format("%s. Their database URLs then fail until you "
                                                     "run `app add` again for each application",
                                                     danger),
                             "Choose a time with little traffic");
    }
}

/* An earlier command's update ends first, and then all is decided anew. */
static void
await_earlier_update(const struct deployment *d)
{
    if ((d->plan.awaits.n == 0 && d->plan.awaits_rollback.n == 0) || request.force ||
        request.has_waited || request.decision == DECIDE_CHECK ||
        request.decision == DECIDE_RESTORE) {
        return;
    }
    await_answers();
    records_forget();
    EACH_IN(name, d->plan.awaits) {
        STEP(wait_updated, name, "replaced");
    }
    EACH_IN(name, d->plan.awaits_rollback) {
        STEP(wait_gone_back, name);
    }
    STEP(decide_after_waiting);
    records_end();
}

/* Docker's own reader knows more mistakes in edited stack files. */
static void
check_stack_file(const struct deployment *d)
{
    const struct outcome answer = ask("stack", QUESTION(print_stack, stack_text(d, "all")));

    if (answer.status > 0) {
        TELL("fault Docker refuses the stack: %s. Correct the stack files or hawser.env",
             answer.complaint);
    }
}

/* The command `firewall off` is itself the consent to open the ports. */
static bool
has_unasked_weakening(const struct deployment *d)
{
    const json_t *name;
    const char *sentence;

    json_object_foreach(d->plan.weakenings, sentence, name)
    {
        if (request.command != CMD_FIREWALL_OFF ||
            !same(json_string_value(name), FIREWALL_SWITCH)) {
            return true;
        }
    }
    return false;
}

/* A primary hands over when it restarts. Its agent knows what a standby would lack, such as the
 * rows of unlogged tables that it cannot convert. An agent before 0.7.0 converts none. */
static void
demand_consent_to_switchover(const struct deployment *d)
{
    const char *loss = picture_text(d->status, "at_risk");

    if (*loss != '\0' && *d->swarm.head != '\0' && !d->migrates &&
        running_list(d, "REPLICAS_IP").n > 0 && list_has(d->plan.restarts, "database")) {
        STEP(demand_consent,
             format("this deployment restarts the primary, so a standby takes over, and you "
                    "would lose %s",
                    loss));
    }
}

static void
check_settings(struct deployment *d)
{
    former_defaults_demand_choices(d);
    if (!former_defaults_are_in(d, d->images)) {
        encryption_demand_choice(d);
    }
    check_stack_there(d);
    check_gateways(d);
    check_networks(d);
    additions_check_roles(d);
    secrets_check(d);
    end_if_faulty();
    trials_of_variables(d);
}

void
deploy_check(struct deployment *d)
{
    const char *weakenings;

    check_settings(d);
    d->plan = plan_make(&d->swarm, stack_make(d));
    protection_judge(d);
    migration_plan(d);
    rollback_check_level(d);
    end_if_faulty();
    await_earlier_update(d);
    versions_check(d);
    if (request.decision != DECIDE_RESTORE) { /* which replaces all services */
        tell_plan(d);
        judge_plan(d);
    }
    defaults_tell(d);
    former_defaults_tell(d);
    if (local_is_switched(d)) {
        judge_switch(d);
    }
    end_if_faulty();
    if (request.decision == DECIDE_CHECK) {
        paths_check(d);
    }
    probes_check_nodes(d);
    const char *open_nodes = firewall_check_nodes(d);

    trials_in_tasks(d);
    check_stack_file(d);
    await_answers();
    end_if_faulty();
    if (d->plan.changes_access && request.decision != DECIDE_RESTORE &&
        *picture_text(d->status, "backups.backup.last_good") != '\0') {
        STEP(check_repository, d->images[0].reference, status_cluster(d->status));
    }
    cluster_judge(d);
    EACH_IN(line, lines_of(d->loss)) {
        TELL("note %s", line);
    }
    weakenings = sentences(d->plan.weakenings, "; ");
    if (!request.updates) { /* an update has checked this before its first step */
        former_defaults_check_logins(d);
    }
    if (request.decision == DECIDE_CHECK || request.decision == DECIDE_RESTORE) {
        return;
    }
    if (*open_nodes != '\0' && list_has(d->plan.added, "firewall")) {
        STEP(demand_consent, format("Hawser's ports would be open on %s", open_nodes));
    }
    if (d->migrates) {
        migration_demand_consent(d);
    }
    if (*d->loss != '\0') {
        STEP(demand_consent, "this deployment changes the members, with the losses listed above");
    } else if (has_unasked_weakening(d)) {
        STEP(demand_consent, format("this deployment %s", weakenings));
    }
    demand_consent_to_switchover(d);
    defaults_record(d);
    if (d->hides_encryption) {
        STEP(comment_out, "HA_BACKUP_ENCRYPTION");
    }
    /* Before any task is replaced, so that a webhook or a hook hears of its own end. */
    if (*weakenings != '\0' && *picture_text(d->status, "cluster_id") != '\0') {
        STEP(record_weakening, format("a deployment %s", weakenings));
    }
}

void
decide_check(struct deployment *d)
{
    prepare_deployment(d);
    cluster_plan_primary(d);
    d->has_job = true;
    deploy_check(d);
    versions_name_left_behind(d);
    (void)growth_propose(d);
    if (request.print) {
        STEP(show_stack, stack_text(d, "all"));
    }
    TELL("say %s, and nothing was changed; your settings specify primary %s, "
         "replicas %s,%s failover %s",
         probes_have_failed() ? "some nodes have not passed their tests (see the notes above)"
                              : "everything is valid",
         env_get("PRIMARY_IP"),
         env_get_or("REPLICAS_IP", "none"),
         env_is_set("READER_IPS") ? format(" readers %s,", env_get("READER_IPS")) : "",
         protection_wanted(d).failover);
}

/* ---- the steps ---- */

void
deploy_stage(const struct deployment *d)
{
    if (*request.stage == '\0') {
        return;
    }
    records_forget();
    env_set("HACTL_CONSENT_UNTIL", format("%lld", request.now + CONSENT_SECONDS));
    const char *text = stack_text(d, request.stage);

    EACH(words, d->to_create) {
        if (json_object_get(same(text_at(words, 1), "config") ? d->configs : d->secrets,
                            text_at(words, 2)) == NULL) {
            step(words);
        }
    }
    if (request.gateway == USE_HAPROXY && same(request.stage, "all")) {
        stack_create_haproxy_configs();
    }
    STEP(hand_to_swarm, request.resolve, text);
    if (d->has_job && !job_is_in_file(d) && same(request.stage, "all")) {
        job_deploy_apart(d);
    }
    records_end();
}

void
deploy_all(const struct deployment *d)
{
    if (request.gateway == USE_HAPROXY) {
        STEP(fetch_ca,
             list_join(agent_services(d), " "),
             service_of(d, "database") != NULL ? "running" : "new");
    }
    STEP(deploy_stage, "all");
}

/* A task that has waited on a node which becomes a member must start anew, to get the lists. */
static void
replace_waiting_tasks(const struct deployment *d, const char *service)
{
    EACH(task, d->swarm.tasks) {
        const json_t *node = swarm_find(d->swarm.nodes, "ID", picture_text(task, "NodeID"));

        if (same(picture_text(task, "ServiceID"), picture_text(service_of(d, service), "ID")) &&
            same(picture_text(task, "DesiredState"), "running") &&
            list_has(env_list(MEMBERS), node_address(node)) &&
            !list_has(running_list(d, MEMBERS), node_address(node))) {
            STEP(replace_task,
                 service,
                 picture_text(node, "ID"),
                 text_of(below(node, "Spec.Labels"), service));
        }
    }
}

static void
bring_members_in(const struct deployment *d)
{
    if (d->needs_restart) {
        TELL("say note: the cluster does not respond, so the tasks restart one at a time to get "
             "the new member list, which can interrupt writes briefly");
        EACH_IN(name, split("database witness pgpool pgbouncer")) {
            if (service_of(d, name) != NULL) {
                STEP(change_service, "update", "--force", of_stack(name));
            }
        }
    } else if (!d->migrates) {
        replace_waiting_tasks(d, "database");
        replace_waiting_tasks(d, "witness");
    }
    /* It is not begun here: each rotation restarts all tasks, and clients need the new values. */
    if (cluster_leaving(d).n > 0) {
        TELL("note the cluster's secrets were stored on %s, so anyone who gets that disk could log "
             "in. Unless you erase every machine that you remove, replace the secrets afterwards. "
             "Run '%s', and do the same for: %s",
             list_join(cluster_leaving(d), ", "),
             command_line("rotate cluster"),
             secrets_purposes("cluster"));
    }
}

static void
wait_for_primary(const struct deployment *d)
{
    STEP(wait_for_primary,
         d->takes_any_primary ? "any" : "declared",
         d->has_job ? "job" : "",
         d->has_other_members ? "changing" : "");
}

static void
wait_for_all(const struct deployment *d)
{
    if (d->has_job) {
        STEP(wait_declared);
    }
    EACH_IN(name, list_plus(agent_services(d), d->gateways)) {
        if (service_of(d, name) != NULL) {
            STEP(wait_updated, name, "replaced");
        }
    }
    if (d->has_other_members) {
        STEP(wait_for_members);
    }
    STEP(wait_for_tasks);
    if (service_of(d, "database") == NULL) {
        STEP(wait_for_gateways, list_join(d->gateways, " "));
        if (list_has(d->gateways, "pgpool") && !same(env_get_or("PGPOOL_READ_PORT", "0"), "0")) {
            TELL("say Pgpool-II routes connections to the primary on port %s, and to the standbys "
                 "on port %s",
                 env_or_preset("PGPOOL_PORT"),
                 env_get("PGPOOL_READ_PORT"));
        }
    }
    wait_for_primary(d); /* one that restarts may hand over */
}

void
decide_deploy(struct deployment *d)
{
    prepare_deployment(d);
    cluster_plan_primary(d);
    /* When the script has learned the ID, only labels change. */
    d->has_job = !needs_certificate() && job_has_news(d) && *request.cluster_id == '\0';
    deploy_check(d);
    deploy_stage(d);
    const json_t *growth = growth_propose(d);

    /* A major upgrade has --undo. */
    if (request.command != CMD_UPGRADE && !d->migrates && !migration_is_begun(d)) {
        rollback_print_command(d);
    }
    if (list_has(d->plan.restarts, "database") && *d->swarm.head != '\0' && !request.force) {
        STEP(wait_for_replay);
    }
    EACH_IN(name, !stack_runs(d) || local_is_on(d) ? own_networks(d) : (struct list){0}) {
        if (swarm_find(d->swarm.networks, "Name", name) == NULL) {
            STEP(make_network, name);
        }
    }
    STEP(keep_cluster, d->cluster_id, record_of(d, "cluster"));
    firewall_deploy(d);
    if (local_is_switched(d)) {
        STEP(remove, "service", of_stack("pgpool"));
    }
    if (stack_reserved_memory(d) == 0 && is_ours(d, "memory")) {
        STEP(remove, "service", of_stack("memory"));
    }
    migration_deploy(d);
    deploy_all(d);
    if (d->has_other_members) {
        bring_members_in(d);
    }
    if (needs_certificate()) {
        STEP(declare_from_member);
    }
    if (d->restores && !request.wait) {
        return;
    }
    wait_for_primary(d);
    if (request.wait) {
        wait_for_all(d);
    }
    if (request.wait && applications(d).n > 0) {
        STEP(renew_ca);
    }
    STEP(tell_cluster);
    if (request.wait && json_object_get(d->configs, of_stack("unproven")) != NULL) {
        STEP(prove_first_deployment, format("%zu", env_list(VOTERS).n));
    }
    versions_name_left_behind(d);
    if (d->hides_encryption) {
        STEP(share_file);
    }
    if (growth != NULL) {
        step(growth);
    }
}
