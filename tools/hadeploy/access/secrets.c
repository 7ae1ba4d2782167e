/*
 * Which Docker secrets the stack gets.
 *
 * A Docker secret cannot change, so each generation has a name: NAME, NAME.2, NAME.3. hawser.env
 * only knows NAME. The databases' service says which generation is in force, so a deployment from
 * any copy of hawser.env neither undoes a rotation nor disturbs one that is half done.
 */
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "tools/hadeploy/deployment.h"

static const char *const TABLE[SECRETS][4] = {
    {"superuser", "superadmin_pass", "SUPERADMIN_PASS_SECRET", "POSTGRES_PASSWORD"},
    {"replication", "replication_pass", "REPLICATION_PASS_SECRET", "REPLICATION_PASSWORD"},
    {"cluster", "ha_secret", "CLUSTER_SECRET", "HA_CLUSTER_SECRET"},
    {"observer", "observer_secret", "OBSERVER_SECRET", "HA_OBSERVER_SECRET"},
    {"operator", "operator_secret", "OPERATOR_SECRET", "HA_OPERATOR_SECRET"},
    {"breakglass", "breakglass_secret", "BREAKGLASS_SECRET", "HA_BREAKGLASS_SECRET"},
    {"pooler", "pooler_secret", "POOLER_SECRET", "HA_POOLER_SECRET"},
    {"pcp", "pcp_pass", "PCP_PASS_SECRET", "PCP_PASSWORD"},
};

void
secrets_take_names(struct deployment *d)
{
    for (size_t i = 0; i < SECRETS; i++) {
        const char *const *row = TABLE[i];
        const char *first = env_get_or(row[2], of_stack(row[1]));

        d->secret[i] = (struct docker_secret){row[0], row[1], row[2], row[3], first, "", ""};
        env_export(row[2], first);
        if (!matches(first, "^[A-Za-z0-9][A-Za-z0-9_.-]*$")) {
            TELL("fault %s: the value must be the name of a Docker secret, which contains only "
                 "letters, digits, _, . and -",
                 row[2]);
        }
    }
    d->pcp_is_superuser = env_equals("PCP_PASS_SECRET", env_get("SUPERADMIN_PASS_SECRET"));
}

static bool
is_generation(const char *name, const char *first)
{
    return text_begins(name, first) && matches(name + strlen(first), "^(\\.[0-9]+)?$");
}

long
secrets_newest_generation(const struct deployment *d, const char *first)
{
    const json_t *row;
    const char *name;
    long newest = 1;

    json_object_foreach(d->secrets, name, row)
    {
        if (is_generation(name, first) && matches(name + strlen(first), "^\\.[1-9]")) {
            const long number = strtol(name + strlen(first) + 1, NULL, 10);

            newest = number > newest ? number : newest;
        }
    }
    return newest;
}

/* Those in force; the newest ones for a stack that was removed. */
void
secrets_find_generations(struct deployment *d)
{
    const json_t *facts = facts_of_swarm(below(service_of(d, "database"), "Spec"), NULL);

    for (struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        const long newest = secrets_newest_generation(d, s->first);

        s->used = text_of(facts, format("secret %s", s->file));
        s->other = text_of(facts, format("secret %s.other", s->file));
        if (is_generation(s->used, s->first)) {
            env_export(s->variable, s->used);
        } else if (newest > 1) {
            env_export(s->variable, format("%s.%ld", s->first, newest));
        }
    }
}

bool
is_secret_of_cluster(const struct deployment *d, const char *name)
{
    for (size_t i = 0; i < SECRETS; i++) {
        if (is_generation(name, d->secret[i].first)) {
            return true;
        }
    }
    return false;
}

const char *
secrets_purposes(const char *but)
{
    struct list all = {0};

    for (size_t i = 0; i < SECRETS; i++) {
        list_add(&all, same(TABLE[i][0], but) ? "" : TABLE[i][0]);
    }
    return list_join(all, " ");
}

/* A new random secret beside members that have the old one would cut them off from each other. */
void
secrets_check_running(const struct deployment *d)
{
    for (const struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        const char *name = env_get(s->variable);

        if (*s->used == '\0' || same(s->used, name)) {
            continue;
        }
        if (has_secret(d, name)) {
            TELL("say note: %s: %s gets the secret %s instead of %s; if its value differs, old and "
                 "new tasks cannot work together during the update. To change the secret safely, "
                 "use '%s'",
                 s->variable,
                 of_stack("database"),
                 name,
                 s->used,
                 command_line(format("rotate %s", s->purpose)));
        } else {
            TELL(
                "fault %s=%s: this Docker secret does not exist, and the running stack %s uses %s. "
                "Set %s=%s in %s, or create the missing secret yourself with the correct value",
                s->variable,
                name,
                env_get("STACK"),
                s->used,
                s->variable,
                s->used,
                request.env_file);
        }
    }
}

void
secrets_check(const struct deployment *d)
{
    struct list missing = {0};

    for (const struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        /* Of a stack that runs with another one, secrets_check_running() says more. */
        if (*s->used == '\0' && !has_secret(d, env_get(s->variable))) {
            list_add(&missing, env_get(s->variable));
            if (*env_place(s->variable) != '\0') {
                TELL("fault %s=%s: this Docker secret does not exist. Correct the name, or create "
                     "the secret",
                     s->variable,
                     env_get(s->variable));
            }
        }
        if (*s->other != '\0' && request.decision != DECIDE_ROTATE) {
            TELL("say note: the old and the new %s secret both stay valid until you finish the "
                 "rotation with: %s",
                 s->purpose,
                 command_line(format("rotate %s", s->purpose)));
        }
    }
    if (d->pcp_is_superuser) {
        TELL("warn PCP_PASS_SECRET is the superuser's secret, so the gateways have the superuser's "
             "password, and a compromised gateway would expose it. To avoid that, set "
             "PCP_PASS_SECRET to a separate Docker secret");
    }
    if (missing.n > 0) {
        TELL("fault these Docker secrets do not exist: %s. To create them with random values, run "
             "`%s`. To create one with your own value, run: docker secret create NAME FILE",
             list_join(missing, " "),
             command_line("secrets"));
    }
}

/* The labels of a password's secret are the only record, so any copy of hawser.env deploys it. */
struct list
applications(const struct deployment *d)
{
    struct list roles = {0};
    const json_t *row;
    const char *name;

    json_object_foreach(d->secrets, name, row)
    {
        if (env_equals("STACK", text_at(row, 1)) &&
            same(name, of_stack(format("password_%s", text_at(row, 2))))) {
            list_add(&roles, text_at(row, 2));
        }
    }
    return roles;
}
