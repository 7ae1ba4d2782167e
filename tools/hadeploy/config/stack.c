/*
 * The compose files of deploy/, the variables and the decisions become the one file for Docker.
 */
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "base/command_name.h"
#include "base/encrypted_folder.h"
#include "tools/hadeploy/deployment.h"

#define LOG_FILES 4

/* Half covers shared_buffers, which is a quarter, and the sessions. */
long long
stack_reserved_memory(const struct deployment *d)
{
    return env_equals("HAWSER_MEMORY_RESERVATION", "auto")
               ? least_memory(d) / 2
               : bytes_of(env_get("HAWSER_MEMORY_RESERVATION"));
}

static json_t *
read_shipped_files(const struct deployment *d)
{
    const bool has_pgbouncer = list_has(d->gateways, "pgbouncer");
    const struct {
        const char *file;
        bool is_wanted;
    } all[] = {
        {"stack.yml", true},
        {"pgbouncer.yml", has_pgbouncer},
        {"declare.yml", job_is_in_file(d)},
        {"witness.yml", d->has_witness},
        {"haproxy.yml", request.gateway == USE_HAPROXY},
        {"memory.yml", stack_reserved_memory(d) > 0},
        {"own-pki.yml", env_is_set("HA_TLS_DIR")},
        {"firewall.yml", firewall_is_on()},
    };
    json_t *stack = json_object();

    for (size_t i = 0; i < HA_COUNT_OF(all); i++) {
        stack = all[i].is_wanted ? compose_add(stack, part(all[i].file)->text) : stack;
    }
    if (!d->has_witness) {
        (void)json_object_del(below(stack, "services"), "witness");
    }
    if (!has_pgbouncer) {
        (void)json_object_del(below(stack, "services"), "pgbouncer");
    }
    if (request.gateway == USE_PGBOUNCER) {
        (void)json_object_del(below(stack, "services"), "pgpool");
        (void)json_object_del(below(stack, "services.database.environment"), "PGPOOL_HOSTS");
    }
    return compose_filled(stack);
}

/* ---- HAProxy ---- */

/* haproxy.cfg with the members in the place of its examples. */
static const char *
haproxy_configuration(void)
{
    const char *done = "";

    for (char *rest = format("%s", part("haproxy.cfg")->text); rest != NULL && *rest != '\0';) {
        const char *line = strsep(&rest, "\n");
        const char *const *members = list_items(
            matches(line, "^    server node1 ") ? env_list(DATABASES) : (struct list){0});

        for (size_t i = 0; members[i] != NULL; i++) {
            done = format("%s    server node%zu %s:%s check port %s verifyhost %s\n",
                          done,
                          i + 1,
                          members[i],
                          env_or_preset("PORT_DATABASE"),
                          env_or_preset("HA_HTTP_PORT"),
                          members[i]);
        }
        done = matches(line, "^    server node[0-9]+ ") ? done : format("%s%s\n", done, line);
    }
    return done;
}

/* The CA is known only when agents run. */
static const char *
haproxy_ca(void)
{
    return format("%s\n",
                  text_or(request.ca, UNNAMED("# deploy/hawser puts here what hactl ca prints")));
}

static const char *
haproxy_sum(void)
{
    return sum_of(haproxy_configuration(), haproxy_ca(), strlen(haproxy_ca()));
}

void
stack_create_haproxy_configs(void)
{
    STEP(create_haproxy_configs, haproxy_sum(), haproxy_configuration(), haproxy_ca());
}

/* ---- what the variables add ---- */

static void
add_port(json_t *service, const char *port, const char *mode)
{
    if (!same(port, "0")) {
        (void)json_array_append_new(
            list_at(service, "ports"),
            json_pack("{s:s, s:s, s:s}", "target", port, "published", port, "mode", mode));
    }
}

