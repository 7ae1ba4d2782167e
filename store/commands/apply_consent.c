#include "store/commands/apply_consent.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "store/state/position.h"

/* Field by field, because equal states must be equal in their padding too. */
static void
set_limits(struct loss_limits *to, struct loss_limits from)
{
    to->max_lag = from.max_lag;
    to->needs_person = from.needs_person;
    to->needs_force = from.needs_force;
}

void
consent_give(struct state *s, uint8_t source, const char *who, const char *address)
{
    struct consent *given = &s->consent.given;

    if (s->level < LEVEL_CONSENT) {
        return;
    }
    memset(given, 0, sizeof *given);
    given->source = source;
    (void)snprintf(given->who, sizeof given->who, "%s", who);
    (void)snprintf(given->member, sizeof given->member, "%s", address);
    memcpy(&given->up_to, &s->consent.shown, sizeof given->up_to);
    s->consent.changes++;
}

void
consent_end(struct state *s)
{
    if (s->level >= LEVEL_CONSENT) {
        memset(&s->consent.given, 0, sizeof s->consent.given);
        memset(&s->consent.shown, 0, sizeof s->consent.shown);
        s->consent.changes++;
    }
}

/* A deployment for a new setting or image repeats the primary of its file. That may move the
 * declared primary back after a switchover, but nobody has chosen anything by it. The declaration
 * of a member gets here only at level 7. */
void
consent_on_declaration(struct state *s, const struct command *c, bool is_first_job)
{
    const char *primary = c->declare.declaration.primary;
    const bool is_job = c->declare.declarer[0] == 0;
    const bool is_typed = is_job && c->declare.is_anew;
    const struct consent *given = &s->consent.given;

    if (s->level < LEVEL_CONSENT || (!is_job && s->is_listed)) {
        return;
    }
    const bool is_repeated = strcmp(primary, s->consent.deployed_primary) == 0 ||
                             (!is_job && strcmp(primary, s->consent.restarted_primary) == 0);
    const bool is_choice =
        is_typed || !is_repeated || (is_first_job && strcmp(primary, s->declaration.primary) != 0);
    const bool is_forced = given->source == CONSENT_FORCE && strcmp(given->member, primary) == 0;

    if (!is_typed) {
        s->consent.is_pending |= is_choice && s->level >= LEVEL_PENDING;
        memcpy(s->consent.deployed_primary, primary, sizeof s->consent.deployed_primary);
    }
    if (!is_job) {
        memcpy(s->consent.restarted_primary, primary, sizeof s->consent.restarted_primary);
    }
    if (is_choice && !is_forced && !c->declare.is_planned) {
        consent_give(s,
                     is_typed ? CONSENT_COMMAND : CONSENT_DEPLOYMENT,
                     is_job ? c->declare.who : c->declare.declarer,
                     primary);
    }
}

bool
consent_covers(const struct state *s, const struct command *appointment)
{
    const uint8_t source = appointment->appoint.consent;

    return s->level < LEVEL_CONSENT || source == CONSENT_NONE || source == CONSENT_POLICY ||
           source == s->consent.given.source;
}

/* An accept has reset the position, so only its consent still has the figure. */
void
consent_on_appointment(struct state *s, const struct command *c)
{
    struct reign_row *row = &s->history[s->n_history - 1];
    const struct consent *given = &s->consent.given;

    if (s->level < LEVEL_CONSENT) {
        return;
    }
    row->consent = c->appoint.consent;
    row->lost_bytes = c->appoint.lost_bytes;
    memset(s->consent.used_by, 0, sizeof s->consent.used_by);
    if (row->consent == given->source) {
        const bool follows_accept = s->n_history > 1 && row[-1].holder == 0;

        memcpy(s->consent.used_by, given->who, sizeof given->who);
        row->lost_bytes = follows_accept ? given->up_to.bytes : row->lost_bytes;
    }
    consent_end(s);
}

/* The governor goes back a timeline only through the gate, and the appointment that follows rests
 * on the same consent. With synchronous commits it has given up nothing. */
void
consent_on_accept(struct state *s, const struct command *c)
{
    const char *address = state_member(s, c->accept.member)->address;
    struct consent *given = &s->consent.given;

    if (s->level < LEVEL_CONSENT) {
        return;
    }
    if (c->accept.is_forced) {
        consent_give(s, CONSENT_FORCE, c->accept.who, address);
    } else if (given->source == CONSENT_NONE && s->sync_count == 0) {
        consent_give(s, CONSENT_POLICY, "", address);
    }
    if (given->source != CONSENT_NONE) {
        given->up_to.bytes = c->accept.lost_bytes;
        given->up_to.is_set = true;
    }
}

void
consent_on_opened(struct state *s)
{
    consent_end(s);
    if (s->consent.since_lsn > s->fork_lsn) {
        s->consent.since_lsn = s->fork_lsn;
    }
}

void
consent_note_settings(struct state *s)
{
    if (s->level < LEVEL_CONSENT) {
        return;
    }
    set_limits(&s->consent.limits, consent_limits_behind(s, UINT64_MAX));
    if (s->consent.deployed_primary[0] == 0) {
        memcpy(s->consent.deployed_primary, s->declaration.primary, HA_ADDRESS_MAX);
        memcpy(s->consent.restarted_primary, s->declaration.primary, HA_ADDRESS_MAX);
    }
    const struct member *deployed = state_member_at(s, s->consent.deployed_primary);

    if (deployed != NULL && deployed->id == s->holder && s->is_opened) {
        s->consent.is_pending = false;
    }
}

/* A consent from the first moments of an outage gets the first figure as its limit. */
static void
show_loss(struct state *s, const struct command *c)
{
    struct consent_record *r = &s->consent;

    position_raise(s, c->consent.lsn, false);
    r->shown.bytes = c->consent.bytes;
    r->shown.is_set = true;
    r->changes++;
    if (r->given.source != CONSENT_NONE && !r->given.up_to.is_set) {
        memcpy(&r->given.up_to, &r->shown, sizeof r->shown);
    }
}

/* The primary was not lost when the consent was given. Its next commits have today's settings. */
static void
note_serving(struct state *s, const struct command *c)
{
    consent_end(s);
    if (consent_limits_are_outdated(s)) {
        set_limits(&s->consent.earlier, consent_limits_behind(s, 0));
        set_limits(&s->consent.limits, consent_limits_declared(s));
        s->consent.since_lsn = c->consent.lsn;
    }
}

int
apply_consent(struct state *s, const struct command *c)
{
    if (s->level < LEVEL_CONSENT || c->consent.reign != s->reign ||
        c->consent.changes != s->consent.changes || c->consent.generation != s->generation) {
        return HA_EREFUSED;
    }
    if (c->type == COMMAND_LOSS) {
        show_loss(s, c);
    } else {
        note_serving(s, c);
    }
    return HA_OK;
}
