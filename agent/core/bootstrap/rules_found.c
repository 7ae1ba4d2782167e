/*
 * Founding a cluster, or joining one: docs/internals/protocol.md, section 6.
 *
 * An empty member asks everybody that its environment lists. It founds only when all of them are
 * empty too and know no earlier cluster, or when an operator lets a majority go ahead. As soon as
 * anybody knows a cluster, it waits to be registered there.
 */
#include "agent/core/bootstrap/rules_found.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/bootstrap/earlier.h"
#include "agent/core/status.h"
#include "agent/core/view/durable.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/readers.h"
#include "base/level.h"
#include "base/require.h"
#include "store/state/voters.h"

#define ANSWER_FRESH_MS 1000
#define LISTEN_MS 2000 /* a cluster that lists this address calls it each second */

/* The member at that address, or one that is being removed: it grants and votes until that is
 * settled. */
static const struct member *
known_at(const struct state *s, const char *address)
{
    const struct member *m = state_member_at(s, address);

    for (size_t i = 0; m == NULL && i < state_slots(s); i++) {
        if (s->members[i].id != 0 && strcmp(s->members[i].address, address) == 0) {
            m = &s->members[i];
        }
    }
    return m;
}

/* While Raft counts on its vote, it must not forget that it has one. */
static bool
may_be_server(const struct core *core, uint64_t id)
{
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        if (core->raft.servers[i].id == id) {
            return true;
        }
    }
    return core->raft.n_servers == 0 || core->raft.is_uncommitted;
}

void
found_on_probe(struct core *core,
               struct effect_list *fx,
               const char *from,
               const struct probe *probe)
{
    struct message m = {.type = MESSAGE_PROBE_ANSWER};
    const struct member *known = known_at(&core->state, from);

    peer_note_probe(core, from, probe);
    m.probe_answer.asked = probe->nonce;
    m.probe_answer.cluster_id = core->state.cluster_id;
    m.probe_answer.nonce = core->durable.nonce;
    m.probe_answer.digest = declaration_digest(&core->config.declaration);
    m.probe_answer.is_empty = core->durable.id == 0 && core->durable.cluster_id == 0 &&
                              !earlier_is_remembered(core) && !earlier_may_have_backups(core);
    m.probe_answer.is_bootstrapped = core->durable.is_bootstrapped;
    m.probe_answer.founded =
        m.probe_answer.is_empty ? members_digest(&core->config.declaration) : core->durable.founded;
    m.probe_answer.your_nonce = core_founder_nonce(core, from);
    m.probe_answer.era = core->durable.era;
    m.probe_answer.members_generation = core->state.members_generation;
    m.probe_answer.is_server = may_be_server(core, probe->id);
    (void)snprintf(m.probe_answer.version, sizeof m.probe_answer.version, "%s", HAWSER_VERSION);
    m.probe_answer.level = core->state.level;
    /* A member that is being removed keeps its id; nobody else gets it. */
    if (known != NULL && (probe->id != 0 || member_is_current(known))) {
        m.probe_answer.your_id = known->id;
        m.probe_answer.your_nonce = known->nonce;
    }
    effect_send(fx, from, &m);
}

void
found_ask(struct core *core, struct effect_list *fx, const char *to)
{
    struct message m = {.type = MESSAGE_PROBE};

    m.probe.id = core->durable.id;
    m.probe.nonce = core->durable.nonce;
    m.probe.digest = declaration_digest(&core->config.declaration);
    (void)snprintf(m.probe.name, sizeof m.probe.name, "%s", core->config.name);
    (void)snprintf(m.probe.version, sizeof m.probe.version, "%s", HAWSER_VERSION);
    m.probe.level_highest = level_highest();
    effect_send(fx, to, &m);
}

bool
found_has_answered(const struct core *core, const struct peer_view *p)
{
    return p->address[0] != 0 && p->has_answered &&
           mono_sub(core->now, p->answered_at) <= ANSWER_FRESH_MS;
}

bool
found_is_asking(const struct core *core, const struct peer_view *p)
{
    return p->address[0] != 0 && p->has_probed && p->probe.id == 0 &&
           mono_sub(core->now, p->probed_at) <= ANSWER_FRESH_MS;
}

