/*
 * Founding a cluster, or joining one: docs/internals/protocol.md, section 6.
 *
 * An empty member asks everybody that its environment lists. It founds only when
 * a majority of them is empty too and says the same; as soon as anybody knows a
 * cluster, it waits to be registered there.
 */
#include "agent/core/bootstrap/rules_found.h"

#include <stdio.h>
#include <string.h>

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

/* The deployment has had a cluster, and nothing shows that an operator has removed it. */
static bool
is_bound(const struct core *core)
{
    return core->config.cluster_id != 0 && !core->config.may_start_over;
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
    m.probe_answer.is_empty =
        core->durable.id == 0 && core->durable.cluster_id == 0 && !is_bound(core);
    m.probe_answer.is_bootstrapped = core->durable.is_bootstrapped;
    m.probe_answer.founded = core->durable.founded;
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
    const uint64_t own = is_bound(core) ? core->config.cluster_id : core->durable.cluster_id;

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

/* A peer of the cluster that the deployment remembers. */
static const struct peer_view *
find_own_cluster(const struct core *core)
{
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (found_has_answered(core, p) && p->answer.cluster_id == core->config.cluster_id) {
            return p;
        }
    }
    return NULL;
}

static void
explain_own_cluster(struct core *core, struct effect_list *fx)
{
    core_explain(core, fx, RULE_AWAITS_OWN_CLUSTER, (unsigned long long)core->config.cluster_id);
}

static bool
may_found(struct core *core, struct effect_list *fx)
{
    const struct peer_view *claimant = find_claimant(core);
    const struct peer_view *own = find_own_cluster(core);

    if (core->durable.cluster_id != 0) { /* its data are a cluster's that lives elsewhere */
        core_explain(core, fx, RULE_AWAITS_DECLARATION);
    } else if (is_bound(core) && own != NULL) {
        core_explain(core, fx, RULE_AWAITS_REGISTRATION, own->address);
    } else if (is_bound(core)) {
        explain_own_cluster(core, fx);
    } else if (core->config.is_joining) {
        core_explain(core, fx, RULE_ONLY_JOINS);
    } else if (core_is_reader(core)) {
        core_explain(core, fx, RULE_READER_WAITS);
    } else if (claimant != NULL) {
        core_explain(core, fx, RULE_AWAITS_REGISTRATION, claimant->address);
    } else {
        return true;
    }
    return false;
}

/* A majority of one list says nothing about another list. But the declared primary is in only one
 * group of founders, and a cluster that has outgrown this list calls in a moment. */
static bool
may_be_first(struct core *core, struct effect_list *fx, const struct durable *founded)
{
    const struct declaration *d = &core->config.declaration;
    const bool is_unanimous =
        founded->n_founders > 0 && founded->n_founders + 1U == declaration_count_voters(d);
    bool has_primary = core->is_named_primary || strcmp(d->primary, core->config.address) == 0;

    for (size_t i = 0; i < founded->n_founders; i++) {
        has_primary = has_primary || strcmp(d->primary, founded->founders[i].address) == 0;
    }
    if (!has_primary) {
        core_explain(core, fx, RULE_FOUNDS_WITH_PRIMARY, d->primary);
        return false;
    }
    if (!is_unanimous && mono_sub(core->now, core->started_at) < LISTEN_MS) {
        core_explain(core, fx, RULE_LISTENS_FOR_CLUSTER);
        return false;
    }
    return true;
}

/* A remembered cluster is gone only when all members are empty: a silent one may have its data.
 * `apart` is a peer that is not empty, or NULL. */
static bool
awaits_remembered(struct core *core,
                  struct effect_list *fx,
                  const struct peer_view *apart,
                  unsigned n_empty)
{
    const bool does = core->config.cluster_id != 0 &&
                      n_empty < core->config.declaration.n_members &&
                      (apart == NULL || apart->answer.cluster_id == 0);

    if (does) {
        explain_own_cluster(core, fx);
    }
    return does;
}

/* Founds when a majority of the declared voters is empty and declares the same. */
static void
found_if_majority(struct core *core, struct effect_list *fx)
{
    const struct declaration *d = &core->config.declaration;
    const uint64_t digest = declaration_digest(d);
    struct durable founded = core->durable;
    const unsigned n_voters = (unsigned)declaration_count_voters(d);
    unsigned n_empty = 1; /* itself */
    unsigned n_readers = 0;
    unsigned n_other = 0;
    const struct peer_view *apart = NULL;
    bool is_counted = false;

    founded.n_founders = 0;
    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];

        if (!found_has_answered(core, p) || !declaration_lists(d, p->address)) {
            continue;
        }
        if (!p->answer.is_empty && !has_agreed(core, p)) {
            apart = p;
            if (!has_founded_apart(&p->answer)) {
                is_counted = false;
                break;
            }
        }
        if (declaration_lists_reader(d, p->address)) {
            n_readers++;
            continue; /* it can tell of a cluster, and founds none */
        }
        if (p->answer.digest != digest || !has_same_list(core, &p->answer)) {
            n_other++;
            continue;
        }
        is_counted = is_counted || has_agreed(core, p);
        n_empty++;
        memcpy(founded.founders[founded.n_founders].address, p->address, sizeof p->address);
        founded.founders[founded.n_founders++].nonce = p->answer.nonce;
    }
    if (awaits_remembered(core, fx, apart, n_empty + n_readers + n_other)) {
        return;
    }
    if (apart != NULL && !is_counted) {
        explain_apart(core, fx, apart);
        return;
    }
    if (n_empty < n_voters / 2 + 1) {
        if (n_other > 0) {
            core_explain(core, fx, RULE_FOUNDERS_DISAGREE, n_empty, n_voters);
        } else {
            core_explain(core, fx, RULE_FOUNDERS_MISSING, n_empty, n_voters);
        }
        return;
    }
    /* Else a single voter that lost its disk would found before a reader could tell it better. */
    if (n_empty + n_readers < d->n_members / 2U + 1 && n_voters < d->n_members) {
        core_explain(core, fx, RULE_FOUNDERS_MISSING, n_empty + n_readers, d->n_members);
        return;
    }
    if (!is_counted && !may_be_first(core, fx, &founded)) {
        return;
    }
    ENSURE(founded.n_founders + 1 == n_empty && n_empty <= n_voters,
           "founders are counted once, and are declared");
    founded.is_bootstrapped = true;
    founded.founded = members_digest(d);
    founded.id = member_id(core->config.address, 1);
    durable_found(core, &founded);
    effect_log_rule(fx, "found", RULE_FOUNDING, n_empty, n_voters);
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
            found_if_majority(core, fx);
        }
    }
    if (core->durable.id != 0 && !core->is_raft_started &&
        core->durable_saved.id == core->durable.id) {
        found_start_raft(core, fx);
    }
}
