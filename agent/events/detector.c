#include "agent/events/detector.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/core/failover/readiness.h"
#include "agent/core/io/rules.h"
#include "agent/core/lease/short_lease.h"
#include "agent/core/view/readers.h"
#include "agent/events/outage.h"
#include "base/require.h"
#include "store/state/reign_cause.h"

#define LOOK_MS 250
#define READINESS_EVERY 4 /* looks: it is a dry run of a failover */

/* How long a bad state must last to be an event. An ordinary switchover causes none. */
#define SILENT_MS 3000
#define NO_WRITES_MS 2000
#define NO_WRITES_PLANNED_MS 10000
#define NO_GUARANTEE_MS 1000
#define NOT_READY_MS 5000
#define STARTING_MS 15000 /* for what has not been good yet: the others may be starting, too */
#define BACK_MS 1000

#define CATCH_UP_MS 3000 /* after a start, old entries of Raft's log are applied */
#define OLD_NEWS_MS 5000

static const char STOPPED[] = "stopped";
static const char REPLICA[] = "replica";
static const char PRIMARY[] = "primary";
static const char FENCED[] = "fenced";
static const char WITNESS[] = "witness";

enum change { SAME, LOST, BACK };

/* What the functions of this file work on. */
struct look {
    struct detector *d;
    const struct core *core;
    struct roster roster;
    bool has_joined; /* this member, by the previous look: what the log says since then is new */
};

/* ---- events ---- */

static struct cluster_event
event_about(const struct core *core, uint8_t kind, const char *subject, uint16_t rule)
{
    struct cluster_event e = {.kind = kind,
                              .rule = rule,
                              .reign = core->state.reign,
                              .wall_ms = core->wall_ms,
                              .is_announced_here = true};

    (void)snprintf(e.subject, sizeof e.subject, "%s", subject);
    return e;
}

static void HA_PRINTF(3, 4)
    report(const struct detector *d, struct cluster_event *e, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(e->text, sizeof e->text, fmt, args);
    va_end(args);
    d->on_event(d->data, e);
}

static const char *
name_at(const struct core *core, const char *address)
{
    const struct member *m = state_member_at(&core->state, address);

    return m == NULL ? address : roster_name(m);
}

static struct detector_member *
member_at(struct detector *d, const char *address)
{
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        if (strcmp(d->members[i].address, address) == 0) {
            return &d->members[i];
        }
    }
    return NULL;
}

/*
 * The database member with the lowest address announces, of those that have been here since `since`
 * and so have seen the same. That needs no message, and does not depend on Raft's leader or on the
 * primary, which change just when there is most to announce.
 */
static bool
is_announcer(const struct look *l, struct mono since)
{
    const uint64_t ago_ms = (uint64_t)mono_sub(l->core->now, since);

    for (size_t i = 0; i < l->roster.n; i++) {
        const struct candidate *c = &l->roster.at[i];
        const struct detector_member *m = member_at(l->d, c->member->address);

        if (c->member->kind == MEMBER_DATABASE && c->is_fresh && m != NULL &&
            strcmp(c->member->address, l->core->config.address) < 0 &&
            c->status->uptime_ms >= ago_ms && !m->presence.is_lost &&
            mono_reached(since, m->presence.back_at)) {
            return false;
        }
    }
    return l->core->config.kind == MEMBER_DATABASE && !core_is_reader(l->core);
}

/* ---- this member's role ---- */

static const char *
role_now(const struct detector *d, const struct core *core)
{
    if (d->role == WITNESS) {
        return WITNESS;
    }
    if (core->pg.run != PG_RUN_UP) {
        return STOPPED;
    }
    if (core->pg.is_in_recovery) {
        return REPLICA;
    }
    if (!core_has_lease(core)) {
        return short_lease_is_awaited(core) ? d->role : FENCED;
    }
    return core->state.is_opened ? PRIMARY : d->role;
}

static void
report_role(const struct detector *d, const struct core *core, const char *before, uint16_t rule)
{
    if (d->role != before) {
        struct cluster_event e = event_about(core, HAPPENED_ROLE_CHANGE, core->config.name, rule);

        report(d, &e, "%s changed from %s to %s", core->config.name, before, d->role);
    }
}

/* ---- what Raft's log says ---- */

