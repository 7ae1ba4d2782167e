#include "agent/api/status/api_drift.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/backup/backup_pages.h"
#include "agent/api/membership/api_changes.h"
#include "agent/api/settings/api_settings.h"
#include "agent/api/status/api_manual.h"
#include "agent/core/membership/rules_double.h"
#include "base/manual.h"
#include "store/state/listing.h"
#include "store/state/pins.h"
#include "store/state/voters.h"

#define TEXT_MAX 200

/* Returns the new entry, which belongs to the list. */
static json_t *
add(json_t *list, const struct picture_member *m, const char *what, const char *to_do)
{
    json_t *o = json_object();

    put_text(o, "address", m->address);
    put_text(o, "name", m->name);
    put_text(o, "what", what);
    put_text(o, "do", to_do[0] != 0 ? to_do : "Nothing: it ends by itself.");
    put_text(o, "see", api_manual_link(RULE_NONE));
    return json_array_append_new(list, o) == 0 ? o : NULL;
}

/* Links a warning to its own entry in the manual, and returns the warning. */
static json_t *
see(json_t *warning, const char *link)
{
    put_text(warning, "see", link);
    return warning;
}

static json_t *
add_rule(json_t *list, const struct picture_member *m, const char *what, uint16_t rule)
{
    return see(add(list, m, what, rule_to_do(rule)), api_manual_link(rule));
}

/* Another machine has a member's NODE_IP. hactl takes this line from whoever has it: the member
 * itself is never called by its double. */
static void
add_double(json_t *list, const struct core *core, const struct picture_member *m)
{
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        const struct peer_view *peer = &core->peers[i];
        char text[TEXT_MAX];

        if (strcmp(peer->address, m->address) != 0 || !peer_has_double(core, peer)) {
            continue;
        }
        (void)snprintf(text,
                       sizeof text,
                       "another agent, at %s, uses its NODE_IP and is refused",
                       peer->other.source[0] != 0 ? peer->other.source : "?");
        put_bool(see(add(list, m, text, "Correct the NODE_IP there."),
                     MANUAL_LINK("members-do-not-find-each-other")),
                 "is_double",
                 true);
    }
}

/* Its rule says that something lasts, or does not end by itself: an operator has to know. */
static bool
is_amiss(uint16_t rule)
{
    static const uint16_t RULES[] = {
        RULE_PRIMARY_NEEDS_RESTART,
        RULE_STANDBY_NEEDS_RESTART,
        RULE_PRIMARY_DOES_NOT_START,
        RULE_STANDBY_DOES_NOT_START,
        RULE_INITDB_FAILS,
        RULE_UPGRADE_CONVERTS,
        RULE_UPGRADE_HELD,
        RULE_OLD_MAJOR_WAITS,
        RULE_MAJOR_MISSING,
        RULE_UPGRADE_STEP_FAILS,
        RULE_STATE_DISK_FAILS,
        RULE_LOG_TAKES_NOTHING,
        RULE_RECOVERY_HANGS,
        RULE_REBUILD_OVERDUE,
        RULE_STANDBY_DATA_UNREADABLE,
        RULE_SETTING_REFUSED,
        RULE_PRIMARY_SWEPT,
        RULE_REPLAYING_AT_START,
        RULE_LOGINS_LOCKED,
        RULE_SUPERUSER_LOCKED_OUT,
        RULE_DATABASE_CLOSED,
        RULE_GATEWAY_LOGINS_FAIL,
        RULE_WAL_GIVEN_UP,
        RULE_PRIMARY_SORTS_OTHERWISE,
        RULE_STANDBY_SORTS_OTHERWISE,
        RULE_PRIMARY_LACKS,
        RULE_STANDBY_LACKS,
        RULE_STREAM_REFUSED,
        RULE_REPLAY_PAUSED,
        RULE_REPLAY_DELAYED,
        RULE_REPLAY_BLOCKED,
        RULE_STANDBY_LACKS_SNAPSHOT,
        RULE_SWITCHOVER_PUT_OFF,
        RULE_CASCADE_FALLS_BACK,
        RULE_DELAY_SUSPENDED,
        RULE_ARCHIVE_HOLE,
        RULE_ARCHIVER_FAILS,
        RULE_SESSION_LIBRARY_MISSING,
        RULE_WRAPAROUND_STOP,
        RULE_CONNECTIONS_TAKEN,
        RULE_TABLESPACE_FULL,
        RULE_READ_ONLY_BY_DEFAULT,
        RULE_SITE_NO_PRIMARY,
        RULE_SITE_NO_STREAM,
        RULE_SITE_LACKS_WRITES,
        RULE_SITE_WENT_BACK,
        RULE_SITE_UNRELATED,
        RULE_SITE_UNNAMED,
        RULE_SITE_NEEDS_BACKUP,
        RULE_SITE_UNDECIDED,
        RULE_SITE_BOTH_WRITE,
    };
    bool is_found = false;

    for (size_t i = 0; i < HA_COUNT_OF(RULES); i++) {
        is_found = is_found || RULES[i] == rule;
    }
    return is_found;
}

