/*
 * The findings about what is left of a change of members, and about who is not let in.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/finders.h"
#include "agent/core/membership/links.h"
#include "agent/core/membership/other_cluster.h"
#include "agent/core/membership/rules_double.h"
#include "agent/core/membership/succession.h"
#include "store/state/admission.h"
#include "store/state/voters.h"

#define WORDS_MAX 200
#define IMPOSTOR_RECENT_MS 5000

/* A step of a change of members. `to_do` is "" for a step that ends by itself. */
static void HA_PRINTF(4, 5) add(const struct finder *f,

                                const char *address,
                                const char *to_do,
                                const char *fmt,
                                ...)
{
    const struct state *s = &f->picture->core->state;
    char what[WORDS_MAX];
    char whole[WORDS_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(what, sizeof what, fmt, args);
    va_end(args);
    (void)snprintf(whole,
                   sizeof whole,
                   "%s To call the change off, %s",
                   s->is_paused ? "Members change only after `hactl resume`." : to_do,
                   s->is_listed && s->job_listed == 0 ? "type: hactl members cancel"
                                                      : "deploy the former list.");
    finding_advise(
        finding_warn(f, address, RULE_NONE, "%s", what), to_do[0] != 0 ? whole : NULL, NULL);
}

static void
add_learner(const struct finder *f, const struct picture_member *m)
{
    const struct pg_facts *pg = &m->status.pg;
    char how[WORDS_MAX] = "";

    if (!m->is_fresh) {
        (void)snprintf(how, sizeof how, "%s", m->is_unwatched ? "" : "; it does not answer");
    } else if (pg->run != PG_RUN_UP && pg->clone_total_bytes != 0) {
        (void)snprintf(how,
                       sizeof how,
                       "; it has copied %llu of %llu MB",
                       (unsigned long long)(pg->clone_done_bytes >> 20),
                       (unsigned long long)(pg->clone_total_bytes >> 20));
    } else if (pg->is_streaming && m->has_lag) {
        (void)snprintf(
            how, sizeof how, "; it is %llu MB behind", (unsigned long long)(m->replay_lag >> 20));
    } else {
        (void)snprintf(how, sizeof how, "; %s", m->status.why);
    }
    add(f,
        m->address,
        "Keep its agent running, and wait; `hactl status --watch` shows the progress.",
        "it gets a vote when it has caught up%s",
        how);
}

static void
add_outgoing(const struct finder *f, const struct member *m)
{
    const struct state *s = &f->picture->core->state;
    const char *awaited = succession_awaited(f->picture->core, m);
    const char *as = declaration_lists(&s->declaration, m->address) ? " as a voter" : "";

    if (awaited != NULL) {
        add(f,
            m->address,
            "Keep it running, and wait: it leaves by itself.",
            "it is no longer declared%s, and stays until %s has caught up",
            as,
            awaited);
    } else {
        add(f,
            m->address,
            "Keep it running, and start the members that do not answer.",
            "it is no longer declared%s, and stays until another member is the primary, the "
            "others have a majority, and commits do not need it",
            as);
    }
}

static bool
votes_in_raft(const struct core *core, uint64_t id)
{
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        if (core->raft.servers[i].id == id) {
            return core->raft.servers[i].is_voter;
        }
    }
    return false;
}

/* A machine that is switched off before these steps are over may take the majority with it. Without
 * a primary they wait for the next one, and so nobody must wait for them. */
void
find_changing_votes(const struct finder *f)
{
    const struct core *core = f->picture->core;
    const struct state *s = &core->state;
    const bool is_served = f->picture->leader != NULL || f->picture->standby_leader != NULL;

    if (!is_served || core->raft.leader == 0 || s->members_generation <= 1) {
        return;
    }
    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        if (m->id != 0 && (member_votes(m) != member_voted(s, m) ||
                           member_votes(m) != votes_in_raft(core, m->id))) {
            add(f, m->address, "", "its vote is being %s", member_votes(m) ? "added" : "removed");
        }
    }
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        if (core->raft.servers[i].is_voter && state_member(s, core->raft.servers[i].id) == NULL) {
            add(f, core->raft.servers[i].address, "", "its vote is being removed");
        }
    }
}

void
find_broken_links(const struct finder *f)
{
    const struct core *core = f->picture->core;
    const struct state *s = &core->state;

    for (size_t to = 0; to < state_slots(s); to++) {
        for (size_t from = 0; from < state_slots(s); from++) {
            if ((links_broken_to(core, to) >> from & 1) != 0) {
                json_t *finding = finding_warn(f,
                                               s->members[to].address,
                                               RULE_NONE,
                                               "it does not hear %s, although both run",
                                               s->members[from].address);

                finding_advise(finding,
                               "Check the network and the firewalls: TCP port 7420 (HA_PEER_PORT) "
                               "must be open between these two machines, in both directions.",
                               NULL);
            }
        }
    }
}

void
find_false_claim(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (core->impostor.n > 0 && mono_sub(core->now, core->impostor.at) <= IMPOSTOR_RECENT_MS) {
        (void)finding_warn(
            f,
            core->impostor.address,
            RULE_FALSE_CLAIM,
            "an agent at %s speaks for it, but not with its key and id: refused (rule 160)",
            core->impostor.source);
    }
}