static void
report_reign(struct detector *d, const struct core *core, const struct reign_row *row)
{
    const char *name = name_at(core, row->holder_address);
    struct cluster_event e = event_about(core, HAPPENED_FAILOVER, name, RULE_APPOINTING);

    e.reign = row->reign;
    /* A reinstalled member reads the reigns of its address again, but has another id. */
    e.is_announced_here = row->reign == core->state.reign && row->holder == core->durable.id;
    if (!e.is_announced_here && row->wall_ms != 0 && row->wall_ms + OLD_NEWS_MS < core->wall_ms) {
        e.wall_ms = row->wall_ms; /* this member was away */
    }
    if (d->primary[0] == 0) {
        e.kind = HAPPENED_FIRST_PRIMARY;
        report(d, &e, "%s is the primary, on timeline %u", name, row->timeline);
    } else if (strcmp(d->primary, row->holder_address) == 0) {
        e.kind = HAPPENED_PRIMARY_BACK;
        report(d, &e, "%s is the primary again, on timeline %u", name, row->timeline);
    } else {
        const bool is_planned = reign_cause_of(row) == REIGN_CAUSE_PLANNED;
        const bool is_forced = row > core->state.history &&
                               reign_cause_of(&row[-1]) == REIGN_CAUSE_FORCED &&
                               row[-1].reign > d->reign;

        e.kind = is_planned ? HAPPENED_SWITCHOVER_END : HAPPENED_FAILOVER;
        report(d,
               &e,
               "%s replaced %s as the primary, on timeline %u: %s",
               name,
               name_at(core, d->primary),
               row->timeline,
               is_forced ? row[-1].why : row->why);
    }
}

static void
follow_reigns(struct detector *d, const struct core *core, bool is_news)
{
    const struct state *s = &core->state;

    for (uint32_t i = 0; i < s->n_history; i++) {
        const struct reign_row *row = &s->history[i];

        if (row->reign > d->reign && row->timeline != 0) {
            if (is_news) {
                report_reign(d, core, row);
            }
            d->reign = row->reign;
            memcpy(d->primary, row->holder_address, sizeof d->primary);
            d->writes.is_lost = d->writes.is_changing = false; /* that event is the "back" */
        }
    }
}

static bool
is_catching_up(const struct look *l)
{
    return !l->has_joined || mono_sub(l->core->now, l->core->started_at) < CATCH_UP_MS ||
           l->d->majority.is_lost;
}

/* The successor announces the beginning, because the primary's agent may be about to end. */
static void
follow_handover(const struct look *l)
{
    const struct core *core = l->core;
    const struct state *s = &core->state;
    struct detector *d = l->d;
    const struct member *to = state_member(s, s->handover != 0 ? s->handover : d->handover);

    if (s->handover != d->handover && to != NULL &&
        (!is_catching_up(l) || s->handover == core->durable.id)) {
        const char *from = name_at(core, d->primary);
        struct cluster_event e =
            event_about(core, HAPPENED_SWITCHOVER_BEGIN, roster_name(to), RULE_SWITCHOVER_BEGINS);

        if (s->handover != 0) {
            e.is_announced_here = s->handover == core->durable.id;
            report(d, &e, "the switchover from %s to %s has started", from, roster_name(to));
        } else if (s->reign == d->handover_reign && !s->is_vacant) {
            e.kind = HAPPENED_SWITCHOVER_CANCELED;
            e.rule = RULE_HANDOVER_CANCELED;
            e.is_announced_here = s->holder == core->durable.id;
            report(d,
                   &e,
                   "the switchover to %s was canceled; %s remains the primary",
                   roster_name(to),
                   from);
        }
    }
    d->handover = s->handover;
    d->handover_reign = s->reign;
}

static void
report_decision(const struct look *l, uint8_t kind, const char *subject, const char *text)
{
    struct cluster_event e =
        event_about(l->core, kind, subject, kind == HAPPENED_PAUSED ? RULE_PAUSED : RULE_NONE);

    if (!is_catching_up(l)) {
        e.is_announced_here = is_announcer(l, mono_add(l->core->now, -CATCH_UP_MS));
        report(l->d, &e, "%s%s", subject, text);
    }
}

