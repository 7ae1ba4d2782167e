/*
 * The findings about the applications' way to the primary. Each gateway probes that way itself
 * (gateway_roll.h). Raft's leader also asks each Pgpool-II over PCP, which covers the gateways
 * that have never started.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
#include "agent/api/findings/findings.h"
#include "base/command_name.h"

#define CANARY_DOUBT_MS 7000
#define PCP_PATIENCE_MS 10000 /* after a primary has opened */
#define TOGETHER_MS 8000 /* between the last words of a gateway and a member that died at once */
#define WHY_MAX 2000
#define DOUBT_TO_DO                                                                                \
    "Wait a few seconds, and check again. This warning either disappears or changes to `Writes "   \
    "fail` with a cause. If it appears often, check the machines for high load (`top`) and disk "  \
    "errors (`dmesg`)."
#define FULL_TO_DO                                                                                 \
    "Make the applications' connection pools smaller. Or raise both PGPOOL_NUM_INIT_CHILDREN and " \
    "max_connections (in POSTGRESQL_CONF) in hawser.env or compose.yml, and deploy again."

static const struct gateway_roll *
roll_of(const struct finder *f)
{
    static const struct gateway_roll NONE = {0};
    const struct api_board *board = f->picture->view->board;

    return board != NULL ? &board->gateways : &NONE;
}

struct gateway_primary
findings_gateway_primary(const struct picture *p)
{
    const struct api_board *board = p->view->board;
    struct gateway_primary primary = board != NULL ? board->primary : (struct gateway_primary){0};
    const bool serves = p->leader != NULL && !p->leader->status.is_closed;

    gateway_primary_follow(&primary, serves ? p->core->state.reign : 0, p->now);
    return primary;
}

/* Without a primary no gateway can lead anywhere, so none is judged. 0 = none serves. */
static struct mono
serving_since(const struct finder *f)
{
    const struct picture *p = f->picture;
    const bool serves = p->leader != NULL && (f->advice->problem == PROBLEM_NONE ||
                                              f->advice->problem == PROBLEM_MEMBERS_ABSENT ||
                                              f->advice->problem == PROBLEM_PRIMARY_UNREACHABLE);

    if (!serves || p->view->board == NULL) {
        return (struct mono){0};
    }
    const struct mono since = findings_gateway_primary(p).since;

    return since.ms != 0 ? since : p->now;
}

static enum gateway_way
way_of(const struct finder *f, const struct gateway_entry *g)
{
    struct gateway_primary primary = findings_gateway_primary(f->picture);

    primary.since = serving_since(f);
    return gateway_roll_way(g, primary, f->picture->now);
}

struct tally {
    size_t n;
    size_t of[GATEWAY_WAY_COUNT];
};

static struct tally
count_kind(const struct finder *f, enum gateway_kind kind)
{
    const struct gateway_roll *roll = roll_of(f);
    struct tally tally = {0};

    for (size_t i = 0; i < roll->n && serving_since(f).ms != 0; i++) {
        if (roll->at[i].kind == kind) {
            tally.n++;
            tally.of[way_of(f, &roll->at[i])]++;
        }
    }
    return tally;
}

static size_t
count_serving_by_pcp(const struct core *core)
{
    size_t n = 0;

    for (uint32_t i = 0; i < core->gateways.n; i++) {
        n += gateway_is_serving(&core->gateways, &core->gateways.at[i]);
    }
    return n;
}

/* PGPOOL_HOSTS names gateways, of which none has probed, and none serves. */
static bool
is_pcp_alone_and_bad(const struct finder *f)
{
    const struct core *core = f->picture->core;

    return core->raft.is_ready && serving_since(f).ms != 0 && core->gateways.n > 0 &&
           roll_of(f)->n == 0 && count_serving_by_pcp(core) == 0;
}

static bool
is_pcp_overdue(const struct finder *f)
{
    const struct gateways_view *all = &f->picture->core->gateways;
    bool is_sure = mono_sub(f->picture->now, serving_since(f)) >= PCP_PATIENCE_MS;

    for (uint32_t i = 0; i < all->n; i++) { /* a wrong password of PCP keeps no client out */
        is_sure = is_sure && all->at[i].rule != RULE_NONE && all->at[i].rc != HA_EAUTH;
    }
    return is_sure;
}

