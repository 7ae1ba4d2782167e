/*
 * The command `firewall`, which lists and changes the settings of the service in firewall.c.
 */
#include "tools/hadeploy/deployment.h"

static void
print_lists(const struct deployment *d)
{
    const struct list allowed =
        firewall_runs(d) ? firewall_deployed_list(d, FIREWALL_ALLOW) : firewall_allowed();

    if (firewall_runs(d)) {
        TELL("print Firewall: on");
        TELL("print Nodes, members and the other site: %s",
             list_join(firewall_deployed_list(d, FIREWALL_NODES), ", "));
    } else {
        TELL("print Firewall: off. To turn it on, run: %s", command_line("firewall on"));
    }
    TELL("print Allowed networks: %s", text_or(list_join(allowed, ", "), "none"));
}

static void
write_variable(const struct deployment *d, const char *name, const char *value)
{
    if (env_is_set(name) && *env_place(name) == '\0' && !list_has(d->defaulted, name)) {
        DIE("%s is set in the environment, which takes precedence over %s. Unset it, then run this "
            "command again",
            name,
            request.env_file);
    }
    STEP(set_in_file, name, value);
}

/* The file on this manager may be older than the service, so the networks of both are kept. */
static void
change_networks(const struct deployment *d)
{
    const struct list typed =
        firewall_check_networks(request_word(&request.command), split(request.name));
    const struct list had = list_plus(
        firewall_allowed(),
        firewall_check_networks(FIREWALL_ALLOW, firewall_deployed_list(d, FIREWALL_ALLOW)));
    const bool is_removal = request.command == CMD_FIREWALL_REMOVE;
    struct list wanted = {0};

    if (split(request.name).n == 0) {
        DIE("specify an IP address such as 203.0.113.7, or a network such as 203.0.113.0/24");
    }
    EACH_IN(network, typed) {
        if (is_removal && !list_has(had, network)) {
            TELL("fault %s is not one of the allowed networks, which are: %s",
                 network,
                 text_or(list_join(list_sorted(had), ", "), "none"));
        } else if (!is_removal && matches(network, "/0$")) {
            TELL("warn %s opens Hawser's ports to the entire internet", network);
        }
    }
    end_if_faulty();
    EACH_IN(network, list_plus(had, typed)) {
        list_add(&wanted, is_removal && list_has(typed, network) ? "" : network);
    }
    const char *value = list_join(wanted, ",");

    write_variable(d, FIREWALL_ALLOW, value);
    if (!firewall_runs(d)) {
        TELL("say the firewall is not running, so this list is not in effect yet. To turn the "
             "firewall on, run: %s",
             command_line("firewall on"));
        return;
    }
    STEP(change_service,
         "update",
         "--env-add",
         format(FIREWALL_ALLOW "=%s", value),
         of_stack("firewall"));
    STEP(wait_for_firewall);
    TELL("say the firewall now allows these networks: %s", text_or(value, "none"));
}

/* After `docker stack rm`, the rules are still in the kernel, and `off` removes them. */
static void
switch_firewall(const struct deployment *d)
{
    const bool is_on = request.command == CMD_FIREWALL_ON;

    write_variable(d, FIREWALL_SWITCH, is_on ? "on" : "off");
    if (stack_runs(d)) {
        STEP(deploy_changed_file);
    } else if (is_on) {
        TELL("say the firewall starts with the stack. To deploy the stack, run: %s",
             command_line("deploy --wait"));
    } else {
        if (firewall_runs(d)) {
            STEP(remove, "service", of_stack("firewall"));
        }
        STEP(remove_firewall_rules, d->images[0].name);
    }
}

void
decide_firewall(struct deployment *d)
{
    prepare_variables(d);
    refuse_newer_stack(d);
    if (request.command == CMD_FIREWALL_LIST) {
        print_lists(d);
        return;
    }
    if (request.command == CMD_FIREWALL_ON || request.command == CMD_FIREWALL_OFF) {
        switch_firewall(d);
    } else {
        change_networks(d);
    }
    STEP(share_file);
}
