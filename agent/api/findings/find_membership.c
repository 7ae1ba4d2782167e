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
#include "base/command_name.h"
#include "base/text.h"
#include "store/state/admission.h"
#include "store/state/voters.h"

#define WORDS_MAX (512 + 2 * COMMAND_NAME_MAX)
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
    (void)vsnprintf(what, sizeof what, named_format(fmt), args);
    va_end(args);
    (void)snprintf(whole,
                   sizeof whole,
                   "%s To cancel the change, %s",
                   s->is_paused ? named_text("The cluster is paused, so this change continues only "
                                             "after you run `hactl resume`.")
                                : to_do,
                   s->is_listed && s->job_listed == 0 ? named_text("run: hactl members cancel")
                                                      : "deploy the previous list of members.");
    finding_advise(
        finding_warn(f, address, RULE_NONE, "%s", what), to_do[0] != 0 ? whole : NULL, NULL);
}

static void
add_learner(const struct finder *f, const struct picture_member *m)
{
    const struct pg_facts *pg = &m->status.pg;
    char how[WORDS_MAX] = "";

    if (!m->is_fresh) {
        (void)snprintf(
            how, sizeof how, "%s", m->is_unwatched ? "" : "; it is currently unreachable");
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
        named_text(
            "Keep this member running, and wait. To see the progress, run `hactl status --watch`."),
        "this member is joining, and will count toward the majority when it has caught up with the "
        "primary%s",
        how);
}

static void
add_outgoing(const struct finder *f, const struct member *m)
{
    const struct state *s = &f->picture->core->state;
    const char *awaited = succession_awaited(f->picture->core, m);
    const char *as =
        declaration_lists(&s->declaration, m->address) ? " of voting members" : " of members";

    if (awaited != NULL) {
        add(f,
            m->address,
            "Keep this member running, and wait. Hawser completes the change automatically.",
            "this member is being removed from the list%s, but the cluster still needs it until %s "
            "has caught up",
            as,
            awaited);
    } else {
        add(f,
            m->address,
            "Keep this member running, and start any members that are unreachable. Hawser removes "
            "it automatically when another member is the primary, the remaining members form a "
            "majority, and commits no longer depend on it.",
            "this member is being removed from the list%s, but Hawser keeps it for now, because "
            "removing it could stop writes",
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
            add(f,
                m->address,
                "",
                "this member is being %s the voting members",
                member_votes(m) ? "added to" : "removed from");
        }
    }
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        if (core->raft.servers[i].is_voter && state_member(s, core->raft.servers[i].id) == NULL) {
            add(f,
                core->raft.servers[i].address,
                "",
                "this member is being removed from the voting members");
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
                json_t *finding = finding_warn(
                    f,
                    s->members[to].address,
                    RULE_NONE,
                    "this member receives no network messages from %s, although both are running",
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
        (void)finding_warn(f,
                           core->impostor.address,
                           RULE_FALSE_CLAIM,
                           "Hawser rejected an agent at %s that claims to be this member, but "
                           "cannot prove it with this member's key and ID. If that machine is "
                           "yours, run `hactl explain` on it (rule 160)",
                           core->impostor.source);
    }
}

void
find_expelled(const struct finder *f)
{
    const struct state *s = &f->picture->core->state;

    for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
        if (s->expelled[i][0] != 0 && declaration_lists(&s->declaration, s->expelled[i])) {
            json_t *finding = finding_warn(f,
                                           s->expelled[i],
                                           RULE_NONE,
                                           "this member was expelled with `hactl expel` and cannot "
                                           "rejoin, but it is still in the list of members");

            finding_advise(
                finding,
                named_text("An administrator blocked this machine as untrusted. Reinstall the "
                           "machine, and replace every secret (on a Swarm, run `deploy/hawser "
                           "rotate NAME`; --help lists the names). Then either run `hactl readmit` "
                           "with its address, or remove it from REPLICAS_IP and deploy again."),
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
                                           "this machine belongs to a different Hawser cluster, "
                                           "with the ID %016llx, so it cannot join this cluster",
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
                named_text("Start the Hawser agent on that machine, and read its log: run "
                           "`deploy/hawser logs` on a Swarm, `docker compose logs` with Compose, "
                           "or `journalctl -u hawser-agent` on Debian."),
                "this machine is in the list of members, but has not joined the cluster yet");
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
                                           "Hawser rejected another agent, at %s, because it uses "
                                           "the same NODE_IP as this member",
                                           peer->other.source[0] != 0 ? peer->other.source : "?");

            finding_advise(finding,
                           "On the rejected machine, set NODE_IP to that machine's own address in "
                           "hawser.env or compose.yml, and restart its agent. If the machine is a "
                           "clone that you do not need, shut it down.",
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
    char to_do[WORDS_MAX];

    (void)text_copy(
        to_do,
        sizeof to_do,
        named_text(
            "Start the other members. Only if most of the members are permanently lost, use "
            "`hactl recover`, which loses any commits that exist only on the lost members."));
    if (state_count_voters(s) <= 2) {
        named_snprintf(
            to_do,
            sizeof to_do,
            m->id == s->holder
                ? "Waiting does not help, because the other member alone is not a majority. You "
                  "can continue with the other member, but you lose any commits that it has not "
                  "received. To do so, run: hactl failover %s --force --dead %s"
                : "Waiting does not help, because the other member alone is not a majority. To "
                  "continue with the other member and its data, run: hactl recover %s --dead %s",
            p->self->address,
            m->address);
    }
    json_t *finding = finding_warn(f,
                                   m->address,
                                   RULE_NONE,
                                   "this member has lost its state directory (HA_STATE_DIR), and "
                                   "it cannot rejoin until a majority of the members is available");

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
