/*
 * What most verbs begin with: the variables, the survey, and what follows from the two.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/config/config.h"
#include "base/quote.h"
#include "tools/hadeploy/deployment.h"

#define UTF8_BYTES_MAX 4

static struct list
service_names(const struct deployment *d)
{
    struct list names = {0};

    EACH(service, d->all_services) {
        list_add(&names, picture_text(service, "Spec.Name"));
    }
    return names;
}

/* A plain `deploy` goes back to Pgpool-II, but other verbs must not exchange the gateway. */
static bool
keeps_haproxy(const struct deployment *d)
{
    const char *stack = env_get_or("STACK", "hawser");
    const json_t *pgpool = swarm_find(d->swarm.services, "Spec.Name", format("%s_pgpool", stack));

    return request.gateway == USE_DEPLOYED &&
           (request.updates || request.decision == DECIDE_ADD_APP ||
            request.decision == DECIDE_USE_APP || request.decision == DECIDE_RESTORE ||
            request.command == CMD_FIREWALL_ON || request.command == CMD_FIREWALL_OFF ||
            request.command == CMD_UPGRADE) &&
           list_has(service_names(d), format("%s_haproxy", stack)) &&
           below(pgpool, "Spec.Mode.Global") == NULL &&
           picture_int(pgpool, "Spec.Mode.Replicated.Replicas") == 0;
}

/* A command that is printed for repetition needs the variables that were typed before it. */
static void
remember_typed_variables(void)
{
    const char *typed = "";
    size_t n;

    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL && env_is_set(v->name) && *env_place(v->name) == '\0' &&
            !may_be_secret(v->name, env_get(v->name))) {
            typed = format("%s%s=%s ", typed, v->name, quote_shell(env_get(v->name)).text);
        }
    }
    env_export("TYPED_VARIABLES", typed);
}

void
prepare_variables(struct deployment *d)
{
    const struct part *env = part("env");
    const struct part *env_py = part("env.py");
    const bool needs_files = !request_only_looks();

    d->extras = read_files(env->text, env->size, env_py->text, env_py->size);
    if (!check_stack_name()) {
        records_end();
    }
    if (*request.lost == '\0') {
        survey_ask(d);
    }
    if (needs_files) {
        additions_ask();
    }
    await_answers();
    if (keeps_haproxy(d)) {
        request.gateway = USE_HAPROXY;
    }
    check_values(service_names(d));
    remember_typed_variables();
    d->kept = keep_settable();
    d->gateways =
        split(request.gateway == USE_BOTH ? "pgpool pgbouncer" : request_word(&request.gateway));
    env_export("STACK", env_get_or("STACK", "hawser"));
    defaults_apply(d);
    check_meshes();
    check_own_ports();
    inherited_ignore(d);
    env_export("HOST_FOR_APPLICATIONS", local_is_on(d) ? local_host() : list_item(d->gateways, 0));
    d->running = variables_of(service_of(d, "database"));
    env_export("RUNNING_MEMBERS", list_join(running_list(d, MEMBERS), " "));
    images_name(d);
    secrets_take_names(d);
    if (needs_files) {
        additions_check_files(d);
        (void)firewall_allowed();
        end_if_faulty();
        survey_demand(d);
    }
}

static bool
prepare_members(const struct deployment *d)
{
    const char *place = env_place("REPLICAS_IP");

    return find_members(&d->swarm, *place != '\0' ? format(" in %s", place) : "");
}

static void
count_gateways(struct deployment *d)
{
    struct list machines = {0}; /* one that has joined anew is listed twice */
    /* A port in host mode would keep a new task from starting beside the old one. */
    bool stops_first = env_equals("PGPOOL_PUBLISH_MODE", "host");

    EACH(node, d->swarm.nodes) {
        if (!local_is_on(d) || local_has_gateway(node)) {
            list_add(&machines, format("%s/%s", node_name_of(node), node_address(node)));
        }
    }
    /* Only a stack from before 0.7.0 has no value. */
    d->n_pgpools = strtoul(env_get_or("PGPOOL_REPLICAS", "1"), NULL, 10);
    if (local_is_on(d) ||
        (env_equals("PGPOOL_DEPLOY_MODE", "global") && request.gateway != USE_HAPROXY)) {
        d->n_pgpools = machines.n;
    } else if (d->n_pgpools > 1 && d->n_pgpools >= machines.n) {
        d->n_pgpools = machines.n;
        stops_first |= d->n_pgpools > 1; /* no node is free for a new task */
    }
    env_set("GATEWAY_UPDATE_ORDER", stops_first ? "stop-first" : "start-first");
}

/* A witness stays in the stack over deployments, or it would keep the settings of before. */
static void
find_witness(struct deployment *d)
{
    d->has_witness =
        request.witness ||
        (env_is_set("WITNESS_IPS") && (service_of(d, "witness") != NULL ||
                                       json_object_get(d->configs, of_stack("unproven")) != NULL));
    if (env_is_set("WITNESS_IPS") && !d->has_witness) {
        TELL("warn WITNESS_IPS=%s: this stack does not run a witness. Unless another stack runs "
             "it, the cluster is missing a vote. To deploy the witness, add --witness",
             env_get("WITNESS_IPS"));
    }
}

