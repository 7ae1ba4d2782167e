#include "store/commands/apply_site.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "store/commands/apply_consent.h"
#include "store/commands/apply_history.h"
#include "store/commands/apply_recover.h"
#include "store/state/position.h"
#include "store/state/upgrade.h"

/* ---- the role ---- */

/* The reign of now keeps its role: its holder stops cleanly, and says where its WAL ends. */
static int
demote(struct state *s, const struct command *c)
{
    if (c->site.change == SITE_FOUND && (s->sysid != 0 || s->site.changes != 0)) {
        return HA_EREFUSED;
    }
    if (s->site.follows_from == 0) {
        s->site.follows_from = s->reign + 1;
        s->site.last_lsn = s->is_opened ? s->final_lsn : 0;
    }
    s->site.is_forced = s->site.is_forced || c->site.is_forced;
    return HA_OK;
}

/* The standby leader has the other site's last record. Its reign ends as after a clean stop there,
 * so the governor appoints a member that has this record. */
static int
promote_after(struct state *s, const struct command *c)
{
    if (!s->is_opened || s->is_vacant || c->site.member != s->holder || c->site.after_lsn == 0 ||
        c->site.data.timeline != s->timeline || c->site.data.lineage != s->lineage) {
        return HA_EREFUSED;
    }
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        if (s->members[i].id == s->holder) {
            s->members[i].rebuild = 0;
            s->members[i].rebuild_rung = REBUILD_NONE;
        }
    }
    s->is_vacant = true;
    s->final_lsn = c->site.after_lsn;
    consent_end(s);
    s->handover = 0;
    return HA_OK;
}

/* The cluster goes on from one member's data, as after `accept`. If both sites do so from one last
 * record, the one that wrote it skips more: else they would write the same timeline. */
static int
promote_by_force(struct state *s, const struct command *c)
{
    const uint64_t gap = site_wrote_last(s) ? 2 * SITE_TIMELINE_GAP : SITE_TIMELINE_GAP;
    struct command accept = {.type = COMMAND_ACCEPT, .accept.who = "hactl promote-cluster"};
    struct reign_row *row;

    accept.accept.reign = s->reign;
    accept.accept.epoch = s->sync_epoch;
    accept.accept.member = c->site.member;
    accept.accept.wall_ms = c->site.wall_ms;
    accept.accept.timeline = c->site.data.timeline;
    accept.accept.lineage = c->site.data.lineage;
    accept.accept.fork_lsn = c->site.data.fork_lsn;
    accept.accept.is_forced = true;
    if (apply_accept(s, &accept) != HA_OK) {
        return HA_EREFUSED;
    }
    s->reign += gap; /* timelines are numbered by reigns */
    row = &s->history[s->n_history - 1];
    row->reign = s->reign;
    memset(row->why, 0, sizeof row->why);
    (void)snprintf(row->why, sizeof row->why, "an operator promoted the cluster by force");
    return HA_OK;
}

static int
change_role(struct state *s, const struct command *c)
{
    int rc;

    if (s->is_paused || upgrade_is_live(s) || c->site.changes != s->site.changes ||
        c->site.change >= SITE_CHANGE_COUNT) {
        return HA_EREFUSED;
    }
    if (c->site.change != SITE_PROMOTE) {
        rc = demote(s, c);
    } else if (!state_is_following(s) || c->site.reign != s->reign) {
        rc = HA_EREFUSED;
    } else {
        rc = c->site.is_forced ? promote_by_force(s, c) : promote_after(s, c);
    }
    if (rc == HA_OK && c->site.change == SITE_PROMOTE) {
        s->site.follows_from = 0;
        s->site.last_lsn = 0;
        s->site.is_forced = false;
        position_begin(s, s->final_lsn);
        if (s->level >= LEVEL_CONSENT) { /* whoever becomes the primary needs that last record */
            position_on_vacancy(s);
        }
    }
    s->site.changes += rc == HA_OK;
    return rc;
}

/* ---- the other site's timelines ---- */

/* Recorded timelines that are not in that history are given up; its later ones are added. */
static void
adopt(struct state *s, const struct command *c)
{
    const struct site_history *h = &c->followed.history;
    uint32_t next = 0;

    for (uint32_t i = s->n_history; i > 0 && next == 0; i--) {
        struct reign_row *row = &s->history[i - 1];
        const uint32_t at = site_history_find(h, row->timeline, row->lineage);

        if (at < h->n) {
            next = at + 1;
        } else {
            row->timeline = 0;
            row->fork_lsn = 0;
            row->lineage = 0;
        }
    }
    for (; next < h->n; next++) {
        struct reign_row *row = history_append(s, s->reign);

        row->wall_ms = c->followed.wall_ms;
        row->timeline = h->at[next].timeline;
        row->fork_lsn = h->at[next].fork_lsn;
        row->lineage = h->at[next].lineage;
        (void)snprintf(row->why, sizeof row->why, "a timeline of the other site");
    }
    s->sysid = h->sysid;
    s->timeline = h->at[h->n - 1].timeline;
    s->fork_lsn = h->at[h->n - 1].fork_lsn;
    s->lineage = h->at[h->n - 1].lineage;
    s->site.is_forced = s->site.is_forced && !c->followed.is_primary;
}

/* Opens the reign. Without a history it does so on the timelines that are recorded. */
static int
apply_followed(struct state *s, const struct command *c)
{
    const struct site_history *h = &c->followed.history;

    if (!state_is_following(s) || c->followed.reign != s->reign || s->is_vacant ||
        c->followed.holder != s->holder) {
        return HA_EREFUSED;
    }
    if (h->n == 0
            ? s->sysid == 0
            : !site_history_is_valid(h) || site_judge(s, h, c->followed.is_primary) != SITE_NEWS) {
        return HA_EREFUSED;
    }
    if (h->n != 0) {
        adopt(s, c);
    }
    s->is_opened = true;
    s->opened_reign = s->reign;
    position_begin(s, 0);
    if (s->sync_count != 0) { /* this holder was chosen by it, and no commit follows */
        s->sync_set = 0;
        s->sync_count = 0;
        s->sync_lost = 0;
        s->sync_epoch++;
    }
    return HA_OK;
}

int
apply_site(struct state *s, const struct command *c)
{
    if (s->level < LEVEL_LIFE) {
        return HA_EREFUSED;
    }
    return c->type == COMMAND_SITE ? change_role(s, c) : apply_followed(s, c);
}

void
check_site(const struct state *a, const struct command *c, const struct state *b)
{
    ENSURE(c->type == COMMAND_SITE || b->site.follows_from == a->site.follows_from,
           "INV-13: only its own command promotes or demotes a cluster");
    ENSURE(b->reign != a->reign || b->is_vacant || state_is_following(a) == state_is_following(b),
           "INV-13: a reign keeps its role for as long as it is held");
    if (c->type == COMMAND_SITE || c->type == COMMAND_FOLLOWED) {
        ENSURE(a->sysid == 0 || b->sysid == a->sysid,
               "INV-7: a cluster that follows keeps its system identifier");
        ENSURE(b->reign >= a->reign && (b->holder == a->holder || b->holder == 0),
               "INV-2: a change of the role appoints nobody");
    }
}
