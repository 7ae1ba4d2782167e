#include "agent/core/view/promise.h"

#include <string.h>

#include "base/level.h"
#include "base/require.h"

/* W >= (1 + rho) * ((L - m) / (1 - rho) + x), rounded up: L * (1 + 2 rho) + x and one percent of x
 * are more than that for every L. */
int64_t
promise_length_ms(uint32_t lease_ms)
{
    const int64_t lease = lease_ms;
    return lease + (lease * 2 * LEASE_RHO_PERCENT + 99) / 100 + LEASE_KILL_MS +
           (LEASE_KILL_MS * LEASE_RHO_PERCENT + 99) / 100;
}

/* After a restart the promises of before are forgotten. Nothing new is promised until the longest
 * of them has run out. */
void
promise_init(struct promise *p, const struct durable *durable, struct mono now)
{
    *p = (struct promise){0};
    p->quiet_until = mono_add(now, durable->promised_ms);
}

static bool
has_seal(const struct promise *p, const struct death_seal *seal)
{
    return memcmp(&p->seal, seal, sizeof *seal) == 0;
}

/* Only the newest reign that is known here, and only for its holder: each member promises one reign
 * to one holder, even if two logs were to disagree about it. */
static const char *
reign_refusal(const struct state *state,
              const struct durable *durable,
              const struct lease_request *rq)
{
    if (rq->reign == 0 || rq->reign < state->reign || rq->reign < durable->promised_reign) {
        return "a newer reign is known";
    }
    if (rq->reign == state->reign && (rq->holder != state->holder || state->is_vacant)) {
        return "the reign is vacant or another's";
    }
    if (rq->reign == durable->promised_reign && rq->holder != durable->promised_holder) {
        return "the reign was promised to another member";
    }
    if (rq->reign > state->reign && rq->reign != durable->promised_reign) {
        return "the reign is not known here";
    }
    return NULL;
}

const char *
promise_refusal(const struct promise *p,
                const struct state *state,
                const struct durable *durable,
                const struct lease_request *rq,
                struct mono now)
{
    const char *why = reign_refusal(state, durable, rq);
    const bool is_highest =
        rq->reign == durable->promised_reign && rq->holder == durable->promised_holder;

    if (why != NULL) {
        return why;
    }
    if (!level_is_spoken(rq->level)) {
        return "it asks by the rules of a level that this version does not speak";
    }
    if (rq->lease_ms < HA_LEASE_MS_MIN || rq->lease_ms > HA_LEASE_MS_MAX) {
        return "the lease is out of bounds";
    }
    if (p->is_dead && has_seal(p, &rq->seal)) {
        return "the agent that asked has died since";
    }
    if (rq->members_generation != state->members_generation) {
        return "the member list is another one here";
    }
    if (!is_highest && !mono_reached(now, p->quiet_until)) {
        return "started a moment ago: no new promise yet";
    }
    if (p->reign != 0 && !(p->reign == rq->reign && p->holder == rq->holder) &&
        !mono_reached(now, p->until)) {
        return "promised to another";
    }
    return NULL;
}

/* The disk names the reign before the first grant of it leaves; renewals touch no disk. */
bool
promise_is_recorded(const struct durable *saved, const struct lease_request *rq)
{
    return saved->promised_reign == rq->reign && saved->promised_holder == rq->holder &&
           saved->promised_ms >= promise_length_ms(rq->lease_ms);
}

void
promise_record(struct durable *durable, const struct lease_request *rq)
{
    const int64_t length = promise_length_ms(rq->lease_ms);

    REQUIRE(rq->reign >= durable->promised_reign, "INV-3: promised reigns only grow");
    REQUIRE(rq->reign > durable->promised_reign || rq->holder == durable->promised_holder,
            "INV-2: a reign has one holder");
    REQUIRE(rq->reign != 0 && rq->holder != 0, "a start refuses a record of half a promise");
    durable->promised_reign = rq->reign;
    durable->promised_holder = rq->holder;
    if (length > durable->promised_ms) {
        durable->promised_ms = (uint32_t)length;
    }
}

/* A lease that was long once must not keep this member quiet after each later start. While somebody
 * waits for the disk with a longer one, the record is for that one. */
void
promise_shorten(struct durable *durable,
                const struct promise *p,
                uint32_t lease_ms,
                struct mono now)
{
    const int64_t length = promise_length_ms(lease_ms);
    const struct mono end = mono_add(now, length);

    if (durable->promised_ms > length && !p->is_waiting && !mono_before(end, p->until) &&
        !mono_before(end, p->quiet_until)) {
        durable->promised_ms = (uint32_t)length;
    }
}

/* A promise is never shortened: a lease may rest on the longer one, also after HA_LEASE_MS was
 * lowered. */
void
promise_grant(struct promise *p, const struct lease_request *rq, struct mono now)
{
    const struct mono until = mono_add(now, promise_length_ms(rq->lease_ms));
    const struct mono before = p->until;

    REQUIRE(rq->reign >= p->reign, "INV-3: promised reigns only grow");
    if (p->reign != rq->reign || p->holder != rq->holder) {
        REQUIRE(p->reign == 0 || mono_reached(now, p->until), "INV-1: a promise is kept");
        p->until = until;
        p->seq = rq->seq;
    }
    if (!has_seal(p, &rq->seal)) {
        p->seal = rq->seal;
        p->others_until = before;
        p->is_dead = false;
    }
    p->reign = rq->reign;
    p->holder = rq->holder;
    p->released_at = (struct mono){0};
    if (rq->seq > p->seq) {
        p->seq = rq->seq;
    }
    if (mono_before(p->until, until)) {
        p->until = until;
    }
    ENSURE(!mono_before(p->until, before), "INV-1: no promise is shortened");
    ENSURE(mono_sub(p->until, now) > rq->lease_ms, "S1: a promise outlasts the lease it is for");
}

/* A release frees only what was promised up to its question: one that arrives late leaves a newer
 * promise alone. What one of an unknown level means is not known: the promise then lasts to its
 * end. */
void
promise_release(struct promise *p, const struct release *release, struct mono now)
{
    if (level_is_spoken(release->level) && p->reign == release->reign &&
        p->holder == release->holder && p->seq <= release->seq && mono_before(now, p->until)) {
        p->until = now;
        p->released_at = now;
    }
}

/* A late request of a dead run may have been granted after one of the next run, whose lease then
 * rests on this promise, too. */
bool
promise_take_death(struct promise *p, const struct death_seal *seal, struct mono now)
{
    const struct mono end = mono_before(now, p->others_until) ? p->others_until : now;

    if (p->is_dead || !has_seal(p, seal) || has_seal(p, &(struct death_seal){0})) {
        return false;
    }
    p->is_dead = true;
    if (mono_before(end, p->until)) {
        p->until = end;
    }
    return true;
}

/* Quiet after a restart, it may have forgotten a promise, and so cannot say that there is none. */
bool
promise_has_lapsed(const struct promise *p, uint64_t reign, uint64_t holder, struct mono now)
{
    if (!mono_reached(now, p->quiet_until)) {
        return false;
    }
    return !(p->reign == reign && p->holder == holder) || mono_reached(now, p->until);
}