/*
 * True for an environment that says what is in force, but for who the primary is. A deploy job or
 * an operator moves the primary and leaves the environments as they are. Of what an environment
 * says only the digest is known, so those of all other primaries are compared.
 */
static bool
names_another_primary(const struct state *s, const struct declaration *in_force, uint64_t said)
{
    const uint64_t numbers[] = {in_force->number, 0}; /* the job may count, and they may not */
    struct declaration d = *in_force;

    for (size_t i = 0; i < in_force->n_members * HA_COUNT_OF(numbers); i++) {
        memcpy(d.primary, in_force->members[i / HA_COUNT_OF(numbers)].address, sizeof d.primary);
        d.number = numbers[i % HA_COUNT_OF(numbers)];
        if (listing_digest(s, &d) == said) {
            return true;
        }
    }
    return false;
}

/* True if the last `hactl declare`, which is a stack's deploy job, named this member; where none
 * has run, if its own environment does. Of both only a digest is known. */
static bool
was_deployed_as_primary(const struct state *s, const struct picture_member *m)
{
    const bool has_job = s->job_declared != 0;
    const uint64_t digest = has_job ? s->job_declared : m->status.declared;
    struct declaration said = {0};

    if (!has_job) {
        said = pins_deployed(s);
    }
    memset(said.primary, 0, sizeof said.primary);
    (void)snprintf(said.primary, sizeof said.primary, "%s", m->address);
    said.number = 0;
    if (declaration_digest(&said) == digest) {
        return true;
    }
    said.number = s->declaration.number;
    return declaration_digest(&said) == digest;
}

/* After a switchover the operator's files still name the old primary. The member that was declared
 * since may be lost by now, so the advice names the one that serves. */
static void
add_undeployed_move(json_t *list, const struct picture *p, const struct picture_member *m)
{
    const struct state *s = &p->view->core->state;
    char what[TEXT_MAX];
    char to_do[TEXT_MAX];

    if (p->leader == NULL || p->leader == m || strcmp(m->address, s->declaration.primary) == 0 ||
        !was_deployed_as_primary(s, m)) {
        return;
    }
    (void)snprintf(what,
                   sizeof what,
                   "it was deployed as the primary, and %s was declared since; the next deployment "
                   "can move the primary back",
                   s->declaration.primary);
    (void)snprintf(
        to_do,
        sizeof to_do,
        s->job_declared != 0
            ? "To keep the primary where it is, deploy with PRIMARY_IP=%s; that restarts "
              "nothing."
            : "To keep the primary where it is, set PRIMARY_IP on all machines, and type: "
              "hactl declare %s",
        p->leader->address);
    put_bool(see(add(list, m, what, to_do), MANUAL_LINK("the-deployment-differs-from-the-cluster")),
             "is_undeployed",
             true);
}

/* What a silent member has kept is still there, so its last word counts. */
static void
add_diverged(json_t *list, const struct picture_member *m)
{
    const struct pg_diverged_facts *d = &m->status.pg.diverged;
    const uint16_t rule = d->n_unsaved > 0 ? RULE_DIVERGED_UNSAVED : RULE_DIVERGED_KEPT;
    char text[TEXT_MAX];

    if (m->is_known && d->n_cases > 0) {
        (void)snprintf(text,
                       sizeof text,
                       "it %s %llu %s not in the cluster's history (rule %u)",
                       d->n_unsaved > 0 ? "cannot save all of" : "keeps",
                       (unsigned long long)d->n_commits,
                       d->n_commits == 1 ? "commit that is" : "commits that are",
                       (unsigned)rule);
        put_bool(add_rule(list, m, text, rule), "is_diverged", true);
    }
}

static void
add_lost_slots(json_t *list, const struct picture_member *m)
{
    char text[TEXT_MAX];

    if (m->is_fresh && m->status.pg.lost_slots.n > 0) {
        (void)snprintf(text,
                       sizeof text,
                       "it has lost the replication slots %s (rule %u)",
                       m->status.pg.lost_slots.names,
                       (unsigned)RULE_SLOTS_LOST);
        (void)add_rule(list, m, text, RULE_SLOTS_LOST);
    }
}

