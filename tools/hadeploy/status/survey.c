/*
 * One survey of Docker, and what can be read from it. What is not known of data, secrets and
 * versions must not be taken for "there are none".
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"
#include "tools/hadeploy/deployment.h"

#define NAMESPACE "com.docker.stack.namespace"
#define LABEL(name) ",{{json (.Label \"hawser." name "\")}}"
#define ROW(labels) "[{{json .Name}}" labels "]"

static const char OF_ENGINE[] =
    "{\"node\":{{json .Swarm.NodeID}},\"name\":{{json .Name}},"
    "\"logs\":{{json .LoggingDriver}},\"swarm\":{{json .Swarm.Cluster}}}";

#define INCOMPLETE 3 /* the exit status of ask_objects if Docker cannot inspect all objects */

/* The refusal quotes the first failure, because the others often follow from it. */
static void
note_failure(struct deployment *d, const char *what, const struct outcome *answer)
{
    if (d->survey_failure == NULL) {
        d->survey_failure = format("Reading the %s failed: %s", what, error_of(answer));
    }
}

/* A label or a variable of another stack may contain a NUL. */
static json_t *
parse(const char *text)
{
    return json_loads(text, JSON_ALLOW_NUL, NULL);
}

static json_t *
ask_json(struct deployment *d, const char *key, const json_t *words)
{
    const struct outcome answer = ask(key, words);
    json_t *json = answer.status == 0 ? parse(answer.text) : NULL;

    if (json == NULL) {
        note_failure(d, key, &answer);
    }
    return json;
}

static json_t *
ask_rows(struct deployment *d, const char *kind, const char *row_format)
{
    json_t *words = QUESTION(ask_docker, kind, "ls", "--format", row_format);

    if (same(kind, "network")) {
        ADD(words, "--filter=scope=swarm", "--no-trunc");
    }
    const struct outcome answer = ask(kind, words);
    json_t *by_name = json_object();
    bool is_complete = answer.status == 0;

    EACH_IN(line, lines_of(answer.text)) {
        json_t *row = parse(line);

        is_complete &= json_object_set_new(by_name, text_at(row, 0), row) == 0;
    }
    if (!is_complete) {
        note_failure(d, format("%ss", kind), &answer);
    }
    return is_complete ? by_name : NULL;
}

/* `update` without a hawser.env searches all stacks for Hawser's. */
static bool
may_be_own_service(const char *name, const char *stack)
{
    return text_begins(name, format("%s_", stack)) ||
           (request.decision == DECIDE_RECOVER_FILE &&
            matches(name, "_(database|pgpool|pgbouncer)$"));
}

struct objects {
    json_t *inspected;      /* NULL if Docker has not answered */
    json_t *missing;        /* the name and the ID of each that Docker lists but cannot inspect */
    struct outcome failure; /* why it cannot */
};

/* `name_path` says where an inspected object has its name. */
static struct objects
ask_all(struct deployment *d, const char *kind, const json_t *words, const char *name_path)
{
    const char *key = format("%ss", kind);
    const struct outcome answer = ask(key, words);
    json_t *inspected = answer.status == INCOMPLETE ? parse(answer.text) : NULL;

    if (inspected == NULL) {
        return (struct objects){.inspected = ask_json(d, key, words)};
    }
    json_t *rows = ask_rows(d, kind, "[{{json .Name}},{{json .ID}}]");
    json_t *missing = json_array();
    json_t *row;
    const char *name;

    json_object_foreach(rows, name, row)
    {
        if (swarm_find(inspected, name_path, name) == NULL) {
            (void)json_array_append(missing, row);
        }
    }
    return (struct objects){rows != NULL ? inspected : NULL, missing, answer};
}

/* A service that Docker lists but cannot inspect is left out if it belongs to another stack. */
static json_t *
ask_services(struct deployment *d, const char *stack)
{
    const struct objects all = ask_all(d, "service", QUESTION(ask_objects, "service"), "Spec.Name");

    EACH(row, all.missing) {
        if (may_be_own_service(text_at(row, 0), stack)) {
            note_failure(d, format("service %s", text_at(row, 0)), &all.failure);
            return NULL;
        }
    }
    return all.inspected;
}

/* Docker 29 lists a network for which Swarm has found no addresses, but cannot inspect it. Such a
 * network gets an entry with "Error", which check_networks() refuses only if the stack uses it. */
