/*
 * Values that only Docker would refuse, halfway through a deployment. `haagent --check` and
 * `hapool --check` judge all others.
 */
#include <string.h>

#include "agent/config/config.h"
#include "agent/config/spelling.h"
#include "base/names.h"
#include "base/system/address.h"
#include "base/units.h"
#include "tools/hactl/common/typed_time.h"
#include "tools/hadeploy/hadeploy.h"

/* The choices of --gateway for which a rule holds. */
#define ALL (~0U)
#define BOUNCER (1U << USE_PGBOUNCER | 1U << USE_BOTH)
/* Elsewhere the data would lie in the container, and be gone with it at each deployment. */
#define VOLUME                                                                                     \
    "the data must be in the volume, outside the agent's directory /var/lib/postgresql/hawser. "   \
    "Use a directory below /var/lib/postgresql, such as /var/lib/postgresql/data"

/* clang-format off */
static const struct {
    unsigned gateways;
    const char *name, *pattern; /* after a !, what it must not match */
    const char *otherwise;      /* both NULL: one of its words in variables.def */
} RULES[] = {
    {ALL, "HAWSER_FIREWALL", NULL, NULL},
    {ALL, "HA_BACKUP_ENCRYPTION", NULL, NULL},
    {ALL, "PGPOOL_PUBLISH_MODE", NULL, NULL},
    {ALL, "PGPOOL_DEPLOY_MODE", NULL, NULL},
    {ALL, "PGPOOL_ENDPOINT_MODE", NULL, NULL},
    {ALL, "PGPOOL_REPLICAS", "^[1-8]$", "the value must be a number from 1 to 8"},
    {ALL, "PGPOOL_LOCAL", "^([1-6]|[Oo][Ff][Ff])$",
        "the value must be off, or a number from 1 to 6"},
    {ALL, "HA_TLS_DIR", "^/",
        "this must be the absolute path of a directory that exists on each node"},
    {ALL, "PGDATA", "^/var/lib/postgresql/[^/.]", VOLUME},
    {ALL, "PGDATA", "!^/var/lib/postgresql/hawser(/|$)|/\\.\\./", VOLUME},
    {ALL, "ROLE_SECRETS", "^([A-Za-z0-9][A-Za-z0-9_.-]{0,62}([, ]+|$))*$",
        "the value must be names of Docker secrets, separated by commas"},
    {ALL, "HAWSER_NETWORKS", "^([A-Za-z0-9][A-Za-z0-9_.-]*([, ]+|$))*$",
        "the value must be names of Docker networks, separated by commas"},
    {ALL, "HAWSER_VOLUME", "^[A-Za-z][A-Za-z0-9_.-]+$",
        "the value must be the name of a Docker volume"},
    {ALL, "HAWSER_APP_CONNECTIONS", "^[1-9][0-9]{0,4}$",
        "the value must be a number from 1 to 99999"},
    {BOUNCER, "PGBOUNCER_PUBLISH_MODE", NULL, NULL},
    {BOUNCER, "PGBOUNCER_ENDPOINT_MODE", NULL, NULL},
    {BOUNCER, "PGBOUNCER_REPLICAS", "^[1-8]$", "the value must be a number from 1 to 8"},
    {1U << USE_HAPROXY, "HA_HTTP_CLIENT_CERT", "!^required$",
        "the stack's HAProxy has no client certificate. Set the value to optional, or use "
        "another gateway"},
};
/* clang-format on */

/* A list without another spelling keeps its separators: a changed variable restarts the tasks. */
static const char *
canonical_addresses(const char *list)
{
    const char *canonical = "";
    bool is_changed = false;
    size_t n = 0;

    EACH_IN(item, split(list)) {
        char address[HA_ADDRESS_MAX];

        if (++n > HA_MEMBERS_MAX || !address_normalise(item, address)) {
            return list;
        }
        is_changed |= strcmp(item, address) != 0;
        canonical = format("%s,%s", canonical, address);
    }
    return is_changed ? canonical + 1 : list;
}