static void
add_pgpool(json_t *pgpool)
{
    EACH(port, env_is_set("PGPOOL_NETWORK_PORT") ? below(pgpool, "ports") : NULL) {
        if (same(text_of(port, "published"), env_or_preset("PGPOOL_PORT"))) {
            put_text(port, "target", env_get("PGPOOL_NETWORK_PORT"));
        }
    }
    if (env_is_set("PGPOOL_NETWORK_PORT")) {
        put_text(mapping_at(pgpool, "environment"), "PGPOOL_PORT", env_get("PGPOOL_NETWORK_PORT"));
    }
    add_port(
        pgpool, env_get_or("PGPOOL_READ_PORT", "0"), env_get_or("PGPOOL_PUBLISH_MODE", "ingress"));
}

static void
join_network(json_t *service, const char *key)
{
    if (json_object_size(below(service, "networks")) > 0) {
        (void)json_object_update_missing(below(service, "networks"), json_pack("{s:n}", key));
        return;
    }
    for (size_t i = 0; i < json_array_size(below(service, "networks")); i++) {
        if (same(text_at(below(service, "networks"), i), key)) {
            return;
        }
    }
    ADD(list_at(service, "networks"), key);
}

static void
add_gateway(const struct deployment *d, json_t *stack, const char *kind)
{
    json_t *service = service_in(stack, kind);

    if (same(kind, "pgbouncer")) {
        add_port(service,
                 env_or_preset("PGBOUNCER_SESSION_PORT"),
                 env_get_or("PGBOUNCER_PUBLISH_MODE", "ingress"));
    } else if (d->n_pgpools > 1 && !local_is_on(d) &&
               !same(picture_text(service, "deploy.mode"), "global")) {
        put_text(mapping_at(service, "deploy"), "replicas", format("%zu", d->n_pgpools));
        (void)json_object_set_new(
            mapping_at(service, "deploy.placement"), "max_replicas_per_node", json_integer(1));
    }
    if (same(kind, "pgpool")) {
        add_pgpool(service);
    }
    EACH(config, same(kind, "haproxy") ? WORDS("haproxy", "haproxy_ca") : NULL) {
        json_t *entry = mapping_at(mapping_at(stack, "configs"), json_string_value(config));

        (void)json_object_del(entry, "file");
        (void)json_object_set_new(entry, "external", json_true());
    }
    EACH_IN(name, env_list("HAWSER_NETWORKS")) {
        const char *key = format("other_%s", name);

        (void)json_object_set_new(mapping_at(stack, "networks"),
                                  key,
                                  json_pack("{s:b, s:s}", "external", true, "name", name));
        join_network(service, "default");
        join_network(service, key);
    }
}

/*
 * The lists are labels of the services, and the variables are templates that name these labels.
 * Swarm fills them in when it makes a task, and replaces no task for a label. So each new task has
 * the present members, and the job `declare` tells them to the agents that run.
 */
static void
add_live_variable(json_t *service, const char *name, const char *value)
{
    put_text(mapping_at(service, "environment"),
             name,
             format("{{index .Service.Labels \"hawser.%s\"}}", name));
    put_text(mapping_at(service, "deploy.labels"), format("hawser.%s", name), value);
}

static void
add_members(const struct deployment *d, json_t *service, bool is_agent)
{
    add_live_variable(service, "PRIMARY_IP", d->tasks_primary);
    add_live_variable(service, "REPLICAS_IP", d->tasks_replicas);
    add_live_variable(service, "READER_IPS", env_get("READER_IPS"));
    add_live_variable(service, "HA_CLUSTER_ID", text_or(request.cluster_id, d->cluster_id));
    if (is_agent) {
        add_live_variable(service, "WITNESS_IPS", env_get("WITNESS_IPS"));
        add_live_variable(service, "HA_JOIN", d->only_joins);
    }
}

/* Only agents get a second generation: they accept both, so gateways and the job can go from the
 * old one to the new one in a single step. */
static void
add_other_generations(const struct deployment *d, json_t *stack, const char *service)
{
    for (const struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        if (*s->other != '\0' &&
            swarm_find(below(service_in(stack, service), "secrets"), "target", s->file) != NULL) {
            (void)add_mount(stack, service, "secret", s->other, format("%s.other", s->file));
        }
    }
}

