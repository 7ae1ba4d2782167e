/*
 * The update of a stack from before 0.7.0, whose programs had other defaults, and its rollback.
 *
 * A service whose programs have today's defaults has the label DEFAULTS_LABEL.
 */
#include "tools/hadeploy/deployment.h"

#define AT_RESTART "when each database restarts"

/* clang-format off */
static const struct former {
    const char *name;
    const char *value;
    const char *needs; /* it means nothing without this variable; NULL = always */
    const char *consequence;
} FORMER[] = {
    {"HA_STANDBY_READS", "any", NULL,
        "A query on a standby sees every earlier commit, and fails if the standby cannot catch up"},
    {"HA_STATEMENT_RESERVE", "off", NULL,
        "A large statement fails before it fills the disk"},
    {"HA_DIVERGED", "auto", NULL,
        "A former primary saves no copy of its data if no client's confirmed commit is affected"},
    {"HA_FAILOVER_SLOTS", "requested", NULL,
        "Every logical replication slot survives a failover, so the standbys keep WAL for it too"},
    {"POSTGRESQL_QUERY_STATISTICS", "off", NULL,
        "PostgreSQL loads pg_stat_statements, and logs slow statements without their text"},
    {"HA_BACKUP_KEEP", "2", "HA_BACKUP",
        "Backups are kept for 7 days, and at least 2 full backups, which can need more storage"},
};
/* clang-format on */

json_t *
former_defaults_added(const json_t *facts)
{
    json_t *all = json_deep_copy(facts);

    for (const struct former *f = FORMER; f < FORMER + HA_COUNT_OF(FORMER); f++) {
        put_text(all, f->name, text_or(text_of(facts, f->name), f->value));
    }
    return all;
}

/* An image that stays, and that this manager does not have, is what its service says. */
bool
former_defaults_are_in(const struct deployment *d, const struct image *image)
{
    if (image->is_kept && image->had.local == NULL) {
        return *label_of(d, image->kind, DEFAULTS_LABEL) == '\0';
    }
    return rollback_is_below_level(image->is_kept ? image->had.local : image->local,
                                   LEVEL_DEFAULTS);
}

/* ---- what the owner must choose ---- */

/* Also for a stack whose file has lost the line `off` since. */
void
former_defaults_demand_choices(const struct deployment *d)
{
    const bool is_open = (d->origin == STACK_OF_OLDER_RELEASE || is_ours(d, "database")) &&
                         !same(text_of(d->running, FIREWALL_SWITCH), "on");

    if (is_open && firewall_is_on() && list_has(d->defaulted, FIREWALL_SWITCH)) {
        TELL(
            "fault the stack %s has no firewall, so Hawser's ports are open to every address. The "
            "firewall is on by default, but it would lock out all clients outside the Swarm. "
            "Choose by adding one of these to %s:\n"
            "  HAWSER_FIREWALL=on, and HAWSER_FIREWALL_ALLOW= with the addresses of those clients\n"
            "  HAWSER_FIREWALL=off",
            env_get("STACK"),
            request.env_file);
    }
}

/* An empty value means the deleted mode, but only to the gateways of an older release. With the
 * remaining mode in the file, the owner says that the clients are ready for it. */
static bool
has_deleted_mode(const struct deployment *d, const char *gateway, const char *name, const char *now)
{
    return is_ours(d, gateway) && list_has(d->gateways, gateway) &&
           !same(in_small_letters(env_get(name)), now) &&
           *label_of(d, gateway, DEFAULTS_LABEL) == '\0' &&
           !same(in_small_letters(text_of(variables_of(service_of(d, gateway)), name)), now);
}

/* The options of `hactl lockouts`, or "". */
static const char *
deleted_modes(const struct deployment *d)
{
    struct list options = {0};

    EACH_IN(gateway, split("pgpool pgbouncer")) {
        list_add(&options,
                 has_deleted_mode(d, gateway, "HA_GATEWAY_LOGINS", "strict") ? "--was-lenient"
                                                                             : "");
    }
    list_add(&options, has_deleted_mode(d, "pgpool", "PGPOOL_SCRAM", "all") ? "--was-listed" : "");
    return list_join(options, " ");
}

