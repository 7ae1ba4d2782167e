/*
 * The defaults that a stack gets once: its ports, and what depends on its machines.
 *
 * The first deployment chooses them, and the Docker config STACK_defaults keeps them as words of
 * the form NAME=value. So no port moves and no server restarts when the machines change, or when
 * another manager deploys. A variable that the owner sets comes first.
 */
#include <string.h>
#include <sys/param.h>

#include "tools/hactl/common/typed_time.h"
#include "tools/hadeploy/deployment.h"

#define RECORD "defaults"
#define MAX_CONNECTIONS "max_connections" /* stands for that part of POSTGRESQL_CONF */
#define LEAST_SESSIONS 8

static const char *
conf_file(void)
{
    return part("configs/postgresql.conf")->text;
}

/* Of gateways, which local ones would override. */
static bool
has_own_number(const struct deployment *d)
{
    return env_is_set("PGPOOL_REPLICAS") && !list_has(d->defaulted, "PGPOOL_REPLICAS");
}

static void
apply(struct deployment *d, const char *name, const char *value)
{
    if (same(name, MAX_CONNECTIONS)) {
        const char *own = env_get("POSTGRESQL_CONF");

        if (connections_chosen(conf_file()) == 0) {
            env_export("POSTGRESQL_CONF", format("%s=%s%s%s", name, value, *own ? "|" : "", own));
            list_add(&d->defaulted, "POSTGRESQL_CONF");
        }
    } else if (!env_is_set(name) && !(same(name, "PGPOOL_LOCAL") && has_own_number(d))) {
        env_export(name, value);
        list_add(&d->defaulted, name);
    }
}

static void
choose(struct deployment *d, const char *name, const char *value)
{
    list_add(&d->defaults, format("%s=%s", name, value));
    apply(d, name, value);
}

static size_t
count_gateway_nodes(const struct deployment *d)
{
    size_t n = 0;

    EACH(node, d->swarm.nodes) {
        n += local_has_gateway(node);
    }
    return n;
}

/* An own certificate lacks the names of local gateways. */
bool
defaults_turn_local_on(const struct deployment *d)
{
    return count_gateway_nodes(d) >= 2 && list_has(d->gateways, "pgpool") &&
           env_list("PGPOOL_LOCAL PGPOOL_DEPLOY_MODE HA_TLS_DIR").n == 0;
}

unsigned long
defaults_max_connections(const struct deployment *d, bool turns_local_on, unsigned long sessions)
{
    const bool is_on_each_node =
        turns_local_on || local_is_on(d) || env_equals("PGPOOL_DEPLOY_MODE", "global");
    const size_t n = is_on_each_node ? count_gateway_nodes(d) : env_number("PGPOOL_REPLICAS");

    return MAX(3 * sessions, connections_needed(n, sessions));
}

/* A session costs memory in the gateway and in the server. */
static void
choose_connections(struct deployment *d)
{
    const long long megabytes = least_memory(d) >> 20;
    const unsigned long own_limit = connections_chosen(conf_file());
    unsigned long sessions = megabytes >= 3500 ? 100 : megabytes >= 1750 ? 50 : 32;

    while (own_limit != 0 && sessions > LEAST_SESSIONS &&
           defaults_max_connections(d, false, sessions) > own_limit) {
        sessions--;
    }
    choose(d, "PGPOOL_NUM_INIT_CHILDREN", format("%lu", sessions));
    const unsigned long used = connections_per_pgpool();

    /* Others still get in when only one gateway is left, and the servers have room for all. */
    choose(d, "HAWSER_APP_CONNECTIONS", format("%lu", MAX(used * 3 / 4, 1)));
    choose(
        d, MAX_CONNECTIONS, format("%lu", defaults_max_connections(d, false, MAX(sessions, used))));
}

/* TZ is not set, because it has more effects. PostgreSQL would take it as the default zone of all
 * sessions, which shifts what applications store in a timestamp without time zone. pgBackRest
 * would name backups by it, and refuses a name that is earlier than the last one. */
static void
choose_time_zone(struct deployment *d)
{
    const char *zone = env_get_or("TZ", request.zone);

    choose(d, "HACTL_TZ", typed_time_knows_zone(zone) ? zone : "Etc/UTC");
}

