/*
 * PGPOOL_LOCAL: a Pgpool-II on each database's machine, for the applications of that machine.
 *
 * Docker looks NAME.NETWORK up as a whole first, and then as NAME on that network. The whole is the
 * host name of one healthy gateway, and NAME is an alias of all. So an application finds another
 * gateway whenever its own one is away. The name has one character of the node's ID, which keeps
 * the aliases the same whatever nodes come.
 */
#include <stdlib.h>
#include <string.h>

#include "tools/hadeploy/deployment.h"
#include "trust/subject.h"

#define ID_CHARACTERS "0123456789abcdefghijklmnopqrstuvwxyz"
#define POSITIONS 6 /* Swarm tries each template on the ID "nodeid" */
#define HOST_PATTERN "^pg-\\{\\{slice "

static int
position_in_file(void)
{
    return (int)strtol(env_get("PGPOOL_LOCAL"), NULL, 10);
}

bool
local_is_on(const struct deployment *d)
{
    return position_in_file() > 0 && list_has(d->gateways, "pgpool");
}

/* Some parsers of URLs refuse an underscore. All names must fit into a certificate, and into one
 * packet of Docker's gossip. The suffix keeps a stack called "shop" out of that top-level
 * domain. */
const char *
local_network(void)
{
    return matches(env_get("STACK"), "^[a-z][a-z0-9-]{0,9}$")
               ? format("%s-apps", env_get("STACK"))
               : format("h%.9s-apps", sum_of(env_get("STACK"), "", 0));
}

const char *
local_host(void)
{
    const int position = position_in_file();

    return format("pg-{{slice .Node.ID %d %d}}.%s", position - 1, position, local_network());
}

bool
local_has_gateway(const json_t *node)
{
    return env_equals("PGPOOL_DEPLOY_MODE", "global") || !node_has_label(node, "database", "false");
}

/* "" if each running node has a character of its own there. */
static const char *
nodes_that_share(const struct deployment *d, int position)
{
    json_t *by_character = json_object();

    EACH(node, d->swarm.nodes) {
        const char *id = format("%-*s", POSITIONS, picture_text(node, "ID"));
        const char *character = format("%c", id[position - 1]);

        if (!local_has_gateway(node) || !node_is_ready(node)) {
            continue;
        }
        if (*text_of(by_character, character) != '\0') {
            return format("%s and %s", text_of(by_character, character), node_name_of(node));
        }
        put_text(by_character, character, node_name_of(node));
    }
    return "";
}

int
local_choose_position(const struct deployment *d)
{
    const int first = position_in_file() > 0 ? position_in_file() : 1;

    for (int i = 0; i < POSITIONS; i++) {
        const int position = (first - 1 + i) % POSITIONS + 1;

        if (*nodes_that_share(d, position) == '\0') {
            return position;
        }
    }
    return first;
}

static json_t *
all_names(const char *suffix)
{
    json_t *names = json_array();

    for (const char *c = ID_CHARACTERS; *c != '\0'; c++) {
        ADD(names, format("pg-%c%s", *c, suffix));
    }
    return names;
}

/* Only the mapping has a place for aliases. */
static json_t *
networks_as_mapping(json_t *service)
{
    json_t *had = below(service, "networks");
    json_t *networks = json_is_object(had) ? json_copy(had) : json_pack("{s:{}}", "default");

    for (size_t i = 0; i < json_array_size(had); i++) {
        (void)json_object_set_new(networks, text_at(had, i), json_object());
    }
    (void)json_object_set(service, "networks", networks);
    return networks;
}

void
local_add(json_t *stack)
{
    json_t *pgpool = service_in(stack, "pgpool");
    json_t *variables = mapping_at(pgpool, "environment");
    json_t *networks = networks_as_mapping(pgpool);
    json_t *whole_names = all_names(format(".%s", local_network()));
    const char *names = text_of(variables, "HA_GATEWAY_NAMES");
    json_t *options;
    const char *key;

    /* On the other networks, the same URL leads to any gateway. */
    json_object_foreach(networks, key, options)
    {
        options = json_is_object(options) ? json_deep_copy(options) : json_object();
        (void)json_array_extend(list_at(options, "aliases"), whole_names);
        (void)json_object_set(networks, key, options);
    }
    (void)json_object_set(mapping_at(networks, "apps"), "aliases", all_names(""));
    put_text(mapping_at(stack, "networks.apps"), "name", local_network());
    if (below(stack, "services.pgbouncer") != NULL) {
        (void)mapping_at(networks_as_mapping(service_in(stack, "pgbouncer")), "apps");
    }
    EACH(name, whole_names) {
        names = format("%s%s%s", names, matches(names, ",$") ? "" : ",", json_string_value(name));
    }
    if (strlen(names) >= TRUST_NAMES_MAX) {
        DIE("HA_GATEWAY_NAMES: together with the host names of the stack %s, this list is %zu "
            "bytes too long for the gateways' certificate. Use fewer or shorter names, or set "
            "PGPOOL_LOCAL=off",
            env_get("STACK"),
            strlen(names) - TRUST_NAMES_MAX + 1);
    }
    put_text(variables, "HA_GATEWAY_NAMES", names);
    put_text(pgpool, "hostname", local_host());
    put_text(pgpool, "stop_grace_period", "100s"); /* tools/hapool/listing.h adds 30 s */
    put_text(mapping_at(pgpool, "deploy"), "mode", "global");
    if (!env_equals("PGPOOL_DEPLOY_MODE", "global")) {
        ADD(list_at(mapping_at(pgpool, "deploy.placement"), "constraints"),
            "node.labels.database != false");
    }
}

bool
local_is_switched(const struct deployment *d)
{
    const json_t *had = service_of(d, "pgpool");

    return had != NULL && request.gateway != USE_PGBOUNCER &&
           local_is_on(d) !=
               matches(picture_text(had, "Spec.TaskTemplate.ContainerSpec.Hostname"), HOST_PATTERN);
}

/* A shared name costs only speed, and this deployment may be the answer to a lost machine. */
void
local_check(const struct deployment *d)
{
    const char *sharing = local_is_on(d) ? nodes_that_share(d, position_in_file()) : "";

    if (*sharing != '\0') {
        TELL("warn PGPOOL_LOCAL=%s gives the gateways on %s the same host name, so if one of these "
             "machines fails, applications on the other one also have to wait. %s",
             env_get("PGPOOL_LOCAL"),
             sharing,
             local_choose_position(d) == position_in_file()
                 ? "The name comes from the node's ID. To get a new ID, let one of the nodes leave "
                   "the Swarm and join it again"
                 : format(
                       "Set PGPOOL_LOCAL=%d, deploy, then run `app add` again for each application",
                       local_choose_position(d)));
    }
}