static json_t *
ask_networks(struct deployment *d)
{
    const struct objects all =
        ask_all(d, "network", QUESTION(ask_objects, "network", "--filter=scope=swarm"), "Name");

    EACH(row, all.missing) {
        json_t *network = json_object();

        put_text(network, "Name", text_at(row, 0));
        put_text(network, "Id", text_at(row, 1));
        put_text(network, "Error", error_of(&all.failure));
        (void)json_array_append_new(all.inspected, network);
    }
    return all.inspected;
}

void
survey_ask(struct deployment *d)
{
    const char *stack = env_get_or("STACK", "hawser");
    const char *filter = format("--filter=label=" NAMESPACE "=%s", stack);

    TELL("doing reading the state of the Swarm");
    d->all_services = ask_services(d, stack);
    d->swarm.nodes = ask_json(d, "nodes", QUESTION(ask_objects, "node"));
    d->swarm.networks = ask_networks(d);
    d->containers = ask_json(d, "containers", QUESTION(ask_objects, "container", filter));
    d->secrets = ask_rows(d, "secret", ROW(LABEL("app.of") LABEL("app")));
    d->configs = ask_rows(
        d,
        "config",
        ROW(LABEL("cluster") LABEL("rotation") LABEL("copy") LABEL("migration") LABEL("defaults")));
    d->engine = ask_json(d, "engine", QUESTION(ask_docker, "info", "--format", OF_ENGINE));
    const struct outcome client =
        ask("client", QUESTION(ask_docker, "version", "--format", "{{.Client.Version}}"));

    if (client.status != 0) {
        note_failure(d, "version of Docker", &client);
    }
    /* Most commands work without the tasks, so this failure must not hide another one. */
    d->swarm.tasks = ask_json(d, "tasks", QUESTION(ask_tasks, stack));
    d->engine = client.status == 0 ? d->engine : NULL;
    d->client = strtol(client.text, NULL, 10);
    d->swarm.services = json_array();
    EACH(service, d->all_services) {
        if (same(text_of(below(service, "Spec.Labels"), NAMESPACE), stack)) {
            (void)json_array_append(d->swarm.services, service);
        }
    }
}

void
survey_refuse(const char *failure)
{
    DIE("cannot get the state of the stack %s from Docker, so nothing was changed. %s. Try again; "
        "if the error remains, check the Swarm with: docker node ls",
        env_get_or("STACK", "hawser"),
        failure);
}

/* Only the plan needs the tasks, and says so itself. */
void
survey_demand(const struct deployment *d)
{
    if (*request.lost != '\0') {
        DIE("%s", request.lost);
    }
    if (d->all_services == NULL || json_array_size(d->swarm.nodes) == 0 ||
        d->swarm.networks == NULL || d->containers == NULL || d->secrets == NULL ||
        d->configs == NULL || d->engine == NULL) {
        survey_refuse(d->survey_failure != NULL ? d->survey_failure : "Docker lists no node");
    }
}

/* This comes after the survey, so that the agents' word is no older than Swarm's. */
void
survey_ask_agents(struct deployment *d)
{
    if (!stack_runs(d)) {
        return;
    }
    const struct outcome answer = ask("agents", QUESTION(ask_status));

    d->status = json_loads(answer.text, 0, NULL);
    d->health = answer.status;
    d->swarm.head = picture_head(d->status);
    EACH(member, json_object_get(d->status, "members")) {
        if (picture_bool(member, "is_fresh")) {
            list_add(&d->swarm.answering, picture_text(member, "address"));
        }
    }
    for (size_t i = 0; i < json_array_size(below(d->status, "expelled")); i++) {
        list_add(&d->swarm.expelled, text_at(below(d->status, "expelled"), i));
    }
}

const json_t *
service_of(const struct deployment *d, const char *name)
{
    return swarm_service(&d->swarm, name);
}

const char *
label_of(const struct deployment *d, const char *service, const char *label)
{
    return text_of(below(service_of(d, service), "Spec.Labels"), label);
}

/* Swarm fills some variables from the service's labels; stack.c says why. */
json_t *
variables_of(const json_t *service)
{
    const json_t *entries = below(service, "Spec.TaskTemplate.ContainerSpec.Env");
    json_t *all = json_object();

    for (size_t i = 0; i < json_array_size(entries); i++) {
        char *rest = format("%s", text_at(entries, i));
        const char *name = strsep(&rest, "=");
        const char *value = rest != NULL ? rest : "";

        put_text(all,
                 name,
                 matches(value, "^\\{\\{index ")
                     ? text_of(below(service, "Spec.Labels"), format("hawser.%s", name))
                     : template_unescape(value));
    }
    return all;
}

