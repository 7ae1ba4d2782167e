/*
 * What `init` writes into a new installation's file, and what it finds out about the Swarm.
 */
#include <stdlib.h>
#include <string.h>

#include "store/state/defaults.h"
#include "tools/hadeploy/deployment.h"

#define DATABASES_MAX 5
#define PULL_SECONDS 600
#define HEARTBEAT_SECONDS 10
/* The answer is ANSWERED, plus 1 without IPVS, plus 2 with a public address. */
#define LOOK_AT_MACHINE                                                                            \
    "answer=64\n"                                                                                  \
    "has_ipvs || answer=65\n"                                                                      \
    "private='10|127|169\\.254|192\\.168|172\\.(1[6-9]|2[0-9]|3[01])|"                             \
    "100\\.(6[4-9]|[7-9][0-9]|1[01][0-9]|12[0-7])'\n"                                              \
    "if grep -qs '^[23]' /proc/net/if_inet6 || grep -B 1 '/32 host LOCAL' /proc/net/fib_trie |\n"  \
    "grep -oE '([0-9]+\\.){3}[0-9]+' | grep -qvE \"^($private)\\.\"\n"                             \
    "then answer=$((answer + 2)); fi\n"                                                            \
    "exit $answer"

static void
put_line(const char *name, const char *value)
{
    if (*value != '\0') {
        STEP(put, name, value);
    }
}

static int
compare_addresses(const void *a, const void *b)
{
    return strverscmp(node_address(*(json_t *const *)a), node_address(*(json_t *const *)b));
}

static void
demand_working_nodes(const struct deployment *d)
{
    const char *idle = "";

    EACH(node, d->swarm.nodes) {
        const char *availability = picture_text(node, "Spec.Availability");

        if (!node_is_ready(node) || !same(availability, "active")) {
            idle = format("%s %s (%s, %s)",
                          idle,
                          node_name_of(node),
                          picture_text(node, "Status.State"),
                          availability);
        }
        if (node_has_label(node, "witness", "true") && !node_has_label(node, "database", "false")) {
            DIE("%s is labelled as a witness, so it must not run a database. Run: docker node "
                "update --label-add database=false %s",
                node_name_of(node),
                node_name_of(node));
        }
    }
    if (*idle != '\0') {
        DIE("these nodes cannot run tasks:%s. Make them available, or remove them with: docker "
            "node rm NODE",
            idle);
    }
}

/* This machine comes first, if it runs a database. */
static void
put_members(struct deployment *d)
{
    prepare_variables(d);
    const json_t *self = swarm_find(d->swarm.nodes, "ID", picture_text(d->engine, "node"));
    struct list databases =
        split(node_has_label(self, "database", "false") ? "" : node_address(self));
    struct list witnesses = {0};
    json_t **nodes = elements(d->swarm.nodes);

    demand_working_nodes(d);
    qsort(nodes, json_array_size(d->swarm.nodes), sizeof(void *), compare_addresses);
    for (; *nodes != NULL; nodes++) {
        if (node_has_label(*nodes, "witness", "true")) {
            list_add(&witnesses, node_address(*nodes));
        } else if (!node_has_label(*nodes, "database", "false")) {
            list_add(&databases, node_address(*nodes));
        }
    }
    const size_t n = databases.n;

    if (n < 1 || n > DATABASES_MAX) {
        DIE("%zu nodes would run a database, but init supports 1 to %d. To exclude a node, run: "
            "docker node update --label-add database=false NODE",
            n,
            DATABASES_MAX);
    }
    put_line("PRIMARY_IP", list_item(databases, 0));
    put_line("REPLICAS_IP", list_join((struct list){databases.items + 1, n - 1}, ","));
    put_line("WITNESS_IPS", list_join(witnesses, ","));
    TELL("say the databases will run on %s%s%s",
         list_join(databases, ","),
         witnesses.n > 0 ? ", and the witness on " : "",
         list_join(witnesses, ","));
    const uint8_t sync = defaults_sync((struct member_counts){
        .n_voters = (unsigned)(n + witnesses.n), .n_databases = (unsigned)n});

    if (sync != SYNC_OFF && n == 2) {
        TELL("warn with two databases, writes continue if one of them fails. Until it is back, new "
             "commits are stored on only one machine, and are lost if that machine's disk fails");
    } else if (sync == SYNC_OFF) {
        TELL("warn no failover is possible, because a failover needs two databases and three "
             "voting members. To use a node as a witness, which only votes, run: docker node "
             "update --label-add witness=true --label-add database=false NODE");
    }
}

