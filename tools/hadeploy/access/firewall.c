/*
 * The service of firewall.yml. tools/hafirewall has the rules.
 */
#include <string.h>

#include "base/system/address.h"
#include "tools/hadeploy/deployment.h"

#define PORTS "HAWSER_FIREWALL_PORTS"
#define PROGRAM "/usr/lib/hawser/hafirewall"
#define EXPORTER_PORT "9187" /* of monitoring.yml, which is deployed later, as a separate stack */
#define NOT_FOUND 127        /* the shell's status for a missing program */

bool
firewall_is_on(void)
{
    return env_equals(FIREWALL_SWITCH, "on");
}

bool
firewall_runs(const struct deployment *d)
{
    return service_of(d, "firewall") != NULL && is_ours(d, "firewall");
}

struct list
firewall_deployed_list(const struct deployment *d, const char *variable)
{
    return split(text_of(variables_of(service_of(d, "firewall")), variable));
}

bool
firewall_refuses_node(const struct deployment *d, const char *node)
{
    return firewall_runs(d) &&
           !list_has(firewall_deployed_list(d, FIREWALL_NODES), address_of(&d->swarm, node));
}

struct list
firewall_check_networks(const char *source, struct list typed)
{
    struct list networks = {0};

    EACH_IN(item, typed) {
        char network[ADDRESS_NETWORK_MAX];
        struct err err;

        if (address_check_network(item, network, &err) == HA_OK) {
            list_add(&networks, format("%s", network));
        } else {
            TELL("fault %s: %s", source, err.text);
        }
    }
    return networks;
}

struct list
firewall_allowed(void)
{
    return firewall_check_networks(FIREWALL_ALLOW, env_list(FIREWALL_ALLOW));
}

/* ---- the service ---- */

/* The ports that a service publishes now stay closed too, because its old tasks still use them
 * during the update. The next deployment drops them. */
static const char *
ports_of(const struct deployment *d, const json_t *stack, const char *services)
{
    struct list ports = {0};

    EACH_IN(name, split(services)) {
        const json_t *wanted = json_object_get(below(stack, "services"), name);

        EACH(port, compose_as_texts(below(wanted, "ports"))) {
            list_add(&ports, text_of(port, "published"));
        }
        EACH(port, is_ours(d, name) ? below(service_of(d, name), "Endpoint.Ports") : NULL) {
            list_add(&ports, format("%lld", (long long)picture_int(port, "PublishedPort")));
        }
    }
    return list_join(list_sorted(ports), ",");
}

/* The IDs of the nodes with that label, as arguments in a template of Swarm. */
static const char *
quoted_nodes(const struct deployment *d, const char *label, const char *value)
{
    struct list ids = {0};

    EACH(node, d->swarm.nodes) {
        if (node_has_label(node, label, value)) {
            list_add(&ids, format("\"%s\"", picture_text(node, "ID")));
        }
    }
    return list_join(list_sorted(ids), " ");
}

/* On a node without a database, port 5432 may belong to another program. Swarm evaluates the
 * conditions for each task, so a node that joins later gets all ports, like its database task. */
static const char *
ports_by_node(const struct deployment *d, const json_t *stack)
{
    const char *without_database = quoted_nodes(d, "database", "false");
    const char *witnesses = quoted_nodes(d, "witness", "true");
    const char *ports = format("%s," EXPORTER_PORT, ports_of(d, stack, "database"));

    if (*without_database != '\0') {
        ports = format("{{if not (eq .Node.ID %s)}}%s{{end}}", without_database, ports);
    }
    if (*witnesses != '\0') {
        ports = format(
            "%s,{{if eq .Node.ID %s}}%s{{end}}", ports, witnesses, ports_of(d, stack, "witness"));
    }
    return format("%s,%s", ports, ports_of(d, stack, GATEWAYS));
}

/* A node with several addresses may call from another one than it advertises. Members that are
 * being removed must reach the others until they have left. */
static struct list
trusted_addresses(const struct deployment *d)
{
    struct list candidates =
        list_plus(env_list(MEMBERS " STANDBY_OF HA_OTHER_SITE"), running_list(d, MEMBERS));
    struct list addresses = {0};

    EACH(node, d->swarm.nodes) {
        list_add(&candidates, node_address(node));
        list_add(&candidates, picture_text(node, "Status.Addr"));
    }
    EACH_IN(candidate, candidates) {
        char address[HA_ADDRESS_MAX];

        if (address_normalise(candidate, address) && !same(address, "0.0.0.0")) {
            list_add(&addresses, format("%s", address));
        }
    }
    return list_sorted(addresses);
}

void
firewall_add(const struct deployment *d, json_t *stack)
{
    json_t *variables = mapping_at(service_in(stack, "firewall"), "environment");

    put_text(variables, PORTS, ports_by_node(d, stack));
    put_text(variables, FIREWALL_NODES, list_join(trusted_addresses(d), ","));
}

/* ---- a deployment ---- */

/* A deployment tests the nodes only for a new image, because it must not wait for a lost node. */
static const struct probed *
probe_nftables(const struct deployment *d)
{
    if (!firewall_is_on() ||
        (request.decision != DECIDE_CHECK && !list_has(d->plan.new_images, "firewall"))) {
        return NULL;
    }
    json_t *options = WORDS("--network", "host", "--cap-add", "NET_ADMIN");

    ADD(options, d->images[0].reference, "-c", PORTS "=5432 " PROGRAM " --check");
    return probe("nftables", PROBE_SECONDS, options);
}

const char *
firewall_check_nodes(const struct deployment *d)
{
    struct list open = {0};

    EACH_PROBED(task, probe_nftables(d)) {
        if (!names_contain("Failed Rejected", task->state)) {
            continue;
        }
        TELL("warn the firewall cannot run on %s, so Hawser's ports are open to every address "
             "there. %s",
             task->node,
             same(task->state, "Rejected")
                 ? format("The node cannot start the image (%s). To copy the image, run: %s",
                          task->error,
                          images_distribute_command())
             : task->answer == NOT_FOUND
                 ? "The database image is older than 0.6.0, and has no firewall program"
                 : "Its kernel does not support nftables. Install a kernel that does, or close the "
                   "ports in your provider's firewall");
        list_add(&open, task->node);
    }
    return list_join(open, ", ");
}

/* The rules go first: a new stack's ports are then never open, and a new member is admitted before
 * it calls the others. */
void
firewall_deploy(const struct deployment *d)
{
    if (will_start(d, "firewall")) {
        STEP(deploy_stage, "firewall");
        STEP(wait_for_firewall);
    } else if (!firewall_is_on() && firewall_runs(d)) {
        STEP(remove, "service", of_stack("firewall"));
        STEP(remove_firewall_rules,
             picture_text(service_of(d, "firewall"), "Spec.TaskTemplate.ContainerSpec.Image"));
    }
}
