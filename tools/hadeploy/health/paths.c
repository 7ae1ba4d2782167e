/*
 * Whether a container on each node can connect to the members' ports, including those of its own
 * machine. Docker forwards the calls of other machines past a firewall such as ufw, but a call from
 * the machine's own containers is an incoming connection, which ufw drops by default.
 *
 * Before the first deployment, temporary tasks listen on these ports in place of the members.
 */
#include "tools/hadeploy/deployment.h"

#define GUIDE "docs/install/rented-servers.md"

static const char *
service_on(const json_t *node)
{
    return list_has(env_list(DATABASES), node_address(node))       ? "database"
           : list_has(env_list("WITNESS_IPS"), node_address(node)) ? "witness"
                                                                   : "";
}

/* A running member still has the ports of the last deployment. */
static struct list
ports_of(const struct deployment *d, const json_t *stack, const char *service)
{
    struct list ports = {0};

    if (stack_runs(d)) {
        EACH(port, below(service_of(d, service), "Endpoint.Ports")) {
            list_add(&ports, format("%lld", (long long)picture_int(port, "PublishedPort")));
        }
    } else {
        EACH(port, compose_as_texts(below(stack, format("services.%s.ports", service)))) {
            list_add(&ports, text_of(port, "published"));
        }
    }
    return list_sorted(ports);
}

static bool
can_be_called(const struct deployment *d, const json_t *node)
{
    if (*service_on(node) == '\0' || !node_is_ready(node)) {
        return false;
    }
    return stack_runs(d) ? node_runs_task(d, node, service_on(node))
                         : same(picture_text(node, "Spec.Availability"), "active");
}

static const char *
commands_for_own_containers(const char *ports)
{
    return format("With ufw, run this on that machine:\n"
                  "  ufw allow in on docker_gwbridge to any port %s proto tcp\n"
                  "  ufw allow in on docker0 to any port %s proto tcp\n"
                  "With firewalld, run:\n"
                  "  firewall-cmd --permanent --zone=docker --change-interface=docker_gwbridge\n"
                  "  firewall-cmd --reload",
                  ports,
                  ports);
}

/* Docker forwards a published port to the container, so ufw needs a rule of the kind `route`. */
static const char *
commands_for_another_node(const char *source, const char *target, const char *ports)
{
    return format(
        "Allow the ports %s from %s in your provider's firewall. With ufw, run this on %s:\n"
        "  ufw route allow from %s to any port %s proto tcp\n"
        "With firewalld, run:\n"
        "  firewall-cmd --permanent --zone=trusted --add-source=%s\n"
        "  firewall-cmd --reload",
        ports,
        source,
        target,
        source,
        ports,
        source);
}

/* Every member needs the agents' ports, which are those of a witness. A node without a member needs
 * the ports only if it runs a gateway or hactl. */
static bool
is_needed(const struct deployment *d, const json_t *stack, const json_t *caller, const char *port)
{
    return list_has(ports_of(d, stack, service_on(caller)), port);
}

/* `call` has the fields node and port. */
static void
tell_failure(const struct deployment *d, const json_t *stack, const char *from, const json_t *call)
{
    const json_t *caller = swarm_find(d->swarm.nodes, "Description.Hostname", from);
    const json_t *target = below(call, "node");
    const char *port = text_of(call, "port");
    const char *ports = list_join(ports_of(d, stack, service_on(target)), ",");

    probes_record_failure();
    TELL("%s a container on %s cannot connect to port %s of %s (%s), so Hawser cannot work "
         "correctly on %s. A firewall probably blocks the connection (see " GUIDE "). %s",
         is_needed(d, stack, caller, port) ? "fault" : "warn",
         from,
         port,
         node_name_of(target),
         caller == target ? format("its own machine, %s", node_address(target))
                          : node_address(target),
         from,
         caller == target
             ? commands_for_own_containers(ports)
             : commands_for_another_node(node_address(caller), node_name_of(target), ports));
}

/* A task answers with ANSWERED plus the position of its first failed call. A machine whose own task
 * has not ended may just have failed, so a call to that machine shows nothing about a firewall. */
static void
judge_calls(const struct deployment *d,
            const json_t *stack,
            const json_t *calls,
            const struct probed *tasks)
{
    struct list untested = {0};

    EACH_PROBED(task, tasks) {
        const json_t *call = json_array_get(calls, (size_t)(task->answer - ANSWERED));
        const char *target = node_name_of(below(call, "node"));

        if (firewall_refuses_node(d, task->node)) {
            continue;
        }
        if (call != NULL &&
            (probe_has(tasks, target, "Complete") || probe_has(tasks, target, "Failed"))) {
            tell_failure(d, stack, task->node, call);
        } else if (!same(task->state, "Complete")) {
            list_add(&untested, text_or(task->node, "the nodes"));
        }
    }
    if (untested.n > 0) {
        TELL("warn could not check whether %s can connect to all members' ports, because a test "
             "task did not run. A firewall that blocks these ports would go unnoticed",
             list_join(untested, ", "));
    }
}

void
paths_check(struct deployment *d)
{
    const json_t *stack = stack_make(d);
    json_t *calls = json_array();
    json_t *listeners = json_array();
    struct list words = {0};
    struct list all_ports = {0};

    EACH(node, d->swarm.nodes) {
        if (!can_be_called(d, node)) {
            ADD(listeners, "--constraint", format("node.id!=%s", picture_text(node, "ID")));
            continue;
        }
        EACH_IN(port, ports_of(d, stack, service_on(node))) {
            (void)json_array_append_new(calls, json_pack("{s:O, s:s}", "node", node, "port", port));
            list_add(&words, format("%s/%s", node_address(node), port));
            list_add(&all_ports, port);
        }
    }
    if (words.n == 0) {
        return;
    }
    const struct list no_ports = {0};

    d->listening = stack_runs(d) ? no_ports : all_ports;
    json_t *question = QUESTION(
        probe_paths, d->images[0].reference, list_join(words, " "), list_join(d->listening, " "));

    (void)json_array_extend(question, listeners);
    const struct outcome answer = ask("paths", question);

    d->has_failed_to_listen = answer.status > 0 && d->listening.n > 0;
    if (answer.status > 0) {
        TELL("warn could not check whether the nodes can connect to the members' ports: %s. A "
             "firewall that blocks these ports would go unnoticed",
             error_of(&answer));
    } else {
        judge_calls(d, stack, calls, probe_read_tasks(answer.text));
    }
}