static void
advise_on_gateways(json_t *finding, bool has_vanished)
{
    if (has_vanished) {
        finding_advise(
            finding,
            named_text(
                "Start the gateway or its machine. On a Swarm, `deploy/hawser status` shows why "
                "the gateway is not running. With Compose, run `docker compose up -d`. On Debian, "
                "start the service hawser-pgpool or hawser-pgbouncer. If the gateway is running, "
                "let it reach port 8008 (HA_HTTP_PORT) on the members. Only if you have removed "
                "the gateway permanently, clear this warning with:"),
            "hactl gateway forget");
    } else {
        finding_advise(
            finding,
            named_text(
                "Check that the gateway's machine can reach PostgreSQL's port on the primary. For "
                "the complete error, read the gateway's log: run `deploy/hawser logs pgpool` on a "
                "Swarm, `docker compose logs pgpool` with Compose, or `journalctl -u "
                "hawser-pgpool` on Debian. For PgBouncer, replace pgpool with pgbouncer."),
            NULL);
    }
}

void
find_no_gateway(const struct finder *f)
{
    const struct gateway_roll *roll = roll_of(f);

    for (enum gateway_kind kind = 0; kind < GATEWAY_KIND_COUNT; kind++) {
        const struct tally tally = count_kind(f, kind);
        char why[WHY_MAX] = "";
        bool has_vanished = false;

        if (tally.n == 0 || tally.of[GATEWAY_WAY_FAILS] < tally.n) {
            continue;
        }
        for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
            const size_t len = strlen(why);

            if (g->kind == kind) {
                has_vanished |= gateway_roll_has_vanished(g, f->picture->now);
                (void)snprintf(why + len,
                               sizeof why - len,
                               "%s%s: %s",
                               len == 0 ? "" : "; ",
                               g->host,
                               gateway_roll_why(g, f->picture->now));
            }
        }
        json_t *finding = finding_add(f,
                                      NULL,
                                      "No %s gateway can connect applications to the primary: %s",
                                      gateway_kind_title(kind),
                                      why);

        advise_on_gateways(finding, has_vanished);
        finding_set_item(finding, gateway_kind_title(kind));
    }
    if (is_pcp_alone_and_bad(f) && is_pcp_overdue(f)) {
        const struct gateway_view *g = &f->picture->core->gateways.at[0];
        json_t *finding =
            finding_add(f,
                        NULL,
                        "No Pgpool-II gateway can connect applications to the primary: %s: %s",
                        g->address,
                        g->why);

        finding_advise(
            finding,
            named_text("Start the gateways. On a Swarm, `deploy/hawser status` shows why they are "
                       "not running. If they are running, correct their addresses in the members' "
                       "setting PGPOOL_HOSTS. To check the gateways, run:"),
            "hactl gateway");
        finding_set_item(finding, gateway_kind_title(GATEWAY_KIND_PGPOOL));
        finding_set_own(f, finding);
    }
}

/* The seconds before a silence counts as a failure must not look well. */
void
find_unconfirmed_writes(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct health *health = &p->core->health;

    for (enum gateway_kind kind = 0; kind < GATEWAY_KIND_COUNT; kind++) {
        const struct tally tally = count_kind(f, kind);

        if (tally.of[GATEWAY_WAY_WORKS] == 0 && tally.of[GATEWAY_WAY_UNKNOWN] > 0) {
            json_t *finding =
                finding_add(f,
                            NULL,
                            "No %s gateway has reached the primary in the last few seconds",
                            gateway_kind_title(kind));

            finding_advise(finding, DOUBT_TO_DO, NULL);
        }
    }
    if (is_pcp_alone_and_bad(f) && !is_pcp_overdue(f)) {
        json_t *finding = finding_add(f,
                                      NULL,
                                      "Hawser has not yet found a Pgpool-II gateway that connects "
                                      "applications to the primary");

        finding_advise(finding, NULL, "hactl gateway");
        finding_set_own(f, finding);
    }
    if (p->is_leader && serving_since(f).ms != 0 && health->has_committed &&
        p->core->config.sick_ms != 0 && mono_sub(p->now, health->done_at) >= CANARY_DOUBT_MS) {
        json_t *finding = finding_add(
            f,
            p->core->config.address,
            "Hawser's test commit on the primary %s has not completed for several seconds",
            p->core->config.name);

        finding_advise(finding, DOUBT_TO_DO, NULL);
        finding_set_own(f, finding);
    }
}

/* The address of the silent member with which that gateway has vanished; or NULL. Of a gateway that
 * does not name a member's machine, only the moment tells. */