void
decide_list_members(struct deployment *d)
{
    put_members(d);
    if (local_is_on(d) && !list_has(d->defaulted, "PGPOOL_LOCAL")) {
        STEP(replace_line, "PGPOOL_LOCAL", format("%d", local_choose_position(d)));
    }
}

void
decide_first_settings(struct deployment *d)
{
    put_members(d);
    put_line("HA_FAILOVER", request.failover);
    put_line(FIREWALL_SWITCH, request.firewall);
}

void
decide_look_at_machines(struct deployment *d)
{
    struct list databases = {0};
    struct list lacking = {0};
    struct list exposed = {0};

    prepare_variables(d);
    TELL("doing checking the nodes");
    d->images[0].local = image_inspect("image.database", d->images[0].name);
    EACH_PROBED(task,
                probe_machines("machines", PULL_SECONDS, d->images[0].name, LOOK_AT_MACHINE)) {
        const int64_t answer = task->answer - ANSWERED;

        if (answer < 0 || answer > 3) {
            TELL("fault %s cannot run the image %s: %s. %s",
                 task->node,
                 d->images[0].name,
                 text_or(task->error, "the test task did not run"),
                 text_or(probe_explain_processor(d, d->images, task->node),
                         "The node can get the image over SSH, from a registry (--registry), or "
                         "with docker load"));
        }
        list_add(&lacking, answer % 2 == 1 ? task->node : "");
        list_add(&exposed, answer >= 2 ? task->node : "");
    }
    end_if_faulty();
    if (exposed.n > 0 && !firewall_is_on()) {
        TELL("warn the ports %s, %s, %s and the gateway ports would be open on the public address "
             "of %s. ufw does not block ports that Docker publishes. Before you deploy, set up "
             "your provider's firewall, or run: %s",
             env_or_preset("PORT_DATABASE"),
             env_or_preset("HA_PEER_PORT"),
             env_or_preset("HA_HTTP_PORT"),
             list_join(exposed, " "),
             command_line("firewall on"));
    }
    if (lacking.n > 0) {
        TELL("warn the kernel of %s has no IPVS support, so Swarm's routing mesh does not work. "
             "Clients outside the Swarm must list all nodes in their connection strings",
             list_join(lacking, " "));
    }
    EACH(node, d->swarm.nodes) {
        list_add(&databases, node_has_label(node, "database", "false") ? "" : node_name_of(node));
    }
    env_export("DATABASE_NODES", list_join(databases, " "));
}

void
check_managers(const struct deployment *d)
{
    const long long heartbeat =
        picture_int(d->engine, "swarm.Spec.Dispatcher.HeartbeatPeriod") / 1000000000;
    int n_managers = 0;

    EACH(node, d->swarm.nodes) {
        n_managers += same(picture_text(node, "Spec.Role"), "manager");
    }
    if (n_managers < 3 && json_array_size(d->swarm.nodes) >= 3) {
        TELL("warn the Swarm has only %d of the three managers that it needs to survive a "
             "manager's failure. Without a majority of its managers, Swarm cannot start any task. "
             "To add a manager, run: docker node promote NODE",
             n_managers);
    }
    if (heartbeat < HEARTBEAT_SECONDS) {
        TELL("warn if a node does not respond for %lld s, Swarm restarts its database, even if the "
             "database is healthy. To allow more time, run: docker swarm update "
             "--dispatcher-heartbeat %ds",
             3 * heartbeat,
             HEARTBEAT_SECONDS);
    } else if (heartbeat >= 2LL * HEARTBEAT_SECONDS) {
        TELL("warn Swarm takes %lld s or more to move an application away from a failed machine. "
             "To shorten this time, run: docker swarm update --dispatcher-heartbeat %ds",
             3 * heartbeat,
             HEARTBEAT_SECONDS);
    }
}

void
decide_look_at_managers(struct deployment *d)
{
    prepare_variables(d);
    check_managers(d);
}