/* The checks below, the script and Docker compare texts, wherever a value has come from. */
static void
set_canonical_spellings(void)
{
    size_t n;

    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        const char *typed = env_get(v->name);
        const char *value = names_contain("PRIMARY_IP REPLICAS_IP WITNESS_IPS READER_IPS", v->name)
                                ? canonical_addresses(typed)
                                : spelling_canonical(v->name, typed);

        if (strcmp(value, typed) != 0) {
            env_export(v->name, format("%s", value));
        }
    }
}

static void
check_choice(const char *name)
{
    size_t n;
    const struct config_variable *v = variable_find(config_variables(&n), name, strlen(name));
    uint8_t index;

    if (config_parse_choice(name, env_get(name), v->words, &index, NULL) != HA_OK) {
        TELL("fault %s=%s: the value must be one of: %s", name, env_get(name), v->words);
    }
}

long long
bytes_of(const char *size)
{
    uint64_t bytes = 0;

    return units_parse(UNITS_BYTES, size, &bytes) ? (long long)bytes : 0;
}

static void
check_size(const char *name, const char *least, const char *examples)
{
    if (env_is_set(name) && bytes_of(env_get(name)) < bytes_of(least)) {
        TELL("fault %s=%s: the value must be a size such as %s, and at least %s",
             name,
             env_get(name),
             examples,
             least);
    }
}

static void
check_mesh(const char *pooler)
{
    if (strcmp(env_get(format("%s_ENDPOINT_MODE", pooler)), "dnsrr") == 0 &&
        matches(env_get(format("%s_PUBLISH_MODE", pooler)), "^(ingress)?$")) {
        TELL("fault %s_ENDPOINT_MODE=dnsrr: Swarm's routing mesh needs the mode vip. To use dnsrr, "
             "also set %s_PUBLISH_MODE=host",
             pooler,
             pooler);
    }
}

bool
check_stack_name(void)
{
    const bool is_valid = matches(env_get("STACK"), "^([a-z0-9][a-z0-9_-]*)?$");

    if (!is_valid) {
        TELL("die STACK=%s: the name may contain only a-z, 0-9, _ and -, and must begin with a "
             "letter or a digit",
             env_get("STACK"));
    }
    return is_valid;
}

void
check_values(struct list services)
{
    const char *stack = *env_get("STACK") != '\0' ? env_get("STACK") : "hawser";

    set_canonical_spellings();
    /* PgBouncer stays in the stack over deployments, or it would keep old members and secrets. */
    if (request.gateway == USE_DEPLOYED) {
        request.gateway = !list_has(services, format("%s_pgbouncer", stack)) ? USE_PGPOOL
                          : list_has(services, format("%s_pgpool", stack))   ? USE_BOTH
                                                                             : USE_PGBOUNCER;
    }
    for (size_t i = 0; i < HA_COUNT_OF(RULES); i++) {
        const char *value = env_get(RULES[i].name);
        const bool is_negated = RULES[i].pattern != NULL && RULES[i].pattern[0] == '!';

        if (*value == '\0' || (RULES[i].gateways & 1U << request.gateway) == 0) {
            continue;
        }
        if (RULES[i].pattern == NULL) {
            check_choice(RULES[i].name);
        } else if (matches(value, RULES[i].pattern + is_negated) == is_negated) {
            TELL("fault %s=%s: %s", RULES[i].name, value, RULES[i].otherwise);
        }
    }
    if (*env_get("HACTL_TZ") != '\0' && !typed_time_knows_zone(env_get("HACTL_TZ"))) {
        TELL("fault HACTL_TZ=%s: unknown time zone. Use a name such as Europe/Madrid",
             env_get("HACTL_TZ"));
    }
    check_size("HAWSER_MEMORY", "300MB", "4GB or 1536MB");
    if (!matches(env_get("HAWSER_MEMORY_RESERVATION"), "^(auto|off)$")) {
        check_size("HAWSER_MEMORY_RESERVATION", "64MB", "2GB (or auto, or off)");
    }
    if (!env_equals("HAWSER_LOG_SIZE", "off")) {
        check_size("HAWSER_LOG_SIZE", "1MB", "100MB (or off)");
    }
}

void
check_meshes(void)
{
    check_mesh("PGPOOL");
    if (wants_pgbouncer()) {
        check_mesh("PGBOUNCER");
    }
}