static void
choose_for_new_stack(struct deployment *d)
{
    EACH_IN(name, split("PGPOOL_REPLICAS PGPOOL_READ_PORT PGPOOL_NETWORK_PORT")) {
        choose(d, name, default_of(name));
    }
    if (!has_own_number(d) && defaults_turn_local_on(d)) {
        choose(d, "PGPOOL_LOCAL", format("%d", local_choose_position(d)));
    }
    choose_connections(d);
    choose(d, "HAWSER_MEMORY_RESERVATION", default_of("HAWSER_MEMORY_RESERVATION"));
    /* Another driver sends the logs elsewhere, or bounds them itself. */
    if (same(picture_text(d->engine, "logs"), "json-file")) {
        choose(d, "HAWSER_LOG_SIZE", default_of("HAWSER_LOG_SIZE"));
    }
    choose_time_zone(d);
}

bool
defaults_are_former(const struct deployment *d)
{
    return is_ours(d, "database") && *label_of(d, "database", DEFAULTS_LABEL) == '\0';
}

/* `docker stack rm` leaves the cluster's ID, and applications keep their URLs. */
static bool
has_been_deployed(const struct deployment *d)
{
    return is_ours(d, "database") || (*record_of(d, "cluster") != '\0' && !request.new_cluster &&
                                      request.command != CMD_INIT &&
                                      json_object_get(d->configs, of_stack("unproven")) == NULL);
}

void
defaults_apply(struct deployment *d)
{
    if (d->configs == NULL || d->all_services == NULL) {
        return;
    }
    if (*record_of(d, RECORD) != '\0' && !request.new_cluster) {
        EACH_IN(word, split(record_of(d, RECORD))) {
            char *value = format("%s", word);
            const char *name = strsep(&value, "=");

            apply(d, name, value != NULL ? value : "");
        }
    } else if (has_been_deployed(d)) {
        /* A stack from before 0.7.0 keeps its ports and its sizes. */
        d->origin = STACK_OF_OLDER_RELEASE;
        choose(d, "PGPOOL_READ_PORT", "0");
        choose(d, "PGPOOL_NETWORK_PORT", env_or_preset("PGPOOL_PORT"));
    } else {
        d->origin = STACK_IS_NEW;
        choose_for_new_stack(d);
    }
    apply(d, FIREWALL_SWITCH, default_of(FIREWALL_SWITCH));
}

void
defaults_ask_machines(struct deployment *d)
{
    struct list kinds = {0};
    bool lacks_ipvs = false;

    EACH_IN(gateway, request.gateway == USE_HAPROXY ? split("pgpool") : d->gateways) {
        const char *kind = in_capitals(gateway);

        list_add(&kinds, env_list(format("%s_PUBLISH_MODE", kind)).n == 0 ? kind : "");
    }
    if (d->origin != STACK_IS_NEW || kinds.n == 0 || d->images[0].here == NULL) {
        return;
    }
    const char *script = format("has_ipvs || exit %d", ANSWERED + 1);

    EACH_PROBED(task, probe_machines("machines", PROBE_SECONDS, d->images[0].reference, script)) {
        lacks_ipvs |= task->answer == ANSWERED + 1;
    }
    await_answers();
    /* Swarm's routing mesh and its virtual addresses need IPVS. */
    EACH_IN(kind, lacks_ipvs ? kinds : (struct list){0}) {
        choose(d, format("%s_PUBLISH_MODE", kind), "host");
        choose(d, format("%s_ENDPOINT_MODE", kind), "dnsrr");
    }
}

void
defaults_tell(const struct deployment *d)
{
    if (d->origin == STACK_IS_NEW) {
        TELL("complain hawser: this stack gets these defaults, and keeps them when the machines "
             "change. A value in %s overrides its default: %s",
             request.env_file,
             list_join(d->defaults, " "));
    }
}

const char *
defaults_as_lines(const struct deployment *d, const char *names)
{
    struct list lines = {0};

    EACH_IN(name, d->defaulted) {
        const char *line = line_for_file(name, env_get(name));

        list_add(&lines, names_contain(names, name) && line != NULL ? line : "");
    }
    return list_join(lines, "\n");
}

void
defaults_record(const struct deployment *d)
{
    const char *ports = defaults_as_lines(d, "PGPOOL_READ_PORT PGPOOL_NETWORK_PORT");

    if (d->origin == STACK_HAS_DEFAULTS) {
        return;
    }
    if (d->origin == STACK_OF_OLDER_RELEASE && *ports != '\0') {
        STEP(keep_ports_in_file, ports);
    }
    if (*record_of(d, RECORD) != '\0') {
        STEP(remove, "config", of_stack(RECORD));
    }
    STEP(create_record, RECORD, list_join(d->defaults, " "));
}
