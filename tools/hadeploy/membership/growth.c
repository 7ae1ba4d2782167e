/*
 * A cluster that grows to three voting members is offered the gateways of a new one of that size.
 * The agents choose HA_SYNC and HA_FAILOVER themselves.
 *
 * A second deployment applies the settings, after the new members have copied the data. Otherwise
 * the only primary would have to restart for max_connections.
 */
#include <stdlib.h>
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define VOTING_DATABASES "PRIMARY_IP REPLICAS_IP"

/* `shown` has no other settings of POSTGRESQL_CONF, because they may contain a password. */
struct proposal {
    struct list lines;
    struct list shown;
    bool turns_local_on;
};

static void
propose_gateways(const struct deployment *d, struct proposal *p)
{
    /* Before 0.7.0, `init` wrote the default number into the file. */
    p->turns_local_on =
        defaults_turn_local_on(d) &&
        env_number("PGPOOL_REPLICAS") == strtoul(default_of("PGPOOL_REPLICAS"), NULL, 10);
    if (p->turns_local_on) {
        list_add(&p->lines, format("PGPOOL_LOCAL=%d", local_choose_position(d)));
        p->shown = p->lines;
    }
    if (!p->turns_local_on && !local_is_on(d)) {
        return;
    }
    const unsigned long n =
        defaults_max_connections(d, p->turns_local_on, connections_per_pgpool());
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

static bool
can_fail_over(struct list databases, struct list voters)
{
    return databases.n >= 2 && voters.n >= 3;
}

json_t *
growth_propose(const struct deployment *d)
{
    const bool was_small =
        !can_fail_over(running_list(d, VOTING_DATABASES), running_list(d, VOTERS));
    const bool was_interrupted = json_object_get(d->configs, of_stack("growing")) != NULL;
    struct proposal p = {0};

    if (stack_runs(d) && can_fail_over(env_list(VOTING_DATABASES), env_list(VOTERS)) &&
        !request.has_grown && (was_small || was_interrupted)) {
        check_managers(d);
        protection_tell_of_declared(d);
        propose_gateways(d, &p);
    }
    if (p.lines.n == 0) {
        if (was_interrupted && request.decision == DECIDE_DEPLOY) {
            STEP(forget_growth);
        }
        return NULL;
    }
    TELL("note with these members, the cluster can survive the failure of a machine, but its "
         "gateways are set up for a smaller cluster. A new cluster of this size would have:\n  %s\n"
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