static const char *
lost_with(const struct picture *p, const struct gateway_entry *g)
{
    const char *address = NULL;

    if (!gateway_roll_has_vanished(g, p->now)) {
        return NULL;
    }
    EACH_MEMBER(m, p)
    {
        const bool is_silent = !m->is_fresh && !m->is_unwatched;

        if (strcmp(m->name, g->host) == 0) {
            return is_silent ? m->address : NULL;
        }
        if (is_silent && m->is_known &&
            llabs(mono_sub(p->now, g->heard_at) - m->age_ms) <= TOGETHER_MS) {
            address = m->address;
        }
    }
    return address;
}

/* PCP knows addresses and the roll knows names, so a Pgpool-II that is silent on PCP is taken for
 * one that has vanished from the roll. */
static const char *
machine_of(const struct finder *f, const struct gateway_view *view)
{
    const struct gateway_roll *roll = roll_of(f);

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        if (view->rc != HA_OK && view->rc != HA_EAUTH && g->kind == GATEWAY_KIND_PGPOOL &&
            gateway_roll_has_vanished(g, f->picture->now)) {
            return lost_with(f->picture, g);
        }
    }
    return view->address;
}

void
find_lost_gateways(const struct finder *f)
{
    const struct gateway_roll *roll = roll_of(f);
    const struct mono now = f->picture->now;

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        const struct tally tally = count_kind(f, g->kind);

        if (tally.of[GATEWAY_WAY_FAILS] < tally.n && way_of(f, g) == GATEWAY_WAY_FAILS) {
            json_t *finding =
                finding_add(f,
                            NULL,
                            "The gateway %s (%s) cannot connect applications to the primary: %s",
                            g->host,
                            gateway_kind_title(g->kind),
                            gateway_roll_why(g, now));

            advise_on_gateways(finding, gateway_roll_has_vanished(g, now));
            finding_blame(finding, lost_with(f->picture, g));
            put_text(finding, "subject", g->host);
            finding_set_item(finding, g->name);
        }
    }
}

static json_t *
add_about(const struct finder *f, const struct gateway_view *g, const char *what)
{
    json_t *finding = finding_add(f, NULL, "Pgpool-II %s%s", g->address, what);

    put_text(finding, "subject", g->address);
    finding_set_item(finding, g->address);
    return finding;
}

void
find_wrong_gateways(const struct finder *f)
{
    const struct gateways_view *all = &f->picture->core->gateways;

    for (const struct gateway_view *g = all->at; g < all->at + all->n; g++) {
        char what[RULE_TEXT_MAX + 2];

        if (g->rule != RULE_NONE && !gateway_is_right(g) && serving_since(f).ms != 0) {
            (void)snprintf(what, sizeof what, ": %s", g->why);
            json_t *finding = add_about(f, g, what);

            finding_advise(finding,
                           *rule_to_do(g->rule) != '\0'
                               ? rule_to_do(g->rule)
                               : "This normally resolves within seconds. If the warning stays, "
                                 "restart the gateway, which closes its client connections. On a "
                                 "Swarm, run `docker service update --force STACK_pgpool`. With "
                                 "Compose, run `docker compose restart pgpool`. On Debian, restart "
                                 "the service hawser-pgpool. To check the gateway afterwards, run:",
                           "hactl gateway");
            finding_blame(finding, machine_of(f, g));
        }
    }
}

/* A gateway that still probes has only itself to blame. */
static const char *
machine_of_run(const struct finder *f, const char *name)
{
    const struct gateway_roll *roll = roll_of(f);

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        if (strcmp(g->name, name) == 0 && gateway_roll_has_vanished(g, f->picture->now)) {
            return lost_with(f->picture, g);
        }
    }
    return name;
}

void
find_silent_gateways(const struct finder *f)
{
    const struct hold *hold = &f->picture->core->hold;

    for (uint32_t i = 0; i < hold->n_poolers && f->picture->is_leader; i++) {
        if (hold->poolers[i].is_silent) {
            json_t *finding =
                finding_add(f,
                            NULL,
                            "The gateway %s does not respond to the primary's Hawser agent, so its "
                            "clients may get errors during a switchover or restart",
                            hold->poolers[i].name);

            finding_advise(finding, rule_to_do(RULE_GATEWAY_IS_SILENT), NULL);
            finding_set_item(finding, hold->poolers[i].name);
            finding_blame(finding, machine_of_run(f, hold->poolers[i].name));
        }
    }
}

