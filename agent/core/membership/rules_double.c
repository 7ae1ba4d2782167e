/*
 * Two agents that call themselves by one address, as when a machine was made from a copied
 * environment: the member keeps its place, and the other one is not heard.
 *
 * The link only knows that both have the cluster's secret. What tells them apart is the nonce of
 * their state directories: the cluster has the member's on record; before there is a cluster, it is
 * the one that answers at the address, for a question to it reaches only who lives there. Of two
 * with the same directory (a copied machine) the member is the one that comes from its own address.
 *
 * Who is heard after the member fell silent may be the member's next life with an empty disk:
 * governor_members.c lets it in when it answers at the address.
 */
#include "agent/core/membership/rules_double.h"

#include <string.h>

#include "agent/core/bootstrap/rules_found.h"
#include "agent/core/view/effects.h"

#define HERE_MS 1000 /* a member says something at least every 300 ms */

/* 0 = any. */
static uint64_t
nonce_at(const struct core *core, const struct peer_view *p)
{
    const struct member *m = state_member_at(&core->state, p->address);

    if (m != NULL && m->nonce != 0) {
        return m->nonce;
    }
    return found_has_answered(core, p) ? p->answer.nonce : 0;
}

static uint64_t
nonce_of(const struct message *m)
{
    return m->type == MESSAGE_STATUS  ? m->status.nonce
           : m->type == MESSAGE_PROBE ? m->probe.nonce
                                      : 0;
}

static bool
is_recent(const struct core *core, struct mono at, int64_t ms)
{
    return at.ms != 0 && mono_sub(core->now, at) <= ms;
}

/* The member that belongs there speaks, too. */
static bool
is_here(const struct core *core, const struct peer_view *p)
{
    const uint64_t known = nonce_at(core, p);

    return is_recent(core, p->spoke_at, HERE_MS) && (known == 0 || p->nonce == known);
}

static bool
is_other(const struct core *core, const struct peer_view *p, uint64_t nonce, const char *source)
{
    const uint64_t known = nonce_at(core, p);
    const bool is_from_elsewhere = source[0] != 0 && strcmp(source, p->source) != 0;

    if (is_from_elsewhere && strcmp(p->source, p->address) == 0) {
        return true;
    }
    if (nonce == 0) { /* it does not say: what is known of the place that it comes from decides */
        return is_from_elsewhere && is_recent(core, p->other.heard_at, HERE_MS) &&
               strcmp(source, p->other.source) == 0;
    }
    return known != 0 && nonce != known;
}

static void
report_double(struct core *core, struct effect_list *fx, const struct peer_view *p)
{
    if (p->other.is_sure || !is_recent(core, p->other.heard_at, HERE_MS)) {
        return;
    }
    peer_note_double(core, p->address);
    effect_log_rule(fx,
                    "double",
                    RULE_ADDRESS_USED_TWICE,
                    p->address,
                    p->source[0] != 0 ? p->source : "?",
                    p->other.source[0] != 0 ? p->other.source : "?");
}

bool
core_hears(const struct core *core, const char *from, const char *source)
{
    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];

        if (strcmp(p->address, from) == 0) {
            return !is_here(core, p) || strcmp(p->source, from) != 0 || strcmp(source, from) == 0;
        }
    }
    return true;
}

/* An operator's force gave the member another life, or somebody says so from elsewhere. */
static bool
is_of_newer_era(const struct core *core, const struct message *m, const struct event *event)
{
    return m->type == MESSAGE_STATUS && m->status.era > core->durable.era &&
           (event->message.source == NULL ||
            core_hears(core, event->message.from, event->message.source));
}

bool
double_speaks(struct core *core, struct effect_list *fx, const struct event *event)
{
    const struct message *m = event->message.message;
    const uint64_t nonce = nonce_of(m);
    const char *source = event->message.source != NULL ? event->message.source : "";
    const struct peer_view *p = core_peer_at(core, event->message.from);

    if (p == NULL || is_of_newer_era(core, m, event)) {
        return false; /* rules_era.c */
    }
    if (is_here(core, p) && is_other(core, p, nonce, source)) {
        peer_note_other(core, p->address, nonce, source);
        return true;
    }
    if (nonce != 0 && (nonce_at(core, p) == 0 || nonce == nonce_at(core, p))) {
        peer_note_member(core, p->address, nonce, source);
        report_double(core, fx, p);
    }
    return false;
}

bool
peer_has_double(const struct core *core, const struct peer_view *peer)
{
    return peer != NULL && peer->other.is_sure &&
           is_recent(core, peer->other.heard_at, 5 * HERE_MS);
}
