#include "store/commands/apply_declare.h"

#include <string.h>

#include "base/err.h"
#include "base/level.h"
#include "store/state/pins.h"
#include "store/state/voters.h"

/* The bytes behind the text are zeroed too: equal states are equal byte by byte. */
static void
note_declarer(struct state *s, const char *who)
{
    const size_t len = strnlen(who, sizeof s->declared_by - 1);

    memset(s->declared_by, 0, sizeof s->declared_by);
    memcpy(s->declared_by, who, len);
}

/* The digest of what that member declared last, or NULL. */
static uint64_t *
said_by(struct state *s, const char *address)
{
    const struct member *m = state_member_at(s, address);

    return m == NULL ? NULL : &s->members[m - s->members].declared;
}

/* True when the words are old whoever speaks them: an older number than the one on record, or the
 * first words of a member that joined later. Such a member came because others had declared it;
 * what its environment says beside that may be of last week. A higher number says it is not. */
static bool
is_old_news(const struct state *s, const struct declaration *d, bool is_first)
{
    const bool is_lower = d->number != 0 && d->number < s->declaration.number;

    return is_lower || (is_first && d->number <= s->declaration.number);
}

/*
 * The one rule of declarations: only what differs from what the same declarer said last is
 * news. Old news is noted as said, but does not win. A person at the keyboard may say it anew, and
 * that is no word of the job: its task on a node that was off repeats what it said before, and
 * moves nobody. What a person says anew is never old: the way back from a number that leapt.
 */
int
apply_declare(struct state *s, const struct command *c)
{
    const bool is_job = c->declare.declarer[0] == 0;
    const bool is_anew = is_job && c->declare.is_anew;
    struct declaration d = c->declare.declaration;
    uint64_t *said = is_job ? &s->job_declared : said_by(s, c->declare.declarer);
    uint64_t digest;
    bool is_first;

    if (said == NULL || s->cluster_id == 0) {
        return HA_EREFUSED;
    }
    is_first = !is_job && *said == 0;
    if (is_job) {
        struct declaration whole = pins_deployed(s);

        memcpy(whole.primary, d.primary, sizeof whole.primary);
        whole.number = d.number;
        memset(&d, 0, sizeof d);
        memcpy(d.primary, whole.primary, sizeof d.primary);
        d.number = whole.number;
        digest = declaration_digest(&d);
        d = whole;
    } else {
        digest = declaration_digest(&d);
    }
    if (declaration_fault(&d) != NULL || !declaration_fits_level(&d, s->level)) {
        return HA_EREFUSED;
    }
    if (*said == digest && !is_anew) {
        return HA_OK;
    }
    if (!is_anew) {
        *said = digest;
    }
    if (is_old_news(s, &d, is_first) && !(is_anew && s->level >= LEVEL_DOCUMENT)) {
        return HA_OK;
    }
    if (d.number == 0) {
        d.number = s->declaration.number;
    }
    pins_hold(s, &d);
    /* Declared again by a person it counts as new: a failover may have moved the primary away. */
    if (!declaration_equals(&d, &s->declaration) || is_anew) {
        s->generation++;
        note_declarer(s, is_job ? "hactl declare" : c->declare.declarer);
    }
    s->declaration = d;
    return HA_OK;
}

static void
take_settings(struct state *s, const struct declaration *d)
{
    if (!declaration_equals(d, &s->declaration)) {
        /* A setting is no word about the primary: what was acted upon stays acted upon. */
        s->acted_generation += s->acted_generation == s->generation;
        s->generation++;
        note_declarer(s, "hactl settings");
    }
    s->declaration = *d;
}

int
apply_settings(struct state *s, const struct command *c)
{
    struct declaration d = s->declaration;

    if (c->settings.lease_ms != 0) {
        d.lease_ms = c->settings.lease_ms;
    }
    if (c->settings.max_lag != 0) {
        d.max_lag = c->settings.max_lag;
    }
    if (c->settings.failover != FAILOVER_POLICY_COUNT) {
        d.failover = c->settings.failover;
    }
    if (s->cluster_id == 0 || declaration_fault(&d) != NULL) {
        return HA_EREFUSED;
    }
    take_settings(s, &d);
    return HA_OK;
}

int
apply_pins(struct state *s, const struct command *c)
{
    struct declaration d = pins_deployed(s);

    if (s->cluster_id == 0 || declaration_fault(&d) != NULL) {
        return HA_EREFUSED;
    }
    s->pins = c->pins;
    pins_hold(s, &d);
    take_settings(s, &d);
    return HA_OK;
}