/* That cluster's members write to each other what this program cannot read. */
static bool
is_too_old(struct core *core, struct effect_list *fx)
{
    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];

        if (found_has_answered(core, p) && p->answer.level > level_highest()) {
            core_explain(
                core, fx, RULE_TOO_OLD, p->answer.level, p->answer.version, HAWSER_VERSION);
            return true;
        }
    }
    return false;
}

/* Joins the cluster in which somebody has this very directory registered. */
static bool
join_if_registered(struct core *core, struct effect_list *fx)
{
    const uint64_t own =
        earlier_is_remembered(core) ? core->config.cluster_id : core->durable.cluster_id;

    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];

        if (found_has_answered(core, p) && p->answer.cluster_id != 0 &&
            (own == 0 || own == p->answer.cluster_id) && p->answer.era >= core->durable.era &&
            p->answer.your_nonce == core->durable.nonce) {
            /* It forgets the promises of another era, so they must have run out. */
            if (p->answer.era == core->durable.era ||
                (mono_reached(core->now, core->promise.quiet_until) && !core->is_persisting)) {
                durable_join(core, &p->answer);
                effect_log_rule(fx, "cluster_join", RULE_JOINING, p->address);
            }
            return true;
        }
    }
    return false;
}

/* It founded a moment ago and counted this very directory among the empty ones. */
static bool
has_counted(const struct core *core, const struct peer_view *p)
{
    return p->answer.is_bootstrapped && p->answer.cluster_id == 0 &&
           p->answer.your_nonce == core->durable.nonce;
}

/* Of the members that this one's environment names. All founders write the same first
 * configuration of Raft: of two that differ, each could have a majority of its own. */
static bool
has_same_list(const struct core *core, const struct probe_answer *a)
{
    return !a->is_bootstrapped || a->founded == members_digest(&core->config.declaration);
}

/* The agreement that it acted on is this member's too. (Were each to wait for the other now, there
 * were no quorum.) */
static bool
has_agreed(const struct core *core, const struct peer_view *p)
{
    return has_counted(core, p) && has_same_list(core, &p->answer);
}

/* It founded, but without this directory: that alone says nothing, for this one may be another's
 * than the one that took part. It is one of the same founders when another of them counted it. */
static bool
has_founded_apart(const struct probe_answer *a)
{
    return a->is_bootstrapped && a->cluster_id == 0 && a->your_nonce == 0;
}

static void
explain_apart(struct core *core, struct effect_list *fx, const struct peer_view *apart)
{
    if (has_counted(core, apart)) {
        core_explain(core, fx, RULE_FOUNDED_WITH_OTHER_LIST, apart->address);
    } else if (apart->answer.cluster_id == 0 && !apart->answer.is_bootstrapped) {
        core_explain(core, fx, RULE_FOUNDER_OBJECTS, apart->address);
    } else {
        core_explain(core, fx, RULE_AWAITS_REGISTRATION, apart->address);
    }
}

/* A peer whose cluster has a member at this address, or may yet say so. The environment may be too
 * old to list that peer. Its answer holds also when it falls silent. */
static const struct peer_view *
find_claimant(const struct core *core)
{
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (p->has_answered ? p->answer.cluster_id != 0 && p->answer.your_id != 0
                            : peer_is_fresh(core, p) && p->status.cluster_id != 0 &&
                                  !declaration_lists(&core->config.declaration, p->address)) {
            return p;
        }
    }
    return NULL;
}

/* A peer that belongs to that cluster; with an `id` of 0, to any. */
static const struct peer_view *
find_cluster(const struct core *core, uint64_t id)
{
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (found_has_answered(core, p) && p->answer.cluster_id != 0 &&
            (id == 0 || p->answer.cluster_id == id)) {
            return p;
        }
    }
    return NULL;
}