/* `generation` is the newest that any member has applied. */
static void
add_member(json_t *list,
           const struct core *core,
           const struct picture_member *m,
           uint64_t generation)
{
    const struct state *s = &core->state;
    const struct declaration *own = &core->config.declaration;
    const struct declaration deployed = pins_deployed(s); /* a pin is no drift */
    const struct status *st = &m->status;
    char fault[API_SETTINGS_FAULT_MAX];

    if (m->is_self && !declaration_fits_level(own, s->level)) {
        add_rule(list,
                 m,
                 "its READER_IPS are not declared: they need level 4 (rule 795)",
                 RULE_READERS_NEED_LEVEL);
    } else if (st->declared != listing_digest(s, &deployed) &&
               !names_another_primary(s, &deployed, st->declared)) {
        see(add(list,
                m,
                "its environment (HA_*, members) differs from the declaration",
                "Nothing while an update runs; otherwise deploy again."),
            MANUAL_LINK("the-deployment-differs-from-the-cluster"));
    }
    if (st->generation < generation) {
        char text[TEXT_MAX];

        (void)snprintf(text,
                       sizeof text,
                       "it has applied declaration %llu of %llu",
                       (unsigned long long)st->generation,
                       (unsigned long long)generation);
        see(add(list,
                m,
                text,
                "Nothing: it catches up. If this lasts, `hactl explain NODE` says why."),
            MANUAL_LINK("the-deployment-differs-from-the-cluster"));
    }
    if (is_amiss(st->rule)) {
        add_rule(list, m, st->why, st->rule);
    }
    api_settings_fault(&st->pg.settings, fault);
    if (fault[0] != 0) {
        add_rule(list, m, fault, health_settings_rule(&st->pg.settings));
    }
    if (s->sysid != 0 && st->pg.sysid != 0 && st->pg.sysid != s->sysid &&
        st->pg.sysid != s->upgrade.old_sysid) {
        see(add(list,
                m,
                "its data belong to another cluster",
                "`hactl explain NODE` says whether they are being replaced, or what it waits for."),
            MANUAL_LINK("a-standby-does-not-follow"));
    }
}

/* They are the cluster's, and stand with the primary, whose agent is in charge of them. */
static void
add_backups(json_t *list, const struct picture *p)
{
    struct backup_problem problems[BACKUP_PROBLEMS_MAX];
    const size_t n = p->leader == NULL ? 0 : backup_problems(p->view, problems);

    for (size_t i = 0; i < n; i++) {
        add_rule(list, p->leader, problems[i].text, problems[i].rule);
    }
}

/* The agent at a member's address has lost its state directory. Only a majority can admit it again,
 * and of two members the other one is none. */
static bool
add_emptied(json_t *list, const struct picture *p, const struct picture_member *m)
{
    const struct state *s = &p->core->state;
    char to_do[TEXT_MAX];

    if (m->status.id != 0 || m->status.cluster_id != 0 || p->self == NULL || p->self == m ||
        p->core->raft.leader != 0 || m->kind == MEMBER_READER) {
        return false;
    }
    (void)snprintf(to_do,
                   sizeof to_do,
                   m->id == s->holder ? "Type: hactl failover %s --force --dead %s"
                                      : "Type: hactl recover %s --dead %s",
                   p->self->address,
                   m->address);
    see(add(list,
            m,
            "it has lost its state directory, and no majority is here to admit it again",
            state_count_voters(s) <= 2 ? to_do
                                       : "Start the other members. Only if a majority is lost for "
                                         "good, use `hactl recover`."),
        MANUAL_LINK("members-do-not-find-each-other"));
    return true;
}

json_t *
api_drift_json(const struct picture *picture)
{
    const struct state *s = &picture->view->core->state;
    uint64_t generation = s->generation;
    json_t *list = json_array();

    for (size_t i = 0; i < picture->n; i++) {
        const struct picture_member *m = &picture->members[i];

        if (m->is_fresh && m->status.generation > generation) {
            generation = m->status.generation;
        }
    }
    for (size_t i = 0; s->cluster_id != 0 && i < picture->n; i++) {
        const struct picture_member *m = &picture->members[i];

        add_double(list, picture->view->core, m);
        add_undeployed_move(list, picture, m);
        add_diverged(list, m);
        add_lost_slots(list, m);
        if (m->is_fresh && !add_emptied(list, picture, m)) {
            add_member(list, picture->view->core, m, generation);
        }
    }
    api_changes_append(list, picture);
    add_backups(list, picture);
    return list;
}