/* A deployment that may be the answer to a lost primary is not held up by a half-done update. */
static void
choose_image(const struct deployment *d, struct image *image)
{
    image_choose(d, image, image_is_pinned_here(image));
    if (*d->swarm.head != '\0' || request.updates || image->is_of_registry || image->is_kept ||
        !same(image->had.name, image->name)) {
        return;
    }
    const struct probed *tasks = probe_image(format("%s_new", image->kind), image->reference);

    await_answers();
    EACH_PROBED(task, tasks) {
        if (same(task->state, "Rejected")) {
            TELL("warn %s does not have the new version of the image %s, so the stack keeps "
                 "its current version. When the cluster accepts connections again, run: %s",
                 task->node,
                 image->name,
                 command_line("update"));
            image_keep(image);
            return;
        }
    }
}

/* Docker replaces each byte that is not part of a UTF-8 character by U+FFFD. */
static const char *
as_docker_stores(const char *value)
{
    const char *done = "";

    while (*value != '\0') {
        size_t len = 1;

        while (len <= UTF8_BYTES_MAX && json_stringn(value, strnlen(value, len)) == NULL) {
            len++;
        }
        done = len > UTF8_BYTES_MAX ? format("%s\xef\xbf\xbd", done)
                                    : format("%s%.*s", done, (int)len, value);
        value += len > UTF8_BYTES_MAX ? 1 : len;
    }
    return done;
}

/* Release 0.4.0 deployed such values. A running stack keeps what Docker has made of one, because
 * it may be a password that backups depend on. */
static bool
keep_deployed_value(const struct deployment *d, const char *name, const char *value)
{
    const char *stored = as_docker_stores(value);

    EACH(service, d->swarm.services) {
        if (same(text_of(variables_of(service), name), stored)) {
            if (json_object_get(d->extras, name) != NULL) {
                put_text(d->extras, name, stored);
            } else {
                env_set(name, stored);
            }
            return true;
        }
    }
    return false;
}

/* Docker would replace such bytes without a word. */
static void
refuse_other_encodings(const struct deployment *d)
{
    json_t *all = json_copy(d->extras);
    const json_t *value;
    const char *name;
    size_t n;

    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL && v->to != TO_SCRIPT) {
            put_text(all, v->name, env_get(v->name));
        }
    }
    json_object_foreach(all, name, value)
    {
        if (json_string(text_of(all, name)) != NULL) {
            continue;
        }
        if (keep_deployed_value(d, name, text_of(all, name))) {
            TELL("warn %s: its value is not UTF-8, so Docker has replaced some of its characters. "
                 "The stack keeps that value. Saving the file as UTF-8 would change it, so leave "
                 "the file as it is unless you want that",
                 name);
        } else {
            TELL("fault %s: its value is not valid UTF-8. Save the file as UTF-8", name);
        }
    }
}

/* The plan needs the CA certificates to tell whether HAProxy restarts, but the script fetches them
 * only when it deploys. If no member on this node can print them, those that HAProxy has count. */
static void
predict_ca(const struct deployment *d)
{
    const json_t *member = container_of(d, container_of(d, "witness") ? "witness" : "database");
    const json_t *configs =
        below(service_of(d, "haproxy"), "Spec.TaskTemplate.ContainerSpec.Configs");
    const char *config = picture_text(swarm_find(configs, "File.Name", HAPROXY_CA), "ConfigName");

    if (*request.ca != '\0' || *config == '\0') {
        return;
    }
    const struct outcome deployed = ask(
        "deployed_ca",
        QUESTION(ask_docker, "config", "inspect", "--format={{printf \"%s\" .Spec.Data}}", config));
    const struct outcome current =
        member == NULL
            ? deployed
            : ask("ca", QUESTION(ask_docker, "exec", picture_text(member, "Id"), "hactl", "ca"));

    request.ca = current.status == 0 ? current.text : deployed.text;
}

void
prepare_deployment(struct deployment *d)
{
    prepare_variables(d);
    refuse_newer_stack(d);
    secrets_find_generations(d);
    refuse_other_encodings(d);
    additions_find(d);
    end_if_faulty();
    survey_ask_agents(d);
    images_ask(d);
    predict_ca(d);
    if (container_of(d, "database") != NULL) {
        d->control = ask("control",
                         QUESTION(ask_docker,
                                  "exec",
                                  "-e",
                                  "LC_ALL=C",
                                  picture_text(container_of(d, "database"), "Id"),
                                  "pg_controldata"))
                         .text;
    }
    await_answers();
    if (!prepare_members(d)) {
        records_end();
    }
    /* Only the job gets the tags, so a label that changes restarts no database. */
    const char *tags = list_join(list_sorted(find_labels(&d->swarm)), " ");

    end_if_faulty();
    env_export("HA_NODE_LABELS", *tags != '\0' ? tags : "none");
    env_export("HACTL_PLANNED", "");
    cluster_recall(d);
    cluster_plan_members(d);
    restore_plan(d);
    find_witness(d);
    for (size_t i = 0; i < d->n_images; i++) {
        choose_image(d, &d->images[i]);
    }
    await_answers();
    rollback_refuse_old_image(d);
    if (former_defaults_are_in(d, d->images)) {
        encryption_hide_switch(d);
    }
    defaults_ask_machines(d);
    count_gateways(d);
    if (d->keeps_images && same(request.resolve, "always")) {
        request.resolve = "changed";
    }
}

/* For the verbs that go on without the Swarm, and are not held up by a wrong line of the file. */
void
decide_look(struct deployment *d)
{
    prepare_variables(d);
    if (d->swarm.nodes != NULL) {
        (void)prepare_members(d);
    }
}
