/*
 * One survey of Docker, and what can be read from it. What is not known of data, secrets and
 * versions must not be taken for "there are none".
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tools/hadeploy/deployment.h"

#define NAMESPACE "com.docker.stack.namespace"
#define ROW(a, b) "[{{json .Name}},{{json (.Label \"" a "\")}},{{json (.Label \"" b "\")}}]"

static const char OF_ENGINE[] =
    "{\"node\":{{json .Swarm.NodeID}},\"name\":{{json .Name}},"
    "\"logs\":{{json .LoggingDriver}},\"swarm\":{{json .Swarm.Cluster}}}";

static json_t *
ask_json(const char *key, const json_t *words)
{
    const struct outcome answer = ask(key, words);

    return answer.status == 0 ? json_loads(answer.text, 0, NULL) : NULL;
}

static json_t *
ask_rows(const char *kind, const char *row_format)
{
    const struct outcome answer =
        ask(kind, WORDS("ask_docker", kind, "ls", "--format", row_format));
    json_t *by_name = json_object();

    for (char **line = lines_of(answer.text); *line != NULL; line++) {
        json_t *row = json_loads(*line, 0, NULL);

        if (json_object_set_new(by_name, text_at(row, 0), row) != 0) {
            return NULL;
        }
    }
    return answer.status == 0 ? by_name : NULL;
}

/* The forms in which members.c and values.c read the nodes and the services. */
static void
describe(const struct deployment *d)
{
    const json_t *value;
    const char *key;

    EACH(node, d->swarm.nodes)
    {
        json_t *labels = below(node, "Spec.Labels");

        set_here("nodes",
                 format("%s%s %s %s\n",
                        get("nodes"),
                        node_name_of(node),
                        node_address(node),
                        fact(labels, "database")));
        json_object_foreach(labels, key, value)
        {
            set_here(
                "labels",
                format("%s%s %s=%s\n", get("labels"), node_name_of(node), key, fact(labels, key)));
        }
    }
    EACH(service, d->all_services)
    {
        set_here("services", with(get("services"), " ", picture_text(service, "Spec.Name")));
    }
}

void
survey_ask(struct deployment *d)
{
    const char *stack = get_or("STACK", "hawser");
    const char *filter = format("--filter=label=" NAMESPACE "=%s", stack);

    TELL("doing reading what the Swarm runs");
    d->all_services = ask_json("services", WORDS("ask_objects", "service"));
    d->swarm.nodes = ask_json("nodes", WORDS("ask_objects", "node"));
    d->swarm.networks =
        ask_json("networks", WORDS("ask_objects", "network", "--filter=scope=swarm"));
    d->swarm.tasks = ask_json("tasks", WORDS("ask_tasks", stack));
    d->containers = ask_json("containers", WORDS("ask_objects", "container", filter));
    d->secrets = ask_rows("secret", ROW("hawser.app.of", "hawser.app"));
    d->configs = ask_rows("config", ROW("hawser.cluster", "hawser.rotation"));
    d->engine = ask_json("engine", WORDS("ask_docker", "info", "--format", OF_ENGINE));
    const struct outcome client =
        ask("client", WORDS("ask_docker", "version", "--format", "{{.Client.Version}}"));

    d->engine = client.status == 0 ? d->engine : NULL;
    (void)json_object_set_new(d->engine, "client", json_integer(strtol(client.text, NULL, 10)));
    d->swarm.services = json_array();
    EACH(service, d->all_services)
    {
        if (same(fact(below(service, "Spec.Labels"), NAMESPACE), stack)) {
            (void)json_array_append(d->swarm.services, service);
        }
    }
    describe(d);
}

void
survey_refuse(void)
{
    DIE("Docker does not say what runs in the stack %s; nothing was changed. Try again",
        get("STACK"));
}

/* Only the plan needs the tasks, and says so itself. */
void
survey_demand(const struct deployment *d)
{
    if (is_set("lost")) {
        DIE("%s", get("lost"));
    }
    if (d->all_services == NULL || json_array_size(d->swarm.nodes) == 0 ||
        d->swarm.networks == NULL || d->containers == NULL || d->secrets == NULL ||
        d->configs == NULL || d->engine == NULL) {
        survey_refuse();
    }
}

/* This comes after the survey, so that the agents' word is no older than Swarm's. */
void
survey_ask_agents(struct deployment *d)
{
    if (!stack_runs(d)) {
        return;
    }
    const struct outcome answer = ask("agents", WORDS("ask_status"));

    d->status = json_loads(answer.text, 0, NULL);
    d->health = answer.status;
    set_here("head", picture_head(d->status));
    EACH(member, json_object_get(d->status, "members"))
    {
        if (picture_bool(member, "is_fresh")) {
            set_here("answering", with(get("answering"), " ", picture_text(member, "address")));
        }
    }
    for (size_t i = 0; i < json_array_size(below(d->status, "expelled")); i++) {
        set_here("expelled", with(get("expelled"), " ", text_at(below(d->status, "expelled"), i)));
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
    return fact(below(service_of(d, service), "Spec.Labels"), label);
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

        put(all,
            name,
            matches(value, "^\\{\\{index ")
                ? fact(below(service, "Spec.Labels"), format("hawser.%s", name))
                : value);
    }
    return all;
}

const json_t *
container_of(const struct deployment *d, const char *service)
{
    EACH(container, d->containers)
    {
        if (matches(picture_text(container, "Name"), format("^/%s\\.", of_stack(service)))) {
            return container;
        }
    }
    return NULL;
}

bool
stack_runs(const struct deployment *d)
{
    return *fact(d->running, "PRIMARY_IP") != '\0';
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

    return format("%s%s", text_at(row, 1), text_at(row, 2));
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
node_is_ready(const json_t *node)
{
    return same(picture_text(node, "Status.State"), "ready");
}

/* Swarm's constraints ignore the letter case. */
bool
node_has_label(const json_t *node, const char *name, const char *value)
{
    return strcasecmp(fact(below(node, "Spec.Labels"), name), value) == 0;
}

long long
least_memory(const struct deployment *d)
{
    long long least = bytes_of(get("HAWSER_MEMORY"));

    EACH(node, d->swarm.nodes)
    {
        const long long bytes = picture_int(node, "Description.Resources.MemoryBytes");

        if (!node_has_label(node, "database", "false") && (least == 0 || bytes < least)) {
            least = bytes;
        }
    }
    return least;
}

static const char *
addresses_in(const json_t *running, const char *variables)
{
    const char *all = "";

    for (char **name = items(variables); *name != NULL; name++) {
        all = format("%s %s", all, running != NULL ? fact(running, *name) : get(*name));
    }
    return sorted(items(all));
}

const char *
listed(const char *variables)
{
    return addresses_in(NULL, variables);
}

const char *
listed_in_stack(const struct deployment *d, const char *variables)
{
    return addresses_in(d->running, variables);
}

const char *
volume_name(void)
{
    return get_or("HAWSER_VOLUME", of_stack("database"));
}