static bool
may_found(struct core *core, struct effect_list *fx)
{
    const struct peer_view *claimant = find_claimant(core);
    const struct peer_view *member = find_cluster(core, core->config.cluster_id);

    if (core->durable.cluster_id != 0) { /* its data are a cluster's that lives elsewhere */
        core_explain(core, fx, RULE_AWAITS_DECLARATION);
    } else if (earlier_is_remembered(core) && member == NULL) {
        core_explain(
            core, fx, RULE_AWAITS_OWN_CLUSTER, (unsigned long long)core->config.cluster_id);
    } else if (member != NULL && (earlier_is_remembered(core) || earlier_may_have_backups(core))) {
        core_explain(core, fx, RULE_AWAITS_REGISTRATION, member->address);
    } else if (core->config.is_joining) {
        core_explain(core, fx, RULE_ONLY_JOINS);
    } else if (core_is_reader(core)) {
        core_explain(core, fx, RULE_READER_WAITS);
    } else if (claimant != NULL) {
        core_explain(core, fx, RULE_AWAITS_REGISTRATION, claimant->address);
    } else if (earlier_may_have_backups(core)) {
        earlier_explain_backups(core, fx);
    } else {
        return true;
    }
    return false;
}

/* What the members of this environment's list have answered in the last second. */
struct census {
    unsigned n_answers;            /* with this member */
    unsigned n_voters;             /* of those */
    const char *silent;            /* a member that has not answered, or NULL */
    const struct peer_view *apart; /* one that is not empty, or NULL */
    bool is_blocked;               /* and it is no fellow founder either */
    bool is_counted;               /* a founder has counted this member */
    bool has_other_list;           /* an empty voter could found with other members */
    struct durable founded;        /* its founders are the others that declare the same */
};

static void
count_answer(const struct core *core, const struct peer_view *p, struct census *c)
{
    const struct declaration *d = &core->config.declaration;
    struct durable *founded = &c->founded;

    c->n_answers++;
    if (!p->answer.is_empty && !has_agreed(core, p) && !c->is_blocked) {
        c->apart = p;
        c->is_blocked = !has_founded_apart(&p->answer);
    }
    if (declaration_lists_reader(d, p->address)) {
        return; /* it can tell of a cluster, and founds none */
    }
    c->n_voters++;
    if (p->answer.digest != declaration_digest(d) || !has_same_list(core, &p->answer)) {
        c->has_other_list = c->has_other_list || p->answer.founded != members_digest(d);
        return;
    }
    c->is_counted = c->is_counted || has_agreed(core, p);
    memcpy(founded->founders[founded->n_founders].address, p->address, sizeof p->address);
    founded->founders[founded->n_founders++].nonce = p->answer.nonce;
}

static struct census
take_census(const struct core *core)
{
    const struct declaration *d = &core->config.declaration;
    struct census c = {.n_answers = 1, .n_voters = !core_is_reader(core), .founded = core->durable};

    c.founded.n_founders = 0;
    for (const struct member_spec *m = d->members; m < d->members + d->n_members; m++) {
        const struct peer_view *p = core->peers;

        while (p < core->peers + core->n_peers && strcmp(p->address, m->address) != 0) {
            p++;
        }
        if (p < core->peers + core->n_peers && found_has_answered(core, p)) {
            count_answer(core, p, &c);
        } else if (c.silent == NULL && strcmp(m->address, core->config.address) != 0) {
            c.silent = m->address;
        }
    }
    return c;
}

/* The first founder needs the answers of all members, unless it is forced. Those that it has
 * counted follow it with a majority, so that the founding survives the loss of a member. */
static void
found_if_agreed(struct core *core, struct effect_list *fx)
{
    const struct declaration *d = &core->config.declaration;
    struct census c = take_census(core);
    const unsigned n_voters = (unsigned)declaration_count_voters(d);
    const unsigned n_founders = c.founded.n_founders + 1;
    const bool needs_all = !c.is_counted && !earlier_is_forced(core);
    const bool lacks_majority = n_founders < n_voters / 2 + 1;

    if (c.is_blocked || (c.apart != NULL && !c.is_counted)) {
        explain_apart(core, fx, c.apart);
    } else if (c.silent != NULL && (needs_all || (lacks_majority && n_founders == c.n_voters))) {
        core_explain(core, fx, RULE_FOUNDERS_MISSING, c.n_answers, d->n_members, c.silent);
    } else if (lacks_majority || (needs_all && c.has_other_list)) {
        core_explain(core, fx, RULE_FOUNDERS_DISAGREE, n_founders, n_voters);
    } else if (!c.is_counted && (n_founders == 1 || c.silent != NULL) &&
               mono_sub(core->now, core->started_at) < LISTEN_MS) {
        core_explain(core, fx, RULE_LISTENS_FOR_CLUSTER);
    } else {
        c.founded.is_bootstrapped = true;
        c.founded.founded = members_digest(d);
        c.founded.id = member_id(core->config.address, 1);
        durable_found(core, &c.founded);
        effect_log_rule(fx, "found", RULE_FOUNDING, n_founders, n_voters);
    }
}