void
find_expelled(const struct finder *f)
{
    const struct state *s = &f->picture->core->state;

    for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
        if (s->expelled[i][0] != 0 && declaration_lists(&s->declaration, s->expelled[i])) {
            json_t *finding = finding_warn(f, s->expelled[i], RULE_NONE, "expelled");

            finding_advise(
                finding,
                "Somebody has shut it out as untrusted. Reinstall that machine, and replace each "
                "secret (on a Swarm: `deploy/hawser rotate NAME`; --help lists the names). Then "
                "type `hactl readmit` with its address, or take it out of REPLICAS_IP and deploy.",
                NULL);
        }
    }
}

/* These agents have no cluster, so no other member tells of them. Of a move, hactl tells once. */
void
find_own_wait(const struct finder *f)
{
    const struct core *core = f->picture->core;

    if (kinds_names(f->kind, core->rule)) {
        json_t *finding = finding_warn(f, core->config.address, core->rule, "%s", core->why);

        if (!core->config.awaits_move) {
            finding_set_own(f, finding);
        }
    }
}

void
find_other_clusters(const struct finder *f)
{
    const struct core *core = f->picture->core;

    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (other_cluster_is_at(core, p)) {
            json_t *finding = finding_warn(f,
                                           p->address,
                                           RULE_OTHER_CLUSTER,
                                           "it belongs to another cluster, %016llx",
                                           (unsigned long long)p->other_cluster);

            put_text(finding_facts(finding), "code", f->kind->code); /* although it cites a rule */
        }
    }
}

void
find_missing_members(const struct finder *f)
{
    const struct state *s = &f->picture->core->state;

    for (size_t i = 0; s->cluster_id != 0 && i < s->declaration.n_members; i++) {
        const char *address = s->declaration.members[i].address;

        if (picture_member_at(f->picture, address) == NULL && admission_wants(s, address)) {
            add(f,
                address,
                "Start its agent, and read its log: `deploy/hawser logs` for a stack, `docker "
                "compose logs`, or on Debian `journalctl -u hawser-agent`.",
                "it is declared, and has not joined");
        }
    }
}

void
find_learners(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const struct state *s = &f->picture->core->state;

        if (s->cluster_id != 0 && m->kind == MEMBER_READER &&
            declaration_lists(&s->declaration, m->address) &&
            admission_wants_voter(s, m->address)) {
            add_learner(f, m);
        }
    }
}

void
find_outgoing_members(const struct finder *f)
{
    const struct state *s = &f->picture->core->state;

    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        if (member_is_current(m) && succession_is_outgoing(s, m) &&
            !admission_is_expelled(s, m->address)) {
            add_outgoing(f, m);
        }
    }
}

/* Another machine has a member's NODE_IP. hactl takes this line from whoever has it: the member
 * itself is never called by its double. */
void
find_doubles(const struct finder *f)
{
    const struct core *core = f->picture->core;

    for (const struct peer_view *peer = core->peers; peer < core->peers + CORE_PEERS_MAX; peer++) {
        if (core->state.cluster_id != 0 && picture_member_at(f->picture, peer->address) != NULL &&
            peer_has_double(core, peer)) {
            json_t *finding = finding_warn(f,
                                           peer->address,
                                           RULE_NONE,
                                           "another agent, at %s, uses its NODE_IP and is refused",
                                           peer->other.source[0] != 0 ? peer->other.source : "?");

            finding_advise(finding,
                           "Correct the NODE_IP of the refused agent to its own machine's address, "
                           "in its hawser.env or compose.yml, and restart it. If that machine is a "
                           "clone that you do not need, switch it off.",
                           NULL);
        }
    }
}

/* The agent at a member's address has lost its state directory. Only a majority can admit it again,
 * and of two members the other one is none. */
static bool
has_lost_state(const struct picture *p, const struct picture_member *m)
{
    return m->status.id == 0 && m->status.cluster_id == 0 && p->self != NULL && p->self != m &&
           p->core->raft.leader == 0 && m->kind != MEMBER_READER;
}

bool
find_is_comparable(const struct picture *p, const struct picture_member *m)
{
    return p->core->state.cluster_id != 0 && m->is_fresh && !has_lost_state(p, m);
}

static void
warn_of_lost_state(const struct finder *f, const struct picture_member *m)
{
    const struct picture *p = f->picture;
    const struct state *s = &p->core->state;
    char to_do[WORDS_MAX] =
        "Start the other members. Only if a majority is lost for good, use `hactl recover`, which "
        "gives up commits that only the lost members have.";

    if (state_count_voters(s) <= 2) {
        (void)snprintf(
            to_do,
            sizeof to_do,
            m->id == s->holder
                ? "This can lose commits that only that member has. Type: hactl failover %s "
                  "--force --dead %s"
                : "This goes on without that member's data. Type: hactl recover %s --dead %s",
            p->self->address,
            m->address);
    }
    json_t *finding =
        finding_warn(f,
                     m->address,
                     RULE_NONE,
                     "it has lost its state directory, and no majority is here to admit it again");

    finding_advise(finding, to_do, NULL);
}

void
find_lost_states(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (f->picture->core->state.cluster_id != 0 && m->is_fresh &&
            has_lost_state(f->picture, m)) {
            warn_of_lost_state(f, m);
        }
    }
}