static void
follow_members(const struct look *l)
{
    struct detector *d = l->d;
    const bool is_news = d->members_generation != 0;

    for (struct detector_member *m = d->members; m < d->members + HA_MEMBER_SLOTS; m++) {
        if (m->address[0] != 0 && state_member_at(&l->core->state, m->address) == NULL) {
            report_decision(l, HAPPENED_MEMBER_REMOVED, m->name, " is no longer a member");
            memset(m, 0, sizeof *m);
        }
    }
    for (size_t i = 0; i < l->roster.n; i++) {
        const struct member *member = l->roster.at[i].member;
        struct detector_member *m = member_at(d, member->address);

        if (m == NULL) {
            if (is_news) {
                report_decision(
                    l, HAPPENED_MEMBER_ADDED, member->address, " has joined the cluster");
            }
            m = member_at(d, "");
            REQUIRE(m != NULL, "there is an entry for each member");
            memcpy(m->address, member->address, sizeof m->address);
        }
        (void)snprintf(m->name, sizeof m->name, "%s", roster_name(member));
    }
    d->members_generation = l->core->state.members_generation;
}

static void
follow_pause(const struct look *l)
{
    if (l->core->state.is_paused && !l->d->is_paused) {
        report_decision(
            l,
            HAPPENED_PAUSED,
            "",
            "the cluster is paused: no standby will be promoted, even if the primary fails");
    } else if (!l->core->state.is_paused && l->d->is_paused) {
        report_decision(
            l,
            HAPPENED_RESUMED,
            "",
            "the cluster is no longer paused: failover and switchover are possible again");
    }
    l->d->is_paused = l->core->state.is_paused;
}

/* ---- what is lost, and comes back ---- */

static enum change
weigh(struct detector_condition *c, const struct core *core, bool is_good, int64_t lost_ms)
{
    const struct mono now = core->now;

    c->was_good |= is_good;
    if (is_good != c->is_lost) {
        c->is_changing = false;
        return SAME;
    }
    if (!c->is_changing) {
        c->is_changing = true;
        c->since = now;
        c->reign = core->state.reign;
    }
    if (mono_sub(now, c->since) < (is_good ? BACK_MS : c->was_good ? lost_ms : STARTING_MS)) {
        return SAME;
    }
    c->is_changing = false;
    c->is_lost = !is_good;
    *(is_good ? &c->back_at : &c->lost_at) = c->since;
    return is_good ? BACK : LOST;
}

/* Each kind that ends a condition follows the one that begins it. */
static struct cluster_event
event_of(const struct look *l, const struct detector_condition *c, uint8_t lost, const char *who)
{
    struct cluster_event e = event_about(l->core, c->is_lost ? lost : (uint8_t)(lost + 1), who, 0);

    e.reign = c->reign;
    e.wall_ms -= (uint64_t)mono_sub(l->core->now, c->since);
    if (lost < HAPPENED_ROLE_CHANGE) {
        e.is_announced_here = is_announcer(l, c->lost_at);
    }
    return e;
}

static void
watch_majority(const struct look *l, bool has_majority)
{
    struct detector *d = l->d;
    const char *name = l->core->config.name;
    const enum change change = weigh(&d->majority, l->core, has_majority, SILENT_MS);

    if (change == SAME) {
        return;
    }
    struct cluster_event e = event_of(l, &d->majority, HAPPENED_MAJORITY_LOST, name);

    if (change == LOST) {
        outage_explain_minority(&l->roster, &e);
        d->on_event(d->data, &e);
    } else {
        report(d, &e, "%s can reach a majority of the members again", name);
    }
}

static void
watch_member(const struct look *l, const struct candidate *c)
{
    struct detector_member *m = member_at(l->d, c->member->address);
    const bool is_watched = m != NULL && core_watches(l->core, c->member);
    const enum change change =
        is_watched ? weigh(&m->presence, l->core, c->is_fresh, SILENT_MS) : SAME;

    if (m != NULL && !is_watched) {
        m->presence = (struct detector_condition){0};
    }
    if (change != SAME) {
        struct cluster_event e = event_of(l, &m->presence, HAPPENED_NODE_LOST, m->name);

        if (c->member->kind == MEMBER_READER) {
            e.is_announced_here = l->core->state.holder == l->core->durable.id;
        }

        report(l->d,
               &e,
               "%s (%s) %s",
               m->name,
               m->address,
               change == LOST ? "is unreachable" : "is reachable again");
    }
}

