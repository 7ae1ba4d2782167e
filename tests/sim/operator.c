/* A person who knows only what the status shows, and follows its advice once a rule has stood for
 * 30 s. Machines that are gone are brought back only where the advice names nothing else. */
#include <stdio.h>
#include <string.h>

#include "agent/core/advice/advice.h"
#include "agent/core/advice/standstill.h"
#include "agent/core/io/rules.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/replication/rejoin.h"
#include "base/level.h"
#include "store/state/voters.h"
#include "tests/sim/faults.h"

#define PATIENCE_US (30000LL * SIM_MS)

static bool
awaits_listing(uint16_t rule)
{
    return rule == RULE_AWAITS_REGISTRATION || rule == RULE_AWAITS_DECLARATION;
}

static bool
is_due(const struct sim *sim, struct standing *s, uint16_t rule)
{
    const bool has_stood = s->rule == rule && sim->now - s->since >= PATIENCE_US;

    if (s->rule != rule || has_stood) {
        *s = (struct standing){.rule = rule, .since = sim->now};
    }
    return has_stood && (rule_waits_for_operator(rule) || awaits_listing(rule));
}

static void
type(struct sim_node *at, const char *verb, struct event *e, uint8_t request)
{
    sim_trace(at->sim, at, "THE OPERATOR TYPES hactl %s %s", verb, e->request.primary);
    e->type = EVENT_REQUEST;
    e->request.token = 1;
    e->request.type = request;
    agent_give(at, e);
}

void
operator_switch_over(struct sim_node *at, const struct sim_node *to)
{
    struct event e = {.request.is_anew = true};

    memcpy(e.request.primary, to->address, HA_ADDRESS_MAX);
    type(at, "switchover", &e, REQUEST_DECLARE);
}

static struct sim_node *
find_governor(struct sim *sim)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (n->is_on && n->core.raft.is_ready) {
            return n;
        }
    }
    return NULL;
}

/* A fit standby before any other, then the newest data. NULL where nobody has any. */
static struct sim_node *
find_best(struct sim_node *asked, bool with_readers)
{
    const struct state *s = &asked->core.state;
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = (with_readers ? candidates_list_all : candidates_list)(&asked->core, list);
    struct sim_node *best = NULL;
    uint64_t most = 0;

    for (const struct candidate *c = list; c < list + n; c++) {
        const struct pg_facts *pg =
            c->is_fresh && !c->status->is_nofailover ? &c->status->pg : NULL;
        uint64_t rank;

        if (pg == NULL || !kind_has_database(c->member->kind) ||
            (s->sysid != 0 && rejoin_timeline(s, pg) == 0)) {
            continue;
        }
        rank = (uint64_t)(c->unfit == NULL) << 63 | (uint64_t)c->is_listed << 62 |
               (uint64_t)rejoin_timeline(s, pg) << 40 | (rejoin_lsn(pg) + 1);
        if (rank > most) {
            most = rank;
            best = sim_node_at(asked->sim, c->member->address);
        }
    }
    return best;
}

/* Of two with the same log: one that stays, and then a voter. */
static unsigned
rank_for_force(const struct sim_node *n)
{
    const struct member *m = core_self(&n->core);

    return 2U * member_is_current(m) + (m->kind != MEMBER_READER);
}

/* The member with the newest log goes on without those that do not answer. */
static void
force(struct sim *sim)
{
    struct candidate list[HA_MEMBER_SLOTS];
    struct sim_node *at = NULL;
    struct event e = {0};
    size_t n;

    for (struct sim_node *m = sim->nodes; m < sim->nodes + sim->n; m++) {
        if (m->is_on && core_self(&m->core) != NULL &&
            (at == NULL || m->core.state_index > at->core.state_index ||
             (m->core.state_index == at->core.state_index &&
              rank_for_force(m) > rank_for_force(at)))) {
            at = m;
        }
    }
    if (at == NULL || !sim->is_member[at->self] || at->core.state.sysid == 0 ||
        find_best(at, true) == NULL) {
        (void)lasting_bring_back(sim);
        return;
    }
    n = candidates_list(&at->core, list);
    for (const struct candidate *c = list; c < list + n; c++) {
        struct sim_node *other = sim_node_at(sim, c->member->address);

        if (other->is_on && other->core.state_index > at->core.state_index) {
            lasting_lose(other); /* it knows that it is no member: the refusal says to stop it */
        } else if (other->is_on &&
                   strstr(at->answer, "or stop them and list them in --dead") != NULL) {
            lasting_lose(other);
        }
        if (!c->is_fresh) {
            memcpy(e.request.dead[e.request.n_dead++], c->member->address, HA_ADDRESS_MAX);
        }
    }
    e.request.is_failover =
        find_best(at, true) == at && declaration_lists(&at->core.state.declaration, at->address);
    if (e.request.is_failover) {
        faults_take_forced_voter(sim, at);
    }
    type(at, e.request.is_failover ? "failover --force" : "recover", &e, REQUEST_RECOVER);
}