const json_t *
container_of(const struct deployment *d, const char *service)
{
    EACH(container, d->containers) {
        if (matches(picture_text(container, "Name"), format("^/%s\\.", of_stack(service)))) {
            return container;
        }
    }
    return NULL;
}

/* The databases, then the witness: two votes must not be away at once. */
struct list
agent_services(const struct deployment *d)
{
    return split(d->has_witness ? "database witness" : "database");
}

bool
stack_runs(const struct deployment *d)
{
    return *text_of(d->running, "PRIMARY_IP") != '\0';
}

bool
has_secret(const struct deployment *d, const char *name)
{
    return json_object_get(d->secrets, name) != NULL;
}

const char *
record_of(const struct deployment *d, const char *config)
{
    const json_t *row = json_object_get(d->configs, of_stack(config));
    const char *value = "";

    for (size_t i = 1; i < json_array_size(row); i++) {
        value = text_or(value, text_at(row, i));
    }
    return value;
}

/* What a manager says of itself may be 0.0.0.0, so its address is the one that the others know. */
const char *
node_address(const json_t *node)
{
    const char *manager = picture_text(node, "ManagerStatus.Addr");
    const char *port = strrchr(manager, ':');
    const int brackets = *manager == '[';

    return port == NULL ? picture_text(node, "Status.Addr")
                        : format("%.*s", (int)(port - manager) - 2 * brackets, manager + brackets);
}

const char *
node_name_of(const json_t *node)
{
    return picture_text(node, "Description.Hostname");
}

bool
node_runs_task(const struct deployment *d, const json_t *node, const char *service)
{
    EACH(task, d->swarm.tasks) {
        if (same(picture_text(task, "NodeID"), picture_text(node, "ID")) &&
            same(picture_text(task, "ServiceID"), picture_text(service_of(d, service), "ID")) &&
            same(picture_text(task, "Status.State"), "running")) {
            return true;
        }
    }
    return false;
}

bool
node_is_ready(const json_t *node)
{
    return same(picture_text(node, "Status.State"), "ready");
}

/* Swarm's constraints ignore the letter case. */
bool
node_has_label(const json_t *node, const char *name, const char *value)
{
    return strcasecmp(text_of(below(node, "Spec.Labels"), name), value) == 0;
}

long long
least_memory(const struct deployment *d)
{
    long long least = bytes_of(env_get("HAWSER_MEMORY"));

    EACH(node, d->swarm.nodes) {
        const long long bytes = picture_int(node, "Description.Resources.MemoryBytes");

        if (!node_has_label(node, "database", "false") && (least == 0 || bytes < least)) {
            least = bytes;
        }
    }
    return least;
}

static struct list
addresses_in(const json_t *running, const char *variables)
{
    struct list all = {0};

    EACH_IN(name, split(variables)) {
        all = list_plus(all, split(running != NULL ? text_of(running, name) : env_get(name)));
    }
    return list_sorted(all);
}

struct list
env_list(const char *variables)
{
    return addresses_in(NULL, variables);
}

struct list
running_list(const struct deployment *d, const char *variables)
{
    return addresses_in(d->running, variables);
}

const char *
volume_name(void)
{
    return env_get_or("HAWSER_VOLUME", of_stack("database"));
}

/* Before services had the label, all but HAProxy's had a variable of Hawser's. */
bool
is_ours(const struct deployment *d, const char *service)
{
    json_t *variables =
        variables_of(service_of(d, same(service, "haproxy") ? "database" : service));
    const json_t *value;
    const char *name;

    json_object_foreach(variables, name, value)
    {
        if (text_begins(name, "HA_")) {
            return true;
        }
    }
    return *label_of(d, service, "hawser.stack") != '\0';
}

bool
will_start(const struct deployment *d, const char *service)
{
    return list_has(d->plan.restarts, service) || list_has(d->plan.added, service);
}

const json_t *
swarm_find(const json_t *list, const char *path, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (same(picture_text(json_array_get(list, i), path), text)) {
            return json_array_get(list, i);
        }
    }
    return NULL;
}

const json_t *
swarm_service(const struct swarm *swarm, const char *name)
{
    return swarm_find(swarm->services, "Spec.Name", format("%s_%s", env_get("STACK"), name));
}
