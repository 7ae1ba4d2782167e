#include "agent/api/membership/api_changes.h"

#include <stdarg.h>
#include <stdio.h>

#include "agent/api/api_json.h"
#include "agent/core/membership/succession.h"
#include "base/manual.h"
#include "store/state/admission.h"
#include "store/state/voters.h"

#define TEXT_MAX 200

struct changes {
    json_t *list;
    const struct picture *picture;
    bool is_served;
};

static void HA_PRINTF(4, 5)
    add(const struct changes *c, const char *address, const char *to_do, const char *fmt, ...)
{
    const struct state *s = &c->picture->core->state;
    const struct picture_member *m = picture_member_at(c->picture, address);
    json_t *o = json_object();
    char text[TEXT_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    put_text(o, "address", address);
    put_text(o, "name", m != NULL ? m->name : address);
    put_text(o, "what", text);
    (void)snprintf(text,
                   sizeof text,
                   "%s To call the change off, %s",
                   s->is_paused ? "Members change only after `hactl resume`." : to_do,
                   s->is_listed && s->job_listed == 0 ? "type: hactl members cancel"
                                                      : "deploy the former list.");
    put_text(o, "do", to_do[0] != 0 ? text : "Nothing: it ends by itself.");
    put_text(o, "see", MANUAL_LINK("a-member-has-not-joined-or-is-no-longer-declared"));
    put_bool(o, "is_member_change", true);
    (void)json_array_append_new(c->list, o);
}

static void
add_learner(const struct changes *c, const struct picture_member *m)
{
    const struct pg_facts *pg = &m->status.pg;
    char how[TEXT_MAX] = "";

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
    add(c, m->address, "Keep its agent running.", "it gets a vote when it has caught up%s", how);
}

static void
add_outgoing(const struct changes *c, const struct member *m)
{
    const struct state *s = &c->picture->core->state;
    const char *awaited = succession_awaited(c->picture->core, m);
    const char *as = declaration_lists(&s->declaration, m->address) ? " as a voter" : "";

    if (awaited != NULL) {
        add(c,
            m->address,
            "Keep it running.",
            "it is no longer declared%s, and stays until %s has caught up",
            as,
            awaited);
    } else {
        add(c,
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
add_last_steps(const struct changes *c)
{
    const struct core *core = c->picture->core;
    const struct state *s = &core->state;

    if (!c->is_served || core->raft.leader == 0 || s->members_generation <= 1) {
        return;
    }
    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        if (m->id != 0 && (member_votes(m) != member_voted(s, m) ||
                           member_votes(m) != votes_in_raft(core, m->id))) {
            add(c, m->address, "", "its vote is being %s", member_votes(m) ? "added" : "removed");
        }
    }
    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        if (core->raft.servers[i].is_voter && state_member(s, core->raft.servers[i].id) == NULL) {
            add(c, core->raft.servers[i].address, "", "its vote is being removed");
        }
    }
}

void
api_changes_append(json_t *list, const struct picture *p)
{
    const struct state *s = &p->core->state;
    const struct changes c = {list, p, p->leader != NULL || p->standby_leader != NULL};

    for (size_t i = 0; s->cluster_id != 0 && i < s->declaration.n_members; i++) {
        const char *address = s->declaration.members[i].address;
        const struct picture_member *m = picture_member_at(p, address);

        if (m == NULL && admission_wants(s, address)) {
            add(&c,
                address,
                "Start its agent, and read that log.",
                "it is declared, and has not joined");
        } else if (m != NULL && m->kind == MEMBER_READER && admission_wants_voter(s, address)) {
            add_learner(&c, m);
        }
    }
    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        if (member_is_current(m) && succession_is_outgoing(s, m) &&
            !admission_is_expelled(s, m->address)) {
            add_outgoing(&c, m);
        }
    }
    add_last_steps(&c);
}
