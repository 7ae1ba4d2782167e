#include "agent/core/view/peer_view.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/view/view.h"
#include "base/require.h"
#include "base/text.h"

#define FORGET_MS 60000

static bool
is_long_ago(const struct core *core, struct mono at)
{
    return at.ms == 0 || mono_sub(core->now, at) > FORGET_MS;
}

/* An agent may outlive many machines that were replaced around it. */
static bool
is_spare(const struct core *core, const struct peer_view *p)
{
    return state_member_at(&core->state, p->address) == NULL && is_long_ago(core, p->heard_at) &&
           is_long_ago(core, p->probed_at) && is_long_ago(core, p->answered_at) &&
           is_long_ago(core, p->spoke_at);
}

struct peer_view *
core_peer_at(struct core *core, const char *address)
{
    struct peer_view *spare = NULL;

    for (size_t i = 0; i < core->n_peers; i++) {
        if (strcmp(core->peers[i].address, address) == 0) {
            return &core->peers[i];
        }
    }
    if (core->n_peers < CORE_PEERS_MAX) {
        spare = &core->peers[core->n_peers++];
    }
    for (size_t i = 0; spare == NULL && i < CORE_PEERS_MAX; i++) {
        spare = is_spare(core, &core->peers[i]) ? &core->peers[i] : NULL;
    }
    if (spare != NULL) {
        ENSURE(!peer_is_fresh(core, spare), "the entry of an active member is not given away");
        memset(spare, 0, sizeof *spare);
        (void)snprintf(spare->address, sizeof spare->address, "%s", address);
    }
    return spare;
}

void
peer_note_status(struct core *core, const char *address, const struct status *status)
{
    struct peer_view *p = core_peer_at(core, address);

    if (p != NULL) {
        REQUIRE(status->cluster_id == 0 || core->durable.cluster_id == 0 ||
                    (status->cluster_id == core->durable.cluster_id &&
                     status->era == core->durable.era),
                "a status of another cluster or era is never used");
        p->is_heard = true;
        p->is_dead = false;
        p->heard_at = core->now;
        p->status = *status;
    }
}

void
peer_note_probe(struct core *core, const char *address, const struct probe *probe)
{
    struct peer_view *p = core_peer_at(core, address);

    if (p != NULL) {
        p->has_probed = true;
        p->probed_at = core->now;
        p->probe = *probe;
    }
}

void
peer_note_answer(struct core *core, const char *address, const struct probe_answer *answer)
{
    struct peer_view *p = core_peer_at(core, address);

    if (p != NULL) {
        REQUIRE(answer->asked == core->durable.nonce,
                "only an answer to this agent's own probe is used");
        p->has_answered = true;
        p->answered_at = core->now;
        p->answer = *answer;
    }
}

void
peer_note_unknown(struct core *core, const char *address)
{
    struct peer_view *p = core_peer_at(core, address);

    if (p != NULL) {
        p->n_unknown++;
    }
}

void
peer_note_other_cluster(struct core *core, const char *address, uint64_t cluster_id)
{
    struct peer_view *p = core_peer_at(core, address);

    if (p != NULL) {
        p->other_cluster = cluster_id;
        p->other_cluster_at = core->now;
    }
}

void
peer_note_death(struct core *core, const char *address)
{
    struct peer_view *p = core_peer_at(core, address);

    if (p != NULL) {
        p->is_dead = true;
    }
}

void
peer_note_asked(struct core *core, const char *address)
{
    struct peer_view *p = core_peer_at(core, address);

    if (p != NULL) {
        p->asked_at = core->now;
    }
}

void
peer_note_member(struct core *core, const char *address, uint64_t nonce, const char *source)
{
    struct peer_view *p = core_peer_at(core, address);

    REQUIRE(nonce != 0, "a member is recognized by its state directory");
    p->nonce = nonce;
    p->spoke_at = core->now;
    (void)text_copy(p->source, sizeof p->source, source);
}

void
peer_note_other(struct core *core, const char *address, uint64_t nonce, const char *source)
{
    struct peer_view *p = core_peer_at(core, address);

    REQUIRE(p->spoke_at.ms != 0, "a second agent is noted only where the member has spoken");
    if (p->other.nonce == 0) {
        p->other.nonce = nonce;
    }
    if ((nonce != 0 && p->other.nonce != nonce) || is_long_ago(core, p->other.heard_at)) {
        p->other.is_sure = false;
        p->other.nonce = nonce;
    }
    p->other.heard_at = core->now;
    (void)snprintf(p->other.source, sizeof p->other.source, "%s", source);
}

void
peer_note_double(struct core *core, const char *address)
{
    struct peer_view *p = core_peer_at(core, address);

    REQUIRE(!mono_before(p->spoke_at, p->other.heard_at),
            "a restart is not taken for a second agent: the member spoke after it");
    p->other.is_sure = true;
}
