/*
 * The findings about settings that are right one by one, but do not fit together.
 */
#include <stdio.h>
#include <sys/param.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
#include "agent/core/io/server_fit.h"
#include "base/command_name.h"
#include "base/fit.h"

#define OVERLAP_MS 120000

/* An update starts each new gateway before it stops the old one, so the newest of several counts
 * only when it has stayed. The roll is in the order of the gateways' first words. */
static unsigned long
connections_of(const struct picture *p, enum gateway_kind kind)
{
    const struct gateway_roll *roll = &p->view->board->gateways;
    unsigned long sum = 0;
    unsigned long of_newcomer = 0;

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        if (g->kind == kind && !gateway_roll_has_vanished(g, p->now)) {
            const bool is_new = sum > 0 && mono_sub(p->now, g->first_at) < OVERLAP_MS;

            of_newcomer = is_new ? g->max_connections : 0;
            sum += g->max_connections;
        }
    }
    return sum - of_newcomer;
}

void
find_short_connections(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct server_fit *s = p->view->fit;
    char command[160];

    if (s == NULL || s->max_connections == 0 || !p->is_leader || p->view->board == NULL) {
        return;
    }
    const struct fit_gateways gateways = {connections_of(p, GATEWAY_KIND_PGPOOL),
                                          connections_of(p, GATEWAY_KIND_PGBOUNCER)};
    const unsigned long n = gateways.of_pgpools + gateways.of_pgbouncers;
    const unsigned long lower = MIN(s->max_connections, s->next_max_connections);
    const unsigned long higher = MAX(s->max_connections, s->next_max_connections);
    const enum fit_verdict verdict = fit_connections(gateways, lower, s->reserved_connections);

    if (verdict == FIT_ROOM) {
        return;
    }
    json_t *finding =
        finding_add(f,
                    p->core->config.address,
                    "The gateways can open %lu connections, which is more than PostgreSQL accepts: "
                    "the primary %s max_connections=%lu, and %lu of those are reserved",
                    n,
                    lower == s->max_connections ? "has" : "will have",
                    lower,
                    s->reserved_connections);

    (void)snprintf(command,
                   sizeof command,
                   UNNAMED("hactl settings set max_connections=%lu"),
                   MAX(higher, n + s->reserved_connections));
    finding_advise(finding,
                   verdict == FIT_SHORT
                       ? "Lower the gateways' limit PGPOOL_NUM_INIT_CHILDREN. Or raise "
                         "max_connections, which restarts PostgreSQL, by running:"
                       : "Lower default_pool_size in PGBOUNCER_CONF. Or raise max_connections, "
                         "which restarts PostgreSQL, by running:",
                   s->is_altered ? "hactl settings adopt" : NULL);
    add_command(finding, "command", command);
    add_command(finding, "command", "hactl restart --pending");
    if (verdict == FIT_DOUBTFUL) {
        finding_set_note(finding,
                         "new connections, which are refused if clients fill PgBouncer's pools");
    }
}

/* The primary drops the slots, so its own HA_SLOT_TTL counts. */
static void
add_long_delays(const struct finder *f)
{
    const uint32_t ttl_ms = f->picture->core->config.slot_ttl_ms;

    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && fit_delay_outlasts_slot(m->status.delay_ms, ttl_ms)) {
            json_t *finding =
                finding_add(f,
                            m->address,
                            "%s: this delayed standby can lose its replication slot during a "
                            "restart, because its delay of %u s is too long for HA_SLOT_TTL=%u",
                            m->name,
                            m->status.delay_ms / 1000,
                            ttl_ms / 1000);

            finding_advise(
                finding,
                named_text(
                    "The slot makes the primary keep the changes that this standby still needs. "
                    "Without it, Hawser might have to copy all data to the standby again. Raise "
                    "HA_SLOT_TTL to twice the delay with `hactl settings set HA_SLOT_TTL=SECONDS`, "
                    "or shorten the delay with `hactl tags set NODE delay=TIME`."),
                NULL);
            finding_set_item(finding, "delay");
        }
    }
}

void
find_misfit_settings(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct server_fit *s = p->view->fit;
    const bool serves_reads = p->core->pg.is_in_recovery && !p->core->config.is_noloadbalance;

    for (size_t i = 0; s != NULL && i < s->n_misfits; i++) {
        const struct server_misfit *m = &s->misfits[i];
        char command[64];

        if (m->is_for_reads && !serves_reads) {
            continue;
        }
        json_t *finding = finding_add(f,
                                      p->core->config.address,
                                      "%s: with %s=%s %s",
                                      p->core->config.name,
                                      m->name,
                                      m->value,
                                      m->why);

        (void)snprintf(command, sizeof command, UNNAMED("hactl settings list %s"), m->name);
        finding_advise(finding,
                       named_text("Lower or remove that value where it is set, or override it with "
                                  "`hactl settings set NAME=VALUE`. To see where it is set, run:"),
                       command);
        finding_set_item(finding, m->name);
    }
    if (p->is_leader) {
        add_long_delays(f);
    }
}