/* A directory has the same path in a task as on its node. */
static void
add_directory(json_t *database, const char *path, bool is_read_only)
{
    json_t *entry = json_pack("{s:s, s:b}", "type", "bind", "read_only", is_read_only);

    if (*path == '/') {
        put_text(entry, "source", template_escape(path));
        put_text(entry, "target", template_escape(path));
        (void)json_array_append_new(list_at(database, "volumes"), entry);
    }
}

/* The unencrypted backups of earlier times are in the folder above the encrypted ones. */
static const char *
whole_repository(const char *variable)
{
    const char *place = env_get(variable);

    return format("%.*s", (int)encrypted_folder_offset(place), place);
}

static void
add_repository(const struct deployment *d, json_t *database, const char *path, bool is_read_only)
{
    if (!names_contain("azure gcs sftp", text_of(d->extras, "PGBACKREST_REPO1_TYPE"))) {
        add_directory(database, path, is_read_only);
    }
}

static void
add_database(const struct deployment *d, json_t *stack)
{
    json_t *database = service_in(stack, "database");

    if (env_is_set("HAWSER_VOLUME")) {
        put_text(mapping_at(stack, "volumes.database"), "name", volume_name());
    }
    if (d->has_witness && *restore_suffix() != '\0') {
        put_text(mapping_at(stack, "volumes.witness"),
                 "name",
                 of_stack(format("witness%s", restore_suffix())));
    }
    /* So the deployment after a restore takes these away without a restart. */
    if (*request.restore_to != '\0' ||
        json_object_get(below(service_of(d, "database"), "Spec.Labels"),
                        "hawser.HA_RESTORE_FROM") != NULL) {
        EACH_IN(name, split(RESTORE_VARIABLES)) {
            add_live_variable(database, name, env_get(name));
        }
    }
    if (env_is_set("HAWSER_MEMORY")) {
        put_text(mapping_at(database, "deploy.resources.limits"),
                 "memory",
                 format("%lld", bytes_of(env_get("HAWSER_MEMORY"))));
    }
    if (stack_reserved_memory(d) > 0) {
        put_text(mapping_at(service_in(stack, "memory"), "deploy.resources.reservations"),
                 "memory",
                 format("%lld", stack_reserved_memory(d)));
    }
    if (env_is_set("HA_BACKUP")) {
        add_port(database, env_get_or("HA_BACKUP_PORT", default_of("HA_BACKUP_PORT")), "host");
        add_repository(d, database, whole_repository("HA_BACKUP"), false);
        add_directory(database, env_get("HA_BACKUP_DRILL_DIR"), false);
    }
    if (!same(whole_repository("HA_RESTORE_FROM"), whole_repository("HA_BACKUP"))) {
        add_repository(d, database, whole_repository("HA_RESTORE_FROM"), true);
    }
}

static void
bound_log(json_t *service)
{
    json_t *options = mapping_at(service, "logging.options");

    put_text(below(service, "logging"), "driver", "json-file");
    put_text(options, "max-size", format("%lld", bytes_of(env_get("HAWSER_LOG_SIZE")) / LOG_FILES));
    put_text(options, "max-file", format("%d", LOG_FILES));
}

/* Of the databases' image, for deploy/launcher. It is "" for a release without that command. */
static const char *
release_of(const struct deployment *d)
{
    const struct image *image = &d->images[0];

    return image->is_kept && image->had.local == NULL
               ? label_of(d, "database", "hawser.release")
               : text_of(below(image->local, "Config.Labels"), "hawser.release");
}

