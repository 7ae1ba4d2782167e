/*
 * What is in the Swarm already: a stack that other files may have made, ports, and networks. What
 * these files do not know is never removed.
 */
#include <stdlib.h>
#include <string.h>

#include "base/system/address.h"
#include "base/text.h"
#include "tools/hadeploy/deployment.h"

void
refuse_newer_stack(const struct deployment *d)
{
    EACH(service, d->swarm.services) {
        const char *level = text_of(below(service, "Spec.Labels"), "hawser.stack");

        if (matches(level, "^[0-9]+$") && strtol(level, NULL, 10) > STACK_LEVEL) {
            DIE("%s was deployed by a newer deploy/hawser (stack format %s, but this script "
                "supports format %d at most), so nothing was changed. Use the deploy directory of "
                "the release that is running",
                picture_text(service, "Spec.Name"),
                level,
                STACK_LEVEL);
        }
    }
}

/* Such a service may be somebody's database, and its successor would be empty. */
static void
refuse_foreign_services(const struct deployment *d)
{
    struct list wanted = list_plus(
        split(d->has_witness ? "database declare witness" : "database declare"), d->gateways);
    struct list foreign = {0};

    list_add(&wanted, request.gateway == USE_HAPROXY ? "pgpool" : "");
    list_add(&wanted, stack_reserved_memory(d) > 0 ? "memory" : "");
    list_add(&wanted, firewall_is_on() ? "firewall" : "");
    EACH_IN(name, wanted) {
        if (service_of(d, name) != NULL && !is_ours(d, name)) {
            list_add(&foreign, of_stack(name));
        }
    }
    if (foreign.n > 0 && !request.replace) {
        DIE("STACK=%s: the stack already has these services, which are not Hawser's: %s. Nothing "
            "was changed. Choose another STACK name, or back up their data and add --replace "
            "(docs/install/migrating.md)",
            env_get("STACK"),
            list_join(foreign, " "));
    }
    if (foreign.n > 0) {
        TELL("say note: with --replace, a deployment replaces these services, which are not "
             "Hawser's: %s. Make sure that you have a backup of their data. To keep them running "
             "instead, use another STACK name (docs/install/migrating.md)",
             list_join(foreign, " "));
    }
}

/* Data that are in another volume would be gone for the new tasks. */
static void
check_volume(const struct deployment *d)
{
    EACH(m, below(service_of(d, "database"), "Spec.TaskTemplate.ContainerSpec.Mounts")) {
        const char *used = text_of(m, "Source");

        if (!same(text_of(m, "Type"), "volume") ||
            !text_begins(text_of(m, "Target"), "/var/lib/postgresql")) {
            continue;
        }
        if (*used != '\0' && !same(used, volume_name())) {
            TELL("fault the stack %s keeps its data in the volume %s, but your settings specify "
                 "the volume %s, so the databases would start empty. Set HAWSER_VOLUME=%s, or "
                 "deploy with another STACK name",
                 env_get("STACK"),
                 used,
                 volume_name(),
                 used);
        }
        return;
    }
}

static void
tell_unknown_variables(const struct deployment *d, const json_t *service, const json_t *in_files)
{
    json_t *variables = variables_of(service);
    struct list gone = {0};
    const json_t *value;
    const char *name;

    json_object_foreach(variables, name, value)
    {
        if (row_of(name) == NULL && json_object_get(d->extras, name) == NULL &&
            json_object_get(below(in_files, "environment"), name) == NULL) {
            list_add(&gone, name);
        }
    }
    if (gone.n > 0) {
        TELL("say note: the service %s has settings that are not in these stack files, so a "
             "deployment removes them: %s. To keep them, add them to the stack files",
             picture_text(service, "Spec.Name"),
             list_join(gone, " "));
    }
}

void
check_stack_there(const struct deployment *d)
{
    json_t *files = NULL;

    for (const struct part *p = parts(); p->name != NULL; p++) {
        files = matches(p->name, "^[a-z-]*\\.yml$") ? compose_add(files, p->text) : files;
    }
    refuse_foreign_services(d);
    secrets_check_running(d);
    if (is_ours(d, "database")) {
        check_volume(d);
    }
    EACH(service, d->swarm.services) {
        const char *whole = picture_text(service, "Spec.Name");
        const char *name = whole + (text_begins(whole, of_stack("")) ? strlen(of_stack("")) : 0);
        const json_t *in_files = json_object_get(below(files, "services"), name);

        if (in_files == NULL) {
            TELL("say note: the service %s is not in these stack files, and is left unchanged. No "
                 "action is needed",
                 whole);
        } else if (is_ours(d, name)) {
            tell_unknown_variables(d, service, in_files);
        }
    }
}

/* ---- the gateways ---- */

static struct list
published_ports(const struct deployment *d)
{
    struct list lines = {0};

    EACH(service, d->all_services) {
        const json_t *constraints = below(service, "Spec.TaskTemplate.Placement.Constraints");

        EACH(port, below(service, "Endpoint.Ports")) {
            const char *line = format("%s %lld %s %s",
                                      picture_text(service, "Spec.Name"),
                                      (long long)picture_int(port, "PublishedPort"),
                                      text_of(port, "Protocol"),
                                      text_of(port, "PublishMode"));

            for (size_t i = 0; i < json_array_size(constraints); i++) {
                line = format("%s %s", line, text_at(constraints, i));
            }
            list_add(&lines, line);
        }
    }
    return lines;
}

