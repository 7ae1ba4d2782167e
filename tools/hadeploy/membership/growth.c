/*
 * A cluster that grows to three voting members is offered the settings that `init` chooses for it.
 *
 * They are applied by a second deployment, after the new members have copied the data. Otherwise
 * synchronous commits would wait for that copy, and the only primary would have to restart.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define VOTING_DATABASES "PRIMARY_IP REPLICAS_IP"

/* Whether the value is neither the default nor the one that `init` writes for a small cluster. */
static bool
is_own_choice(const char *name)
{
    return env_is_set(name) && (*env_place(name) == '\0' ||
                                !env_equals(name, text_of(starting_settings(FEWER_VOTERS), name)));
}

/* `shown` has no other settings of POSTGRESQL_CONF, because they may contain a password. */
struct proposal {
    struct list lines;
    struct list shown;
    bool turns_local_on;
};

static void
propose(struct proposal *p, const char *name, const char *value)
{
    list_add(&p->lines, format("%s=%s", name, value));
    list_add(&p->shown, format("%s=%s", name, value));
}

static void
propose_gateways(const struct deployment *d, struct proposal *p)
{
    p->turns_local_on = starting_turns_local_on(d, is_own_choice("PGPOOL_REPLICAS"));
    if (p->turns_local_on) {
        propose(p, "PGPOOL_LOCAL", format("%d", local_choose_position(d)));
    }
    if (!p->turns_local_on && !local_is_on(d)) {
        return;
    }
    const unsigned long n =
        starting_max_connections(d, p->turns_local_on, connections_per_pgpool());
    const char *raised = connections_raise(part("configs/postgresql.conf")->text, d->control, n);
    const char *line = raised != NULL ? line_for_file("POSTGRESQL_CONF", raised) : NULL;

    if (line != NULL) {
        list_add(&p->lines, line);
        list_add(&p->shown,
                 strchr(raised, '=') == strrchr(raised, '=')
                     ? line
                     : format("in POSTGRESQL_CONF, max_connections=%lu", n));
    }
}

static struct proposal
make_proposal(const struct deployment *d, enum shape shape)
{
    const json_t *small = starting_settings(FEWER_VOTERS);
    json_t *wanted = starting_settings(shape);
    struct proposal p = {0};
    const json_t *value;
    const char *name;

    json_object_foreach(wanted, name, value)
    {
        if (!json_equal(value, json_object_get(small, name)) && !is_own_choice(name)) {
            propose(&p, name, json_string_value(value));
        }
    }
    propose_gateways(d, &p);
    return p;
}

json_t *
growth_propose(const struct deployment *d)
{
    const enum shape shape =
        starting_shape(env_list(VOTING_DATABASES).n, env_list("WITNESS_IPS").n);
    const enum shape had =
        starting_shape(running_list(d, VOTING_DATABASES).n, running_list(d, "WITNESS_IPS").n);
    const bool was_interrupted = json_object_get(d->configs, of_stack("growing")) != NULL;
    const bool grows = stack_runs(d) && shape != FEWER_VOTERS && !request.has_grown &&
                       (had == FEWER_VOTERS || was_interrupted);
    const struct proposal p = grows ? make_proposal(d, shape) : (struct proposal){0};

    if (grows) {
        check_managers(d);
    }
    if (p.lines.n == 0) {
        if (was_interrupted && request.decision == DECIDE_DEPLOY) {
            STEP(forget_growth);
        }
        return NULL;
    }
    TELL("note with these members, the cluster can survive the failure of a machine, but your "
         "settings are for a smaller cluster. A new installation of this size would have:\n  %s\n"
         "To use these settings, wait until the new members have copied the data. Then set them "
         "in %s, and run: %s%s",
         list_join(p.shown, "\n  "),
         request.env_file,
         command_line(p.turns_local_on ? "deploy --wait --force" : "deploy --wait"),
         p.turns_local_on ? "\nThis recreates the gateways, so applications cannot connect for "
                            "about half a minute. Afterwards, run `app add` again for each "
                            "application, so that it uses the gateway on its own machine"
                          : "");
    if (request.decision != DECIDE_DEPLOY || request.force) {
        return NULL;
    }
    STEP(offer_growth_settings);
    return words_add(STEP_WORDS(apply_growth_settings, d->has_job ? "job" : ""),
                     list_items(p.lines));
}