static bool
advises(uint16_t rule, const char *words)
{
    return strcasestr(rule_to_do(rule), words) != NULL;
}

static bool
remove_tag(struct sim_node *n)
{
    if (!n->is_on || !n->config.is_nofailover) {
        return false;
    }
    n->config.is_nofailover = false;
    faults_stop_softly(n);
    return true;
}

static void
remove_tags(struct sim *sim)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        (void)remove_tag(n);
    }
}

static void
type_accept(struct sim_node *at)
{
    struct event e = {.request.is_anew = true};

    type(at, "accept", &e, REQUEST_ACCEPT);
    e.request.is_forced = true; /* as it says after it has shown what is lost */
    type(at, "accept --force", &e, REQUEST_ACCEPT);
}

/* False for a step that this person cannot take. */
static bool
take_step(const struct person *person, struct sim_node *governor, const struct advice_step *step)
{
    struct sim *sim = governor->sim;
    struct sim_node *member = step->member == NULL ? NULL : sim_node_at(sim, step->member);
    const bool is_move = step->action == ACTION_SWITCHOVER || step->action == ACTION_ACCEPT;

    if (step->action == ACTION_DEPLOY_PRIMARY) {
        if (!lasting_bring_back(sim) || sim->seed % 4 == 1) {
            faults_declare_reader(sim, member);
        }
    } else if (step->action == ACTION_STOP) {
        lasting_lose(member);
    } else if (member == NULL || step->action == ACTION_REPAIR) {
        return false;
    } else if (person->has_only_hactl && !sim->is_member[member->self]) {
        faults_add_member(sim, member);
    } else if (!declaration_may_lead(&governor->core.state.declaration, member->address)) {
        if (person->has_only_hactl || !lasting_bring_back(sim)) {
            faults_list_again(sim, member); /* `accept` tells a reader so, too */
        }
    } else if (step->action == ACTION_ACCEPT) {
        type_accept(member);
    } else if (is_move) {
        operator_switch_over(governor, member);
    } else {
        return false;
    }
    return true;
}

/* Advice that names a wrong command or a wrong member does not help. Where the status names no
 * command, the rule's own text in `hactl explain` is left. */
static void
help_cluster(const struct person *person, struct sim_node *governor, uint16_t rule)
{
    static struct picture picture;
    struct sim_node *best = find_best(governor, false);
    struct sim_node *reader = find_best(governor, true);
    struct event e = {.request.is_anew = true};
    struct advice advice;

    if (advises(rule, "`hactl resume`")) { /* also beside a primary */
        type(governor, "resume", &e, REQUEST_RESUME);
        return;
    }
    picture_of_core(&picture, &governor->core, governor->core.now, governor->core.wall_ms);
    core_advise(&picture, false, &advice);
    for (size_t i = 0; i < advice.n_steps; i++) {
        if (take_step(person, governor, &advice.steps[i])) {
            return;
        }
    }
    if (best != NULL && advises(rule, "`hactl accept NODE`")) {
        const struct advice_step step = {.action = ACTION_ACCEPT, .member = best->address};

        (void)take_step(person, governor, &step);
    } else if (!person->has_only_hactl && lasting_bring_back(governor->sim)) {
        return;
    } else if (best == NULL && reader != NULL && advises(rule, "`hactl accept NODE`")) {
        faults_list_again(governor->sim, reader);
    } else if (advises(rule, "`hactl tags`")) {
        remove_tags(governor->sim);
    }
}