static bool
is_serving(const struct look *l)
{
    const struct state *s = &l->core->state;
    const struct candidate *h = l->roster.holder;

    return s->is_opened && !s->is_vacant && h != NULL && h->is_fresh &&
           h->status->lease_left_ms > 0 && core_suits_holder(l->core, &h->status->pg);
}

static void
watch_writes(const struct look *l, bool serves)
{
    const struct state *s = &l->core->state;
    const struct candidate *h = l->roster.holder;
    struct detector *d = l->d;

    /* A primary that only this member cannot hear is not lost. */
    if (h != NULL && !h->is_fresh && !s->is_vacant && s->is_opened &&
        !candidates_say_lapsed(l->core, l->roster.at, l->roster.n)) {
        d->writes.is_changing = false;
        return;
    }
    d->is_planned = s->handover != 0 || (d->is_planned && !serves);
    const enum change change =
        weigh(&d->writes, l->core, serves, d->is_planned ? NO_WRITES_PLANNED_MS : NO_WRITES_MS);

    if (change == SAME) {
        return;
    }
    const char *name = name_at(l->core, d->primary);
    struct cluster_event e = event_of(l, &d->writes, HAPPENED_PRIMARY_LOST, name);

    if (change == LOST) {
        outage_explain(&l->roster, &e);
        d->on_event(d->data, &e);
    } else {
        name = state_is_following(s) ? "a member" : name;
        report(d,
               &e,
               "%s %s again",
               name,
               state_is_following(s) ? "leads the standby cluster" : "accepts writes");
    }
}

static void
watch_guarantee(const struct look *l)
{
    static const struct {
        uint16_t rule;
        const char *why;
    } BREACHES[SYNC_PHASE_COUNT] = {
        [SYNC_PHASE_ALONE] = {RULE_PRIMARY_ASYNCHRONOUS, "no synchronous standby is available"},
        [SYNC_PHASE_FOREIGN] = {RULE_SYNC_NAMES_CHANGED, "synchronous_standby_names was changed"},
        [SYNC_PHASE_UNASKED] =
            {RULE_SYNC_COMMIT_OFF,
             "synchronous_commit is set so that commits do not wait for a standby"},
        [SYNC_PHASE_UNCLEAR] =
            {RULE_NONE, "the primary runs a newer version of Hawser and reports an unknown state"},
    };
    const uint8_t said = l->roster.holder->status->sync;
    const uint8_t phase = said < SYNC_PHASE_COUNT ? said : (uint8_t)SYNC_PHASE_UNCLEAR;
    const char *why = BREACHES[phase].why;
    struct detector *d = l->d;

    if (l->core->state.declaration.sync == SYNC_OFF || state_is_following(&l->core->state)) {
        d->guarantee = (struct detector_condition){0};
        return;
    }
    if (why == NULL && l->core->state.sync_count == 0) {
        why = "commits do not wait for any standby";
    }
    if (weigh(&d->guarantee, l->core, why == NULL, NO_GUARANTEE_MS) == SAME) {
        return;
    }
    struct cluster_event e = event_of(l, &d->guarantee, HAPPENED_GUARANTEE_LOST, "");

    e.rule = BREACHES[phase].rule;
    if (why != NULL) {
        report(d, &e, "a failover could now lose recent commits: %s", why);
    } else {
        report(d, &e, "commits are stored on synchronous standbys again");
    }
}

static void
watch_readiness(const struct look *l)
{
    struct detector_condition *c = &l->d->readiness;
    struct readiness r;

    if (l->roster.n_voters <= core_majority(l->core)) { /* too small ever to be ready */
        *c = (struct detector_condition){0};
        return;
    }
    core_readiness(l->core, &r);
    if (weigh(c, l->core, r.is_ready, NOT_READY_MS) != SAME) {
        struct cluster_event e = event_of(l, c, HAPPENED_READINESS_LOST, "");

        report(l->d, &e, "%s for a failover: %s", r.is_ready ? "ready" : "not ready", r.text);
    }
}

static void
watch_archiver(const struct look *l)
{
    struct detector *d = l->d;
    const char *file = l->core->pg.archiver_fails_at;
    const char *name = l->core->config.name;

    if (d->role != PRIMARY) {
        d->archiver = (struct detector_condition){.was_good = true};
        return;
    }
    if (weigh(&d->archiver, l->core, file[0] == 0, 0) == SAME) {
        return;
    }
    struct cluster_event e = event_of(l, &d->archiver, HAPPENED_ARCHIVER_FAILING, name);

    if (file[0] != 0) {
        e.rule = RULE_ARCHIVER_FAILS;
        report(d, &e, "WAL archiving on %s fails or hangs at %s", name, file);
    } else {
        report(d, &e, "WAL archiving on %s works again", name);
    }
}