/* The force replaces only what is not known, or is past. It never competes with a live cluster. */
static int
refuse_force(const struct core *core, struct err *err)
{
    const struct peer_view *member =
        find_claimant(core) != NULL ? find_claimant(core) : find_cluster(core, 0);
    const unsigned n_voters = (unsigned)declaration_count_voters(&core->config.declaration);
    const unsigned n_running = take_census(core).n_voters;

    if (core->durable.cluster_id != 0 || member != NULL) {
        return reason_refuse(err,
                             REASON_REFUSED,
                             "%s already belongs to a cluster, so no new cluster is created. To "
                             "see that cluster, run: hactl status",
                             member != NULL ? member->address : core->config.address);
    }
    if (core->config.is_joining || (core->config.cluster_id != 0 && !core->config.may_start_over)) {
        return reason_refuse(err,
                             REASON_REFUSED,
                             "%s only joins an existing cluster, because %s is set. Remove that "
                             "variable, restart the agent, and run this command again",
                             core->config.address,
                             core->config.is_joining ? "HA_JOIN" : "HA_CLUSTER_ID");
    }
    if (core->durable.id == 0 && n_running < n_voters / 2 + 1) {
        return reason_refuse(err,
                             REASON_NO_MAJORITY,
                             "a new cluster needs a majority, but %s reaches only %u of the %u "
                             "voting members. Start more members, and run this command again",
                             core->config.address,
                             n_running,
                             n_voters);
    }
    return HA_OK;
}

void
found_on_request(struct core *core, struct effect_list *fx, const struct event *event)
{
    struct err err = {0};

    if (refuse_force(core, &err) == HA_OK && !event->request.is_forced) {
        (void)reason_refuse(&err, REASON_NEEDS_FORCE, "%s", core->why);
    } else if (err.code == HA_OK) {
        earlier_force(core);
        effect_log_rule(fx, "create_cluster", RULE_FOUNDING_FORCED, event->request.who);
    }
    effect_reply(fx, event->request.token, &err);
}

void
found_start_raft(struct core *core, struct effect_list *fx)
{
    struct effect *e = effect_push(fx, EFFECT_RAFT_START);
    /* Once the log has the new era it may have let others in: they would be left out again, under
     * the same era, and nothing would part the two histories. */
    const bool is_forced = core->durable.is_recovering && core->state.era != core->durable.era;

    REQUIRE(core->durable.id != 0 && core->durable_saved.id == core->durable.id,
            "INV-4: a member that votes has its id on disk");
    REQUIRE(core->durable_saved.era == core->durable.era,
            "INV-4: an era is on disk before Raft speaks of it");
    core->is_raft_started = true;
    core->is_raft_alone = is_forced;
    e->raft_start.id = core->durable.id;
    e->raft_start.era = core->durable.era;
    e->raft_start.is_recovery = is_forced;
    e->raft_start.is_bootstrap = core->durable.is_bootstrapped &&
                                 core->durable.founded == members_digest(&core->config.declaration);
    for (size_t i = 0; i < core->config.declaration.n_members; i++) {
        if (core->config.declaration.members[i].kind != MEMBER_READER) {
            e->raft_start.servers[e->raft_start.n_servers++] = core->config.declaration.members[i];
        }
    }
}

/* An empty state directory asks the others first. A cluster is founded only where none is known. */
void
rules_found(struct core *core, struct effect_list *fx)
{
    if (core->config.awaits_move) {
        core_explain(core, fx, RULE_AWAITS_MOVE);
        return;
    }
    if (core->durable.id == 0 && !core->is_forgetting) {
        if (mono_sub(core->now, core->status_at) >= STATUS_EVERY_MS || core->status_at.ms == 0) {
            found_ask(core, fx, "");
        }
        if (!is_too_old(core, fx) && !join_if_registered(core, fx) && may_found(core, fx)) {
            found_if_agreed(core, fx);
        }
    }
    if (core->durable.id != 0 && !core->is_raft_started &&
        core->durable_saved.id == core->durable.id) {
        found_start_raft(core, fx);
    }
}