/* Without a primary nobody can log in, and the deployment may be what brings one. */
void
former_defaults_check_logins(const struct deployment *d)
{
    if (*deleted_modes(d) == '\0') {
        return;
    }
    if (*d->swarm.head == '\0') {
        TELL("warn the cluster has no primary, so Hawser cannot check whether the gateways' "
             "stricter logins lock a client out. When it has one, run: %s",
             command_line(format("lockouts %s", deleted_modes(d))));
    } else {
        STEP(check_lockouts, deleted_modes(d));
    }
}

/* ---- the plan ---- */

static void
add_change(struct list *lines, const struct former *f, const char *now, const char *when)
{
    list_add(lines,
             format("%s: %s -> %s, %s. %s. To keep the old behaviour, set %s=%s",
                    f->name,
                    f->value,
                    now,
                    when,
                    f->consequence,
                    f->name,
                    f->value));
}

static void
add_changes_by_members(const struct deployment *d, struct list *lines)
{
    const struct protection p = protection_wanted(d);
    const char *when = "ten minutes (HA_LEVEL_PAUSE_MS) after the last member was updated";
    const struct former sync = {
        "HA_SYNC",
        "off",
        NULL,
        "Each commit waits for a standby, so it takes longer, and a failover does not lose it"};
    const struct former failover = {"HA_FAILOVER",
                                    "declared",
                                    NULL,
                                    "If the primary fails, a standby takes over automatically"};

    if (protection_is_default(d, sync.name) && !same(p.sync, sync.value)) {
        add_change(lines, &sync, p.sync, when);
    }
    if (protection_is_default(d, failover.name) && !same(p.failover, failover.value)) {
        add_change(lines, &failover, p.failover, when);
    }
}

void
former_defaults_tell(const struct deployment *d)
{
    struct list lines = {0};

    if (!defaults_are_former(d) || former_defaults_are_in(d, d->images)) {
        return;
    }
    add_changes_by_members(d, &lines);
    for (const struct former *f = FORMER; f < FORMER + HA_COUNT_OF(FORMER); f++) {
        const bool has_own_retention =
            same(f->name, "HA_BACKUP_KEEP") &&
            *text_of(d->extras, "PGBACKREST_REPO1_RETENTION_FULL") != '\0';

        if (!env_is_set(f->name) && (f->needs == NULL || env_is_set(f->needs)) &&
            !has_own_retention) {
            add_change(&lines, f, default_of(f->name), AT_RESTART);
        }
    }
    if (*deleted_modes(d) != '\0') {
        list_add(&lines,
                 "Logins, when each gateway restarts. An access rule that requires TLS also "
                 "applies to the clients of a gateway, and every role logs in with the password "
                 "that PostgreSQL has. No setting keeps the old behaviour");
    }
    list_add(&lines,
             format("New roles must connect with TLS, when a rollback is no longer possible. The "
                    "existing roles are exempt. To exempt a new one, use: %s",
                    command_line("app alter NAME --no-tls")));
    list_add(&lines,
             format("ALTER SYSTEM SET is refused, " AT_RESTART ", because it changes only one "
                    "server. Existing values are kept. No setting keeps the old behaviour, so "
                    "use: %s",
                    command_line("settings set NAME=VALUE")));
    TELL("complain hawser: this release changes these defaults for your cluster, except where "
         "`hactl settings` has a value\n  %s",
         list_join(lines, "\n  "));
    protection_tell_of_declared(d);
    if (env_equals("PGPOOL_LOAD_BALANCE", "on")) {
        TELL("warn PGPOOL_LOAD_BALANCE=on: the example file of an early release had this line, "
             "which can cause lost updates. Unless you have chosen it yourself, remove the line");
    }
}

/* ---- the stack ---- */

void
former_defaults_mark(const struct deployment *d, json_t *stack)
{
    for (const struct image *image = d->images; image < d->images + d->n_images; image++) {
        json_t *service = service_in(stack, image->kind);

        if (!former_defaults_are_in(d, image)) {
            put_text(mapping_at(service, "deploy.labels"), DEFAULTS_LABEL, "1");
            continue;
        }
        /* A rollback must not weaken the logins, and `listed` would lack its passwords. */
        if (names_contain("pgpool pgbouncer", image->kind)) {
            put_text(mapping_at(service, "environment"), "HA_GATEWAY_LOGINS", "strict");
        }
        if (same(image->kind, "pgpool")) {
            put_text(mapping_at(service, "environment"), "PGPOOL_SCRAM", "all");
        }
    }
}