/* Damage that outlasts a restart of the agent is reported again. */
static void
watch_data(const struct look *l)
{
    struct detector *d = l->d;
    const char *damage = l->core->pg.damage;
    const char *name = l->core->config.name;

    d->soundness.was_good = true; /* no time is allowed for a start */
    if (weigh(&d->soundness, l->core, damage[0] == 0, 0) == SAME) {
        return;
    }
    struct cluster_event e = event_of(l, &d->soundness, HAPPENED_DATA_DAMAGED, name);

    if (damage[0] != 0) {
        e.rule = RULE_DATA_DAMAGED;
        report(d, &e, "%s has corrupted data: %s", name, damage);
    } else {
        report(d, &e, "%s no longer has any known corrupted data", name);
    }
}

/* What cannot be judged at present stays as it was: a member that is cut off must not report the
 * others as lost, and without a primary neither readiness nor the guarantee means anything. */
static void
watch_conditions(const struct look *l)
{
    struct detector *d = l->d;
    const bool has_majority = l->roster.n_here >= core_majority(l->core);
    const bool serves = has_majority && is_serving(l);

    watch_majority(l, has_majority);
    watch_archiver(l);
    watch_data(l);
    if (has_majority) {
        for (size_t i = 0; i < l->roster.n; i++) {
            watch_member(l, &l->roster.at[i]);
        }
        watch_writes(l, serves);
    } else {
        for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
            d->members[i].presence.is_changing = false;
        }
        d->writes.is_changing = false;
    }
    if (!serves) {
        d->guarantee.is_changing = d->readiness.is_changing = false;
        return;
    }
    watch_guarantee(l);
    if (d->n_looks++ % READINESS_EVERY == 0) {
        watch_readiness(l);
    }
}

/* ---- the interface ---- */

void
detector_init(struct detector *detector,
              const struct core *core,
              void (*on_event)(void *data, const struct cluster_event *event),
              void *data)
{
    *detector = (struct detector){.on_event = on_event,
                                  .data = data,
                                  .role = core->config.kind == MEMBER_WITNESS ? WITNESS : STOPPED,
                                  .handover = core->state.handover,
                                  .handover_reign = core->state.reign,
                                  .is_paused = core->state.is_paused};
    follow_reigns(detector, core, false);
}

void
detector_follow(struct detector *detector, const struct core *core)
{
    const struct state *s = &core->state;
    const bool is_due = mono_sub(core->now, detector->looked_at) >= LOOK_MS;
    const char *role_before = detector->role;

    detector->role = role_now(detector, core); /* hooks get it with the failover already */
    if (s->opened_reign > detector->reign) {
        follow_reigns(detector, core, true);
    }
    report_role(detector, core, role_before, core->rule);
    if (!is_due && s->handover == detector->handover && s->is_paused == detector->is_paused) {
        return;
    }
    struct look l = {.d = detector, .core = core, .has_joined = detector->was_member};

    roster_make(&l.roster, core);
    follow_members(&l);
    follow_handover(&l);
    follow_pause(&l);
    detector->is_planned |= s->handover != 0;
    detector->looked_at = core->now;
    detector->was_member = core_self(core) != NULL;
    if (s->opened_reign != 0 && core_self(core) != NULL) {
        watch_conditions(&l);
    }
}

void
detector_end(struct detector *detector, const struct core *core)
{
    const char *before = detector->role;

    detector->role = before == WITNESS ? WITNESS : STOPPED;
    report_role(detector, core, before, RULE_NONE);
}

bool
detector_explain_outage(const struct detector *detector,
                        const struct core *core,
                        struct cluster_event *out)
{
    if ((!detector->majority.is_lost && !detector->writes.is_lost) || core_self(core) == NULL) {
        return false;
    }
    struct look l = {.core = core};

    roster_make(&l.roster, core);
    if (l.roster.n_here < core_majority(core)) {
        outage_explain_minority(&l.roster, out);
        return true;
    }
    outage_explain(&l.roster, out);
    return detector->writes.is_lost && !is_serving(&l);
}
