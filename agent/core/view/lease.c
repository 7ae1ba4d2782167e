#include "agent/core/view/lease.h"

#include "agent/core/view/promise.h"
#include "base/require.h"
#include "store/state/voters.h"

/* A + R > N: whoever opens a reign meets a member that renewed the one before, and that member's
 * promise must have run out. */
unsigned
lease_open_quorum(unsigned n)
{
    return n / 2 + 1;
}

/* Of two members one is enough to renew: losing the standby does not stop the primary. */
unsigned
lease_renew_quorum(unsigned n)
{
    return n <= 2 ? 1 : n / 2 + 1;
}

void
lease_reset(struct lease *lease, uint64_t reign)
{
    *lease = (struct lease){.reign = reign};
}

void
lease_ask(struct lease *lease, const struct lease_request *request, struct mono now)
{
    struct lease_question *q = &lease->questions[lease->next];

    const unsigned before = (lease->next + LEASE_QUESTIONS_MAX - 1) % LEASE_QUESTIONS_MAX;

    REQUIRE(request->reign == lease->reign, "a question is about the lease's reign");
    REQUIRE(request->seq > lease->questions[before].seq,
            "S1: no question has the number of another");
    REQUIRE(!mono_before(now, lease->asked_at), "S1: a lease runs from when it was asked for");
    *q = (struct lease_question){.seq = request->seq,
                                 .members_generation = request->members_generation,
                                 .lease_ms = request->lease_ms,
                                 .level = request->level,
                                 .sent_at = now};
    lease->next = (lease->next + 1) % LEASE_QUESTIONS_MAX;
    lease->asked_at = now;
    lease->asked_ms = request->lease_ms;
}

bool
lease_note_grant(struct lease *lease, const struct lease_grant *grant)
{
    if (grant->reign != lease->reign || grant->seq == 0) {
        return false;
    }
    for (unsigned i = 0; i < LEASE_QUESTIONS_MAX; i++) {
        struct lease_question *q = &lease->questions[i];

        if (q->seq != grant->seq) {
            continue;
        }
        if (q->level != grant->level) {
            return false;
        }
        for (uint32_t k = 0; k < q->n_granted; k++) {
            if (q->granted[k] == grant->grantor) {
                return true;
            }
        }
        if (q->n_granted < HA_MEMBER_SLOTS) {
            q->granted[q->n_granted++] = grant->grantor;
        }
        return true;
    }
    return false;
}

bool
lease_has_granted(const struct lease_question *q, uint64_t id)
{
    for (uint32_t k = 0; k < q->n_granted; k++) {
        if (q->granted[k] == id) {
            return true;
        }
    }
    return false;
}

/* Counts one set of voters: that in force, or the one before a change under way. */
static void
count_set(const struct lease_question *q,
          const struct state *state,
          bool is_old,
          unsigned *n,
          unsigned *n_granted)
{
    *n = 0;
    *n_granted = 0;
    for (unsigned i = 0; i < state_slots(state); i++) {
        const struct member *m = &state->members[i];

        if (is_old ? member_voted(state, m) : member_votes(m)) {
            (*n)++;
            *n_granted += lease_has_granted(q, m->id);
        }
    }
}

/* While members change a reign is opened only with a majority of the old set and of the new one: a
 * holder that knows only the old set would otherwise be overlooked. */
static bool
is_enough(const struct lease_question *q, const struct state *state, bool is_opening)
{
    unsigned n;
    unsigned n_granted;

    if (q->members_generation != state->members_generation) {
        return false;
    }
    count_set(q, state, false, &n, &n_granted);
    if (n == 0 || n_granted < (is_opening ? lease_open_quorum(n) : lease_renew_quorum(n))) {
        return false;
    }
    if (is_opening && state->settled_generation != state->members_generation) {
        count_set(q, state, true, &n, &n_granted);
        return n_granted >= lease_open_quorum(n);
    }
    return true;
}

const struct lease_question *
lease_answered(const struct lease *lease, const struct state *state, bool is_opening)
{
    const struct lease_question *best = NULL;

    for (unsigned age = 1; best == NULL && age <= LEASE_QUESTIONS_MAX; age++) {
        const struct lease_question *q =
            &lease->questions[(lease->next + LEASE_QUESTIONS_MAX - age) % LEASE_QUESTIONS_MAX];

        if (q->seq != 0 && is_enough(q, state, is_opening)) {
            best = q;
        }
    }
    ENSURE(best == NULL || best->n_granted != 0, "S1: a lease rests on a grant");
    return best;
}

/* Counted from the moment the question was sent: an answer that lay in a buffer buys no time. */
struct mono
lease_deadline(const struct lease_question *question)
{
    return mono_add(question->sent_at, (int64_t)question->lease_ms - LEASE_MARGIN_MS);
}
