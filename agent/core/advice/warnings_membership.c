#include "agent/core/advice/warnings_membership.h"

#include <stdarg.h>
#include <stdio.h>

#include "agent/core/io/rules.h"
#include "agent/core/membership/links.h"
#include "agent/core/membership/other_cluster.h"
#include "agent/core/membership/succession.h"
#include "base/manual.h"
#include "store/state/admission.h"
#include "store/state/voters.h"

#define MEMBERS_LINK MANUAL_LINK("a-member-has-not-joined-or-is-no-longer-declared")
#define IMPOSTOR_RECENT_MS 5000

/* A step of a change of members. `to_do` is "" for a step that ends by itself. */
static void HA_PRINTF(5, 6) add(const struct warning_sink *sink,
                                const char *code,
                                const char *address,
                                const char *to_do,
                                const char *fmt,
                                ...)
{
    const struct state *s = &sink->picture->core->state;
    char what[WARNING_TEXT_MAX];
    char whole[WARNING_TEXT_MAX];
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
    warn(sink,
         (struct warning){.code = code,
                          .address = address,
                          .to_do = to_do[0] != 0 ? whole : "",
                          .see = MEMBERS_LINK,
                          .flag = "is_member_change"},
         "%s",
         what);
}

static void
add_learner(const struct warning_sink *sink, const struct picture_member *m)
{
    const struct pg_facts *pg = &m->status.pg;
    char how[WARNING_TEXT_MAX] = "";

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
    add(sink,
        "member_learns",
        m->address,
        "Keep its agent running.",
        "it gets a vote when it has caught up%s",
        how);
}

static void
add_outgoing(const struct warning_sink *sink, const struct member *m)
{
    const struct state *s = &sink->picture->core->state;
    const char *awaited = succession_awaited(sink->picture->core, m);
    const char *as = declaration_lists(&s->declaration, m->address) ? " as a voter" : "";

    if (awaited != NULL) {
        add(sink,
            "member_leaves",
            m->address,
            "Keep it running.",
            "it is no longer declared%s, and stays until %s has caught up",
            as,
            awaited);
    } else {
        add(sink,
            "member_leaves",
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
static void
add_last_steps(const struct warning_sink *sink)
{
    const struct core *core = sink->picture->core;
    const struct state *s = &core->state;
    const bool is_served = sink->picture->leader != NULL || sink->picture->standby_leader != NULL;

    if (!is_served || core->raft.leader == 0 || s->members_generation <= 1) {
        return;
    }
    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        if (m->id != 0 && (member_votes(m) != member_voted(s, m) ||
                           member_votes(m) != votes_in_raft(core, m->id))) {
            add(sink,
                "vote_changes",
                m->address,
                "",
                "its vote is being %s",
                member_votes(m) ? "added" : "removed");
        }
    }
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        if (core->raft.servers[i].is_voter && state_member(s, core->raft.servers[i].id) == NULL) {
            add(sink,
                "vote_changes",
                core->raft.servers[i].address,
                "",
                "its vote is being removed");
        }
    }
}

static void
add_broken_links(const struct warning_sink *sink)
{
    const struct core *core = sink->picture->core;
    const struct state *s = &core->state;

    for (size_t to = 0; to < state_slots(s); to++) {
        for (size_t from = 0; from < state_slots(s); from++) {
            if ((links_broken_to(core, to) >> from & 1) != 0) {
                warn(sink,
                     (struct warning){.code = "link_broken",
                                      .address = s->members[to].address,
                                      .to_do = "Check the network and the firewalls between them.",
                                      .see = MANUAL_LINK("a-link-or-a-port-is-closed")},
                     "it does not hear %s, although both run",
                     s->members[from].address);
            }
        }
    }
}

static void
add_refused(const struct warning_sink *sink)
{
    const struct core *core = sink->picture->core;
    const struct state *s = &core->state;

    if (core->impostor.n > 0 && mono_sub(core->now, core->impostor.at) <= IMPOSTOR_RECENT_MS) {
        warn(sink,
             (struct warning){.address = core->impostor.address, .rule = RULE_FALSE_CLAIM},
             "an agent at %s speaks for it, but not with its key and id: refused (rule 160)",
             core->impostor.source);
    }
    for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
        if (s->expelled[i][0] != 0 && declaration_lists(&s->declaration, s->expelled[i])) {
            warn(sink,
                 (struct warning){
                     .code = "expelled",
                     .address = s->expelled[i],
                     .to_do =
                         "Rotate all secrets; then `hactl readmit` it, or take it off the lists.",
                     .see = MEMBERS_LINK},
                 "expelled");
        }
    }
}

/* These agents have no cluster, so no other member tells of them. Of a move, hactl tells once. */
static void
add_own_wait(const struct warning_sink *sink)
{
    const struct core *core = sink->picture->core;

    if (core->rule == RULE_AWAITS_MOVE || core->rule == RULE_AWAITS_OWN_CLUSTER) {
        warn(sink,
             (struct warning){.address = core->config.address,
                              .rule = core->rule,
                              .flag = core->config.awaits_move ? NULL : "is_local"},
             "%s",
             core->why);
    }
}

static void
add_other_clusters(const struct warning_sink *sink)
{
    const struct core *core = sink->picture->core;

    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (other_cluster_is_at(core, p)) {
            warn(sink,
                 (struct warning){
                     .code = "other_cluster", .address = p->address, .rule = RULE_OTHER_CLUSTER},
                 "it belongs to another cluster, %016llx",
                 (unsigned long long)p->other_cluster);
        }
    }
}

void
warnings_of_membership(const struct warning_sink *sink)
{
    const struct picture *p = sink->picture;
    const struct state *s = &p->core->state;

    add_other_clusters(sink);
    add_own_wait(sink);
    for (size_t i = 0; s->cluster_id != 0 && i < s->declaration.n_members; i++) {
        const char *address = s->declaration.members[i].address;
        const struct picture_member *m = picture_member_at(p, address);

        if (m == NULL && admission_wants(s, address)) {
            add(sink,
                "member_missing",
                address,
                "Start its agent, and read that log.",
                "it is declared, and has not joined");
        } else if (m != NULL && m->kind == MEMBER_READER && admission_wants_voter(s, address)) {
            add_learner(sink, m);
        }
    }
    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        if (member_is_current(m) && succession_is_outgoing(s, m) &&
            !admission_is_expelled(s, m->address)) {
            add_outgoing(sink, m);
        }
    }
    add_last_steps(sink);
    add_refused(sink);
    add_broken_links(sink);
}