/* Whether the nodes have the ports, and the servers the connections. */
static void
check_room(struct deployment *d)
{
    const json_t *pgpool = service_of(d, "pgpool");
    const json_t *replicated = below(pgpool, "Spec.Mode.Replicated");
    const json_t *had = variables_of(pgpool);
    const size_t n = list_has(d->gateways, "pgpool") ? d->n_pgpools : 0;

    d->new_ports = check_others_ports(published_ports(d));
    check_connections(part("configs/postgresql.conf")->text,
                      d->control,
                      n,
                      (struct pgpools){pgpool != NULL && replicated == NULL
                                           ? n
                                           : (size_t)picture_int(replicated, "Replicas"),
                                       text_of(had, "PGPOOL_NUM_INIT_CHILDREN"),
                                       text_of(had, "PGPOOL_READ_PORT"),
                                       text_of(had, "PGPOOL_READ_SESSIONS")});
}

void
check_gateways(struct deployment *d)
{
    const char *n_pgbouncers = env_get_or("PGBOUNCER_REPLICAS", default_of("PGBOUNCER_REPLICAS"));

    check_room(d);
    local_check(d);
    EACH_IN(name, env_list("HAWSER_NETWORKS")) {
        if (swarm_find(d->swarm.networks, "Name", name) == NULL &&
            swarm_find(d->swarm.networks, "Id", name) == NULL) {
            TELL("fault HAWSER_NETWORKS: %s is not a network of this Swarm. To list the networks, "
                 "run: docker network ls -f scope=swarm",
                 name);
        }
    }
    EACH_IN(name, split(request.gateway == USE_HAPROXY ? "pgbouncer" : "pgpool pgbouncer")) {
        if (service_of(d, name) != NULL && !list_has(d->gateways, name)) {
            TELL("say note: the gateway %s keeps running, but is no longer updated. When its "
                 "clients use the new gateway, run: docker service rm %s",
                 of_stack(name),
                 of_stack(name));
        }
    }
    if (list_has(d->gateways, "pgbouncer") && env_equals("PGBOUNCER_PUBLISH_MODE", "host") &&
        strtoul(n_pgbouncers, NULL, 10) >= json_array_size(d->swarm.nodes)) {
        TELL(
            "fault PGBOUNCER_REPLICAS=%s: with PGBOUNCER_PUBLISH_MODE=host, an update needs a node "
            "on which PgBouncer's ports are free. Use fewer replicas than the Swarm has nodes",
            n_pgbouncers);
    }
}

/* ---- networks: Swarm takes them from 10.0.0.0/8, as many clouds do ---- */

bool
subnet_has_member(const char *subnet)
{
    EACH_IN(address, env_list(MEMBERS)) {
        if (matches(subnet, "^[0-9.]+/[0-9]+$") && address_is_within(address, subnet)) {
            return true;
        }
    }
    return false;
}

/* A stack that runs gets a note, because this deployment may be the answer to something else. */
static void
check_network(const struct deployment *d, const char *name, const char *cure)
{
    const json_t *by_name = swarm_find(d->swarm.networks, "Name", name);
    const json_t *network = by_name != NULL ? by_name : swarm_find(d->swarm.networks, "Id", name);

    if (*text_of(network, "Error") != '\0') {
        TELL("fault the stack's tasks might never start, because it uses the network %s, which "
             "Docker lists but cannot inspect: %s. Swarm may have found no free addresses for it. "
             "To fix it: %s",
             name,
             text_of(network, "Error"),
             cure);
    }
    EACH(range, below(by_name, "IPAM.Config")) {
        if (subnet_has_member(text_of(range, "Subnet"))) {
            TELL("%s the Swarm's network %s has the subnet %s, which overlaps with the machines' "
                 "addresses, so containers on that network cannot reach the databases. To fix it: "
                 "%s",
                 stack_runs(d) ? "warn" : "fault",
                 name,
                 text_of(range, "Subnet"),
                 cure);
        }
    }
}

struct list
own_networks(const struct deployment *d)
{
    struct list networks = {0};

    list_add(&networks, of_stack("default"));
    list_add(&networks, local_is_on(d) ? local_network() : "");
    return networks;
}

/* https://github.com/moby/moby/issues/51651 */
static void
check_mesh_of_engines(const struct deployment *d)
{
    struct list affected = {0};

    EACH(node, d->swarm.nodes) {
        if (matches(picture_text(node, "Description.Engine.EngineVersion"),
                    "^29\\.(0\\.[0-9]+|1\\.[0-4])([^0-9]|$)")) {
            list_add(&affected, node_name_of(node));
        }
    }
    if (affected.n > 0) {
        TELL("warn Docker 29.0.0 to 29.1.4 drops connections through the routing mesh as soon as a "
             "gateway begins to stop, so clients can get errors during an update. Install Docker "
             "29.1.5 or later on: %s",
             list_join(affected, " "));
    }
}

void
check_networks(const struct deployment *d)
{
    EACH_IN(own, own_networks(d)) {
        check_network(
            d,
            own,
            format("run `docker stack rm %s` and `docker network rm %s`, then deploy again",
                   env_get("STACK"),
                   own));
    }
    if ((request.gateway != USE_PGBOUNCER && !env_equals("PGPOOL_PUBLISH_MODE", "host")) ||
        (list_has(d->gateways, "pgbouncer") && !env_equals("PGBOUNCER_PUBLISH_MODE", "host"))) {
        check_mesh_of_engines(d);
        check_network(d,
                      "ingress",
                      "run `docker network rm ingress`, then create it again with a subnet that "
                      "you do not use, for example: docker network create --driver overlay "
                      "--ingress --subnet 10.255.0.0/24 ingress");
    }
    EACH_IN(name, env_list("HAWSER_NETWORKS")) {
        check_network(
            d, name, "remove the network, and create it again with a --subnet that you do not use");
    }
}