void
operator_type_advice(struct sim *sim)
{
    static struct picture picture;
    const struct person person = {.has_only_hactl = true};
    struct sim_node *governor = find_governor(sim);
    struct advice advice;

    if (governor == NULL) {
        return;
    }
    picture_of_core(&picture, &governor->core, governor->core.now, governor->core.wall_ms);
    core_advise(&picture, false, &advice);
    sim_trace(sim, governor, "the status says: %s; type: %s", advice.why, advice.command);
    for (const struct advice_step *s = advice.steps; s < advice.steps + advice.n_steps; s++) {
        if (s->action == ACTION_SYNC_ON) {
            meddler_set(sim, PIN_SYNC, SYNC_ON);
        } else if (take_step(&person, governor, s)) {
            return;
        }
    }
}

bool
operator_misses_standby(struct sim *sim)
{
    static struct picture picture;
    const struct sim_node *governor = find_governor(sim);
    struct advice advice;

    if (governor == NULL || sim->live_node < 0) {
        return false;
    }
    picture_of_core(&picture, &governor->core, governor->core.now, governor->core.wall_ms);
    core_advise(&picture, false, &advice);

    /* The standby to add is a configured member that has never joined. */
    const bool is_standby_asked_for = picture.n < governor->core.state.declaration.n_members &&
                                      advice.n_steps > 1 &&
                                      advice.steps[1].action == ACTION_SYNC_ON;

    /* A primary that has just started keeps its clients out, instead of letting commits wait. */
    return picture.leader != NULL &&
           (picture.leader->status.is_closed ||
            standstill_do_commits_wait(&picture.leader->status)) &&
           advice.n_steps > 0 && (advice.steps[0].action == ACTION_START || is_standby_asked_for);
}

bool
operator_untag_declared(struct sim *sim, const struct person *person)
{
    const struct sim_node *governor = find_governor(sim);
    const struct standing *shown = &person->of_cluster;

    if (governor == NULL || shown->rule != RULE_SWITCHOVER_WAITS ||
        sim->now - shown->since < PATIENCE_US || !advises(shown->rule, "`hactl tags`")) {
        return false;
    }
    return remove_tag(sim_node_at(sim, governor->core.state.declaration.primary));
}

/* False for a rule that waits for something else than this member. */
static bool
help_member(struct sim_node *n, uint16_t rule, bool may_act)
{
    if (rule == RULE_TOO_OLD) {
        if (may_act && versions_refuse(n)) {
            faults_stop_softly(n);
        }
        return true;
    }
    /* Of two deployments, the older one was declared last, or the newer one had no majority. */
    if (awaits_listing(rule) && advises(rule, "`hactl members add ADDRESS`")) {
        struct sim_node *governor = find_governor(n->sim);

        if (governor == NULL || !n->sim->is_member[n->self] ||
            declaration_lists(&governor->core.state.declaration, n->address)) {
            return false;
        }
        n->sim->has_commands |= may_act; /* listing_repeat() types it */
        return true;
    }
    if (rule == RULE_PRIMARY_DOES_NOT_START || rule == RULE_STANDBY_DOES_NOT_START ||
        rule == RULE_INITDB_FAILS) {
        const bool was_broken = n->is_start_broken;

        n->is_start_broken = was_broken && !may_act;
        return was_broken;
    }
    return false;
}

/* Of a program that nobody hears, the others say it (rule 160): "start the current image there". */
static uint16_t
rule_of(const struct sim_node *n, const struct sim_node *governor)
{
    const struct core *g = governor == NULL ? NULL : &governor->core;

    if (n->is_on && g != NULL && n->level < g->state.level &&
        strcmp(g->impostor.address, n->address) == 0) {
        return RULE_TOO_OLD;
    }
    return n->is_on ? n->core.rule : 0;
}

uint16_t
operator_look(struct sim *sim, struct person *person, bool may_act)
{
    struct sim_node *governor = find_governor(sim);
    const uint16_t rule = governor == NULL                 ? RULE_LOG_TAKES_NOTHING
                          : governor->core.state.is_paused ? RULE_PAUSED
                                                           : governor->core.governor_rule;

    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        const uint16_t own = rule_of(n, governor);

        if (is_due(sim, &person->of_node[n->self], own) && help_member(n, own, may_act)) {
            person->of_cluster.since = sim->now;
            return own;
        }
    }
    if (!is_due(sim, &person->of_cluster, rule)) {
        return 0;
    }
    if (may_act && !person->has_only_hactl && advises(rule, "--dead A,B`")) {
        force(sim);
    } else if (may_act && governor != NULL) {
        help_cluster(person, governor, rule);
    }
    return rule;
}