/* A single machine needs no second gateway. */
void
find_one_gateway(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (count_serving_by_pcp(core) == 1 && f->picture->n > 1) {
        json_t *finding =
            finding_add(f,
                        NULL,
                        "Only one Pgpool-II gateway is working, so its clients "
                        "cannot connect if its machine fails. %s",
                        core->gateways.n > 1
                            ? named_text("To see why the others do not work, run: hactl gateway")
                            : "Start another gateway, or raise PGPOOL_REPLICAS");

        finding_advise(finding, NULL, "hactl gateway");
        finding_blame(finding, find_missing_voter(f->picture, false));
    }
}

void
find_all_gateways_full(const struct finder *f)
{
    const struct gateway_roll *roll = roll_of(f);
    const struct picture_member *primary = f->picture->leader;
    unsigned n_sessions = 0;

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        if (g->kind != GATEWAY_KIND_PGPOOL || gateway_roll_has_vanished(g, f->picture->now)) {
            continue;
        }
        if (g->sessions_full == 0) {
            return;
        }
        n_sessions += g->sessions_full;
    }
    if (n_sessions == 0 || serving_since(f).ms == 0) {
        return;
    }
    const struct room_facts *room = &primary->status.pg.room;
    char who[ROOM_NAME_MAX + 64] = "";

    if (room->n_sessions != 0) {
        (void)snprintf(who,
                       sizeof who,
                       "; the database role %s has %u connections",
                       room->busiest_role,
                       room->n_sessions);
    }
    finding_advise(
        finding_add(f,
                    NULL,
                    "All %u connections that the gateways allow are in use, so applications cannot "
                    "open new ones%s",
                    n_sessions,
                    who),
        named_text("Restart the application that uses the most connections, and give its role a "
                   "limit, for example with `hactl query -c \"ALTER ROLE NAME CONNECTION LIMIT "
                   "20\"`. " FULL_TO_DO),
        NULL);
}

void
find_full_gateways(const struct finder *f)
{
    const struct gateway_roll *roll = roll_of(f);

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        if (g->sessions_full != 0 && !gateway_roll_has_vanished(g, f->picture->now)) {
            json_t *finding =
                finding_add(f,
                            NULL,
                            "Pgpool-II %s is full and refuses new clients: all %u connections are "
                            "in use (the limit is PGPOOL_NUM_INIT_CHILDREN)",
                            g->host,
                            g->sessions_full);

            finding_advise(finding, FULL_TO_DO, NULL);
            put_text(finding, "subject", g->host);
            finding_set_item(finding, g->name);
        }
    }
}

void
find_refused_copies(const struct finder *f)
{
    const struct gateway_roll *roll = roll_of(f);

    for (const struct gateway_entry *g = roll->at; g < roll->at + roll->n; g++) {
        if (g->refused_copies[0] != 0 && !gateway_roll_has_vanished(g, f->picture->now)) {
            json_t *finding = finding_add(f,
                                          NULL,
                                          "Pgpool-II %s has stored passwords that PostgreSQL "
                                          "rejects, so these roles cannot log in through it: %s",
                                          g->host,
                                          g->refused_copies);

            finding_advise(finding,
                           "Remove these roles from the file PGPOOL_USERS_FILE, and deploy again. "
                           "They then log in with the passwords that PostgreSQL has.",
                           NULL);
            put_text(finding, "subject", g->host);
            finding_set_item(finding, g->name);
        }
    }
}

void
find_interpreting_gateways(const struct finder *f)
{
    const struct gateways_view *all = &f->picture->core->gateways;

    for (const struct gateway_view *g = all->at; g < all->at + all->n; g++) {
        if (g->has_view && g->view.is_interpreting) {
            finding_advise(add_about(f, g, " " GATEWAY_INTERPRETING_WARNING),
                           named_text("The gateway's log shows the setting that causes this (on a "
                                      "Swarm, run `deploy/hawser logs pgpool`). Remove that "
                                      "setting from hawser.env or compose.yml, and deploy again."),
                           NULL);
        }
    }
}

void
find_balancing_gateways(const struct finder *f)
{
    const struct gateways_view *all = &f->picture->core->gateways;

    for (const struct gateway_view *g = all->at; g < all->at + all->n; g++) {
        if (g->has_view && g->view.is_balancing) {
            finding_advise(
                add_about(f, g, ": " GATEWAY_BALANCE_WARNING),
                "Set PGPOOL_LOAD_BALANCE=off in hawser.env (or compose.yml), and deploy again.",
                NULL);
        }
    }
}
