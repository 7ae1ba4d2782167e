#include "store/commands/apply_recover.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "store/commands/apply_consent.h"
#include "store/commands/apply_history.h"
#include "store/state/admission.h"
#include "store/state/pins.h"
#include "store/state/position.h"
#include "store/state/reign_cause.h"
#include "store/state/site.h"
#include "store/state/voters.h"

#define TIMELINE_MAX (UINT32_MAX / 2) /* later numbers must not wrap around */

/* The operator's words, for people: as many names as fit. */
static void
history_note(struct state *s, const struct command *c, const struct member *survivor)
{
    struct reign_row *row = history_append(s, s->reign);
    size_t len;

    row->holder = s->holder;
    row->wall_ms = c->recover.wall_ms;
    memcpy(row->holder_address, survivor->address, sizeof row->holder_address);
    (void)snprintf(row->why, sizeof row->why, REIGN_STORED_FORCED);
    for (uint32_t i = 0; i < c->recover.n_dead; i++) {
        len = strlen(row->why);
        if (len + 1 + strlen(c->recover.dead[i]) < sizeof row->why) {
            (void)snprintf(row->why + len, sizeof row->why - len, " %s", c->recover.dead[i]);
        }
    }
}

/* The operator says that its holder is dead: nobody holds a lease. What else was appointed there
 * is not known here. */
static void
end_reign(struct state *s)
{
    s->reign += RECOVER_REIGN_GAP;
    s->holder = 0;
    s->is_vacant = true;
    s->is_opened = s->opened_reign != 0;
    s->final_lsn = 0;
    s->handover = 0;
    position_begin(s, 0);
}

static void
declare_survivor(struct state *s, const struct member *survivor, const char *by)
{
    memcpy(s->declaration.primary, survivor->address, sizeof s->declaration.primary);
    s->generation++;
    s->is_paused = false;
    memset(s->declared_by, 0, sizeof s->declared_by);
    (void)snprintf(s->declared_by, sizeof s->declared_by, "%s", by);
}

/* The operator says that the survivor has all writes that are left. */
static void
forget_sync(struct state *s)
{
    s->sync_set = 0;
    s->sync_count = 0;
    s->sync_lost = 0;
}

/* It is listed with a database. If it is listed as a reader, declare_voter() changes that. */
static bool
may_lead(const struct state *s, const struct member *survivor)
{
    return kind_has_database(survivor->kind) &&
           declaration_lists_database(&s->declaration, survivor->address);
}

/* Where the voters are as many as can be, the declared primary makes room. */
static void
declare_voter(struct declaration *d, const char *address)
{
    const bool is_full =
        declaration_lists_reader(d, address) && declaration_count_voters(d) == HA_VOTERS_MAX;

    for (struct member_spec *m = d->members; m < d->members + d->n_members; m++) {
        if (strcmp(m->address, address) == 0) {
            m->kind = MEMBER_DATABASE;
        } else if (is_full && strcmp(m->address, d->primary) == 0) {
            m->kind = MEMBER_READER;
        }
    }
}

int
apply_recover(struct state *s, const struct command *c)
{
    const struct member *survivor = state_member(s, c->recover.survivor);
    const bool is_failover = c->recover.is_failover;

    if (s->cluster_id == 0 || c->recover.era <= s->era || survivor == NULL ||
        c->recover.n_dead > HA_VOTERS_MAX || (is_failover && !may_lead(s, survivor))) {
        return HA_EREFUSED;
    }
    admission_readmit(s, survivor->address); /* nobody is left who could */
    s->era = c->recover.era;
    s->members_generation++;
    s->settled_generation = s->members_generation;
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        if (&s->members[i] != survivor) {
            memset(&s->members[i], 0, sizeof s->members[i]);
        } else {
            s->members[i].left = 0;
            s->members[i].is_turning = false;
            s->members[i].kind =
                kind_has_database(survivor->kind) ? MEMBER_DATABASE : MEMBER_WITNESS;
        }
    }
    if (s->reign != 0 && s->holder != survivor->id) {
        end_reign(s);
    } else {
        s->handover = 0;
    }
    forget_sync(s);
    s->is_sync_suspended = s->level >= LEVEL_SUSPENSION;
    s->sync_epoch++;
    if (is_failover) {
        declare_voter(&s->declaration, survivor->address);
        declare_survivor(s, survivor, "hactl failover");
    }
    consent_give(
        s, CONSENT_FORCE, is_failover ? "hactl failover" : "hactl recover", survivor->address);
    history_note(s, c, survivor);
    return HA_OK;
}

/* A cluster that follows another site records no standbys, nor does an asynchronous one. There a
 * vote shows that a member has caught up. */
static bool
has_standby(const struct state *s)
{
    const bool has_no_record = state_is_following(s) || s->declaration.sync == SYNC_OFF;
    unsigned n_databases = 0;

    for (const struct member *m = s->members; m < s->members + state_slots(s); m++) {
        n_databases += member_is_current(m) && m->kind == MEMBER_DATABASE;
    }
    return has_no_record ? n_databases > 1 : s->sync_count != 0;
}