json_t *
stack_make(const struct deployment *d)
{
    const struct list agents = agent_services(d);

    if (!env_is_set("HAWSER_COMMAND") && *release_of(d) != '\0') {
        env_set("HAWSER_COMMAND",
                same(env_get("STACK"), "hawser") ? "hawser"
                                                 : format("hawser --stack %s", env_get("STACK")));
    }
    /* Only a deployment by hand gives Docker these two as files. */
    env_set("HAPROXY_CFG", "-");
    env_set("HAPROXY_CA", "-");
    env_set("HAPROXY_CFG_SUM", haproxy_sum());
    json_t *stack = compose_merge(read_shipped_files(d), d->additions);

    add_database(d, stack);
    EACH_IN(name, list_plus(agents, d->gateways)) {
        const bool is_agent = list_has(agents, name);

        /* Beside HAProxy, the service of Pgpool-II stays, without a task. */
        add_members(d, service_in(stack, same(name, "haproxy") ? "pgpool" : name), is_agent);
        if (is_agent) {
            add_other_generations(d, stack, name);
            put_text(mapping_at(service_in(stack, name), "environment"),
                     FIREWALL_SWITCH,
                     env_get(FIREWALL_SWITCH));
        } else {
            add_gateway(d, stack, name);
        }
        if (bytes_of(env_get("HAWSER_LOG_SIZE")) > 0) {
            bound_log(service_in(stack, name));
        }
    }
    if (local_is_on(d)) {
        local_add(stack);
    }
    if (firewall_is_on()) {
        firewall_add(d, stack);
    }
    former_defaults_mark(d, stack);
    return stack;
}

/* ---- the text ---- */

static const char *
order_of(const json_t *volume)
{
    return json_is_string(volume)
               ? json_string_value(volume)
               : format("%s %s", text_of(volume, "source"), text_of(volume, "target"));
}

static int
compare_volumes(const void *a, const void *b)
{
    return strcmp(order_of(*(json_t *const *)a), order_of(*(json_t *const *)b));
}

/* In another order than `docker service update` gives them, the next deployment would restart
 * every task. */
static void
sort_volumes(json_t *volumes)
{
    json_t **all = elements(json_deep_copy(volumes));

    qsort(all, json_array_size(volumes), sizeof(void *), compare_volumes);
    for (size_t i = 0; all[i] != NULL; i++) {
        (void)json_array_set(volumes, i, all[i]);
    }
}

static char *
in_base64(const char *text, int (*convert)(unsigned char *, const unsigned char *, int))
{
    unsigned char *converted = calloc(2 * strlen(text) + 5, 1);

    REQUIRE(converted != NULL, "memory");
    if (convert(converted, (const unsigned char *)text, (int)strlen(text)) < 0) {
        converted[0] = 0;
    }
    return (char *)converted;
}

const char *
stack_deployed_file(const json_t *service)
{
    return in_base64(text_of(below(service, "Spec.Labels"), "hawser.file"), EVP_DecodeBlock);
}

/* These are labels, so that Swarm's way back takes them along. */
static void
add_plan(const struct deployment *d, const char *name, json_t *service)
{
    json_t *labels = mapping_at(service, "deploy.labels");

    put_text(labels, "hawser.form", facts_form(compose_as_texts(service)));
    if (same(name, "database")) {
        char *file = in_base64(d->kept, EVP_EncodeBlock);

        put_text(labels, "hawser.file", file);
        free(file);
    }
    if (same(name, "database") && *release_of(d) != '\0') {
        put_text(labels, "hawser.release", release_of(d));
    }
    for (const struct image *image = d->images; image < d->images + d->n_images; image++) {
        if (same(image->kind, name) && !image->is_of_registry) {
            put_text(labels,
                     "hawser.image",
                     json_dumps(WORDS(image->name, image->reference, image->built, image->content),
                                JSON_COMPACT));
        }
    }
    if (list_has(d->plan.goes_back, name)) {
        put_text(mapping_at(service, "deploy.update_config"), "failure_action", "rollback");
    }
}

/* JSON is YAML in which no text can be taken for a number or a boolean. */
const char *
stack_text(const struct deployment *d, const char *only)
{
    json_t *stack = stack_make(d);
    json_t *services = json_copy(below(stack, "services"));
    json_t *service;
    const char *name;

    json_object_foreach(services, name, service)
    {
        if (json_object_get(d->plan.mounts, name) != NULL) {
            add_plan(d, name, service);
        }
        sort_volumes(below(service, "volumes"));
        compose_give_types(service);
        if (!same(only, "all") && !same(only, name)) {
            (void)json_object_del(below(stack, "services"), name);
        }
    }
    const char *text = json_dumps(stack, JSON_INDENT(2));

    if (text == NULL) {
        DIE("a variable has a value that is not UTF-8, which Docker would change; nothing was "
            "changed. Save hawser.env as UTF-8, then run this command again");
    }
    return doubled(text, '$');
}