void
recover_end_suspension(struct state *s)
{
    if (!s->is_sync_suspended) {
        return;
    }
    /* A pin may hide the deployment's mode, which must fit the list of members too. */
    const struct declaration deployed = pins_deployed(s);

    s->is_sync_suspended = !has_standby(s) || declaration_fault(&s->declaration) != NULL ||
                           declaration_fault(&deployed) != NULL;
}

/* ---- accept ---- */

/* The row of the accepted timeline, else that of its parent; NULL if neither is recorded. */
static const struct reign_row *
last_shared(const struct state *s, const struct command *c)
{
    for (uint32_t i = s->n_history; i > 0; i--) {
        const struct reign_row *row = &s->history[i - 1];
        const uint64_t lineage =
            row->timeline == c->accept.timeline
                ? row->lineage
                : lineage_extend(row->lineage, row->timeline, c->accept.fork_lsn);

        if (row->timeline != 0 && row->timeline <= c->accept.timeline &&
            lineage == c->accept.lineage) {
            return row;
        }
    }
    return NULL;
}

/* Their reigns stay in the history, like those that were never opened. */
static void
give_up_after(struct state *s, uint32_t timeline)
{
    for (uint32_t i = 0; i < s->n_history; i++) {
        struct reign_row *row = &s->history[i];

        if (row->timeline > timeline) {
            row->timeline = 0;
            row->fork_lsn = 0;
            row->lineage = 0;
        }
    }
}

/* A reign without a holder, for which nobody is granted a lease. */
static struct reign_row *
add_reign(struct state *s, const struct command *c, const char *what)
{
    struct reign_row *row = history_append(s, ++s->reign);

    row->wall_ms = c->accept.wall_ms;
    memcpy(row->holder_address,
           state_member(s, c->accept.member)->address,
           sizeof row->holder_address);
    (void)snprintf(row->why, sizeof row->why, "%s timeline %u", what, c->accept.timeline);
    return row;
}

static void
make_newest(struct state *s, const struct command *c, const struct reign_row *row)
{
    give_up_after(s, row == NULL ? 0 : row->timeline);
    if (row == NULL || row->timeline != c->accept.timeline) {
        struct reign_row *added = add_reign(s, c, "its data are on the unrecorded");

        REQUIRE(c->accept.is_forced,
                "INV-10: only an operator records a timeline that no reign opened");
        added->timeline = c->accept.timeline;
        added->fork_lsn = c->accept.fork_lsn;
        added->lineage = c->accept.lineage;
        row = added;
    }
    s->opened_reign = row->reign;
    s->timeline = row->timeline;
    s->fork_lsn = row->fork_lsn;
    s->lineage = row->lineage;
}

static bool
may_accept(const struct state *s, const struct command *c, const struct reign_row *row)
{
    const struct member *m = state_member(s, c->accept.member);

    if (s->opened_reign == 0 || c->accept.reign != s->reign || c->accept.epoch != s->sync_epoch ||
        s->is_paused || m == NULL || !member_is_current(m) || m->kind != MEMBER_DATABASE ||
        c->accept.timeline == 0 || c->accept.timeline > TIMELINE_MAX || c->accept.lineage == 0 ||
        s->reign > TIMELINE_MAX / 2 || state_next_timeline(s) > TIMELINE_MAX) {
        return false;
    }
    return c->accept.is_forced || (row != NULL && row->timeline == c->accept.timeline);
}

int
apply_accept(struct state *s, const struct command *c)
{
    const struct member *m = state_member(s, c->accept.member);
    const struct reign_row *row = last_shared(s, c);
    const uint32_t used = state_next_timeline(s);
    const uint64_t fork_lsn = s->fork_lsn;

    if (!may_accept(s, c, row)) {
        return HA_EREFUSED;
    }
    make_newest(s, c, row);
    /* Timelines are numbered by reigns, and no number may be used again
     * (decision 10). */
    if (state_next_timeline(s) < used) {
        s->reign += used - state_next_timeline(s);
    }
    (void)add_reign(s, c, c->accept.is_forced ? "an operator accepted" : "going back to");
    s->holder = 0;
    s->is_vacant = true;
    s->is_opened = false; /* the last holder may still have a lease: see apply_settle() */
    s->final_lsn = 0;
    s->handover = 0;
    s->sync_epoch++;
    position_begin(s, 0);
    if (s->is_never_alone && !c->accept.is_forced) {
        s->position.appointed_lsn = fork_lsn; /* INV-9: commits may lie anywhere before it */
    }
    consent_on_accept(s, c);
    if (c->accept.is_forced) {
        forget_sync(s);
    }
    if (c->accept.is_forced && declaration_may_lead(&s->declaration, m->address)) {
        declare_survivor(s, m, "hactl accept");
    }
    return HA_OK;
}
