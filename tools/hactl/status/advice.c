/*
 * One sentence for each reason that writes wait: rules 2xx of the governor, a pause, no majority, a
 * cluster that is not founded yet. What ends it is a node that comes back or another
 * primary, so both are named where both would do.
 */
#include "tools/hactl/status/advice.h"

#include <stdarg.h>
#include <string.h>

#include "agent/core/io/rules.h"
#include "base/level.h"

#define LIST_MAX 256
#define COST_OF_FORCE                                                                              \
    "At risk with --force: commits that only the missing members have, and two primaries if they " \
    "still run"

struct view {
    const json_t *picture;
    const json_t *holder; /* of the last reign, or NULL */
    const json_t *to;     /* who can take over, or NULL */
    const json_t *reader; /* the one with the most WAL, or NULL */
    const struct advice_words *words;
    int64_t rule; /* of the governor; 0 = none is heard */
    const char *governor_why;
    size_t n_here;
    size_t n_away;
    char away[LIST_MAX];        /* addresses, with commas between */
    char not_updated[LIST_MAX]; /* those of them that ran the first release last */
};

static void HA_PRINTF(2, 3) add(struct advice *out, const char *fmt, ...)
{
    const size_t len = strlen(out->act);
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(out->act + len, sizeof out->act - len, fmt, args);
    va_end(args);
}

static bool
has_more(const json_t *m, const json_t *than)
{
    if (!picture_bool(m, "is_fresh") || picture_int(m, "timeline") == 0) {
        return false;
    }
    if (picture_int(m, "timeline") != picture_int(than, "timeline")) {
        return picture_int(m, "timeline") > picture_int(than, "timeline");
    }
    return picture_lsn_bytes(picture_text(m, "lsn")) > picture_lsn_bytes(picture_text(than, "lsn"));
}

static void
append_address(char list[LIST_MAX], const json_t *m)
{
    const size_t len = strlen(list);

    (void)snprintf(
        list + len, LIST_MAX - len, "%s%s", len == 0 ? "" : ",", picture_text(m, "address"));
}

static void
look(struct view *v)
{
    const json_t *members = json_object_get(v->picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (picture_bool(m, "is_reader")) {
            v->reader = has_more(m, v->reader) ? m : v->reader;
            continue; /* it makes no majority */
        }
        if (picture_bool(m, "is_fresh")) {
            v->n_here++;
            continue;
        }
        v->n_away++;
        append_address(v->away, m);
        if (picture_bool(m, "awaits_update")) {
            append_address(v->not_updated, m);
        }
    }
}

/* True when the holder's agent is here: then its PostgreSQL is what writes wait for. Who reigns and
 * lets no client in yet is called the primary already. */
static bool
is_holder_here(const struct view *v)
{
    const char *role = picture_text(v->holder, "role");

    return picture_bool(v->holder, "is_fresh") &&
           (strcmp(role, "holder") == 0 || strcmp(role, "primary") == 0);
}

static void
explain(const struct view *v, const struct answers *answers, struct advice *out)
{
    const size_t n = v->n_here + v->n_away;

    if (picture_text(v->picture, "cluster_id")[0] != 0 && v->n_here <= n / 2) {
        (void)snprintf(out->why,
                       sizeof out->why,
                       "only %zu of %zu members answer, which is no majority; no answer from %s",
                       v->n_here,
                       n,
                       v->away);
    } else if (v->rule == RULE_PRIMARY_LOST && v->holder != NULL && !is_holder_here(v)) {
        (void)snprintf(out->why,
                       sizeof out->why,
                       "%s (%s), the primary, does not answer (rule %d)",
                       picture_text(v->holder, "address"),
                       picture_text(v->holder, "name"),
                       RULE_PRIMARY_LOST);
    } else if (v->rule == RULE_PAUSED && v->holder != NULL &&
               !picture_bool(v->holder, "is_fresh")) {
        (void)snprintf(out->why,
                       sizeof out->why,
                       "%s (%s), the primary, does not answer, and the cluster is paused (rule %d)",
                       picture_text(v->holder, "address"),
                       picture_text(v->holder, "name"),
                       RULE_PAUSED);
    } else if (is_holder_here(v) &&
               (v->rule == RULE_DECLARED_IS_PRIMARY || v->rule == RULE_OTHER_IS_PRIMARY ||
                v->rule == RULE_NO_RETURN || v->rule == RULE_SWITCHOVER_WAITS ||
                v->rule == RULE_PRIMARY_LOST)) {
        (void)snprintf(out->why,
                       sizeof out->why,
                       "%s (%s) is to be the primary, and is not ready: %s (rule %lld)",
                       picture_text(v->holder, "address"),
                       picture_text(v->holder, "name"),
                       picture_text(v->holder, "why"),
                       (long long)picture_int(v->holder, "rule"));
    } else {
        picture_reason(answers, v->picture, out->why, sizeof out->why);
    }
}

/* "Start 10.0.0.1 again (...)"; nothing when nobody is away. From here a machine that is off
 * looks like one that is cut off. */
static void
add_start(const struct view *v, struct advice *out)
{
    if (v->n_away == 0) {
        return;
    }
    if (v->words->start != NULL) {
        const int len = (int)strcspn(v->away, ",");

        add(out,
            "If %.*s runs, check its network; else type: %s %.*s",
            len,
            v->away,
            v->words->start,
            len,
            v->away);
    } else {
        add(out,
            "Start %s again (if %s network; else on that machine: systemctl start %s)",
            v->away,
            v->n_away == 1 ? "it runs, check its" : "they run, check their",
            v->words->service != NULL ? v->words->service : "docker");
    }
}

static void
add_force(const struct view *v, const json_t *to, struct advice *out)
{
    if (strcmp(picture_text(to, "kind"), "database") == 0) {
        add(out,
            "; only if they are permanently lost, type: %s failover %s --force --dead %s",
            v->words->hactl,
            picture_text(to, "address"),
            v->away);
    }
}

/* Nobody can move anything without a majority, but by force. */
static void
advise_majority(const struct view *v, struct advice *out)
{
    const json_t *self = picture_member(v->picture, picture_text(v->picture, "agent.address"));

    add_start(v, out);
    add_force(v, v->to != NULL ? v->to : v->reader != NULL ? v->reader : self, out);
}

static void
advise_move(const struct view *v, struct advice *out)
{
    const bool is_reader = v->to == NULL;
    const char *to = picture_text(is_reader ? v->reader : v->to, "address");
    const char *hactl = v->words->hactl;

    add_start(v, out);
    const bool is_first = out->act[0] == 0;

    if (to[0] == 0) {
        return;
    }
    if (!is_first) {
        add(out, is_reader ? "; only if that is impossible, " : ", or ");
    }
    if (!is_reader && picture_is_listed(v->picture, v->to)) {
        add(out, "%s: ", is_first ? "Type" : "type");
    } else if (picture_bool(v->picture, "declaration.are_members_by_command")) {
        add(out, "%s: %s members add %s --wait && ", is_first ? "Type" : "type", hactl, to);
    } else if (!is_reader) {
        add(out, "%s %s back into REPLICAS_IP, deploy, and type: ", is_first ? "Put" : "put", to);
    } else {
        add(out,
            "%s PRIMARY_IP=%s, take that address out of READER_IPS, and deploy",
            is_first ? "Set" : "set",
            to);
        return;
    }
    add(out, "%s switchover %s", hactl, to);
}

/* Where no standby is fit, the governor names the member with the best data. */
static void
advise_accept(const struct view *v, struct advice *out)
{
    const char *named = strrchr(v->governor_why, ' ');
    const json_t *to = v->rule == RULE_ONLY_OTHER_TIMELINE && named != NULL
                           ? picture_member(v->picture, named + 1)
                           : v->to;

    add_start(v, out);
    add(out,
        "%s: %s accept %s",
        out->act[0] == 0 ? "Type" : "; only if that is impossible, type",
        v->words->hactl,
        to == NULL ? "NODE" : picture_text(to, "address"));
}

/* The governor's text begins with the member that has more than the one to be appointed. */
static void
advise_better_copy(const struct view *v, struct advice *out)
{
    const int len = (int)strcspn(v->governor_why, " ");

    if (v->rule == RULE_NEWER_DATA_ELSEWHERE) {
        add(out, "Type: %s switchover %.*s", v->words->hactl, len, v->governor_why);
        return;
    }
    if (v->rule == RULE_AWAITS_COPY) {
        add(out, "It goes on by itself");
    } else {
        add(out, "Look at PostgreSQL on %.*s", len, v->governor_why);
    }
    add(out,
        "; only to give up its WAL, type: %s accept %s",
        v->words->hactl,
        v->to == NULL ? "NODE" : picture_text(v->to, "address"));
}

/* Who could make the cluster's first data instead of the holder: they need none. */
static const json_t *
find_other_founder(const struct view *v)
{
    const json_t *members = json_object_get(v->picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        if (m != v->holder && picture_bool(m, "is_fresh") && !picture_bool(m, "is_reader") &&
            strcmp(picture_text(m, "kind"), "database") == 0) {
            return m;
        }
    }
    return NULL;
}

/* A holder that is here and stays as it is: it does not mend itself. False for all others. */
static bool
advise_holder(const struct view *v, struct advice *out)
{
    const int64_t rule = is_holder_here(v) ? picture_int(v->holder, "rule") : 0;
    const json_t *to = rule == RULE_INITDB_FAILS ? find_other_founder(v) : v->to;
    const char *mend = rule == RULE_PRIMARY_DATA_UNREADABLE ? "Restore the data directory of"
                       : rule == RULE_PRIMARY_DOES_NOT_START || rule == RULE_INITDB_FAILS
                           ? "Fix what it names on"
                       : rule == RULE_KILL_HANGS ? "Look at the disks, else restart the machine, of"
                                                 : NULL;

    if (rule == RULE_CLIENTS_WAIT &&
        v->n_away > 0) { /* a standby must have its newest commits first */
        add_start(v, out);
        return true;
    }
    if (json_object_get(v->picture, "restore") != NULL) {
        add(out,
            rule == RULE_INITDB_FAILS ? "Fix what the line `Restore fails` names"
                                      : "Wait: a restore takes as long as its data need");
        return true;
    }
    if (mend == NULL) {
        return false;
    }
    if (to != NULL) {
        add(out,
            "%s: %s switchover %s",
            rule == RULE_PRIMARY_DOES_NOT_START || rule == RULE_INITDB_FAILS ? "Fix that, or type"
                                                                             : "Type",
            v->words->hactl,
            picture_text(to, "address"));
    } else {
        add(out, "%s %s", mend, picture_text(v->holder, "address"));
    }
    return true;
}

/* There are no data yet that the cluster calls its own: another primary would begin empty ones. */
static void
advise_first(const struct view *v, struct advice *out)
{
    const char *declared = picture_text(v->picture, "declaration.primary");
    const bool is_holder_away = v->holder != NULL && !picture_bool(v->holder, "is_fresh");

    if (v->rule == RULE_FOUNDER_UNREADABLE) {
        add(out, "Restore the data directory of %s, or move it away", declared);
    } else if (v->rule == RULE_DATA_OUTSIDE_PGDATA) {
        add(out, "Set PGDATA to that directory, or move it out of the volume; then start again");
    } else if (v->rule == RULE_DATA_ELSEWHERE && !is_holder_away &&
               picture_int(v->to, "timeline") != 0) {
        add(out, "Type: %s switchover %s", v->words->hactl, picture_text(v->to, "address"));
    } else if (v->rule == RULE_FOUNDER_MISSING && v->n_away > 0 && v->to != NULL) {
        add_start(v, out);
        add(out,
            "; or, to begin with an empty database elsewhere, type: %s switchover %s",
            v->words->hactl,
            picture_text(v->to, "address"));
    } else if (v->rule == RULE_DATA_ELSEWHERE || v->rule == RULE_NONE) {
        add_start(v, out);
    }
}

/* Those members may well run and take writes, so no force is offered. */
static void
advise_update(const struct view *v, struct advice *out)
{
    (void)snprintf(out->why,
                   sizeof out->why,
                   "this version cannot hear the first release, which is still on %s",
                   v->not_updated);
    add(out, "Start the new version on %s too, and keep all state directories", v->not_updated);
}

static void
advise(const struct view *v, struct advice *out)
{
    const char *hactl = v->words->hactl;
    const bool is_founded = picture_text(v->picture, "cluster_id")[0] != 0;

    if (is_founded && (v->n_here <= v->n_away || v->rule == RULE_GRANTS_MISSING)) {
        advise_majority(v, out);
        return;
    }
    if (picture_bool(v->picture, "is_paused")) {
        add(out, "Type: %s resume", hactl);
        if (v->to != NULL && !is_holder_here(v) &&
            strcmp(picture_text(v->picture, "declaration.failover"), "auto") != 0) {
            add(out, " && %s switchover %s", hactl, picture_text(v->to, "address"));
        }
        return;
    }
    if (advise_holder(v, out)) {
        return;
    }
    if (!rule_is_known(v->rule)) { /* whether it ends by itself is not known either */
        add(out, "Type: %s explain, which shows what each agent waits for", hactl);
        return;
    }
    switch (v->rule) {
    case RULE_COMMITS_UNACCOUNTED: /* a declaration cannot make up for a commit that is missing */
    case RULE_COMMITTED_ALONE:
    case RULE_CONFIRMED_WAL_LOST:
    case RULE_ONLY_OTHER_TIMELINE:
        advise_accept(v, out);
        return;

    case RULE_AWAITS_COPY:
    case RULE_BEST_COPY_STUCK:
    case RULE_NEWER_DATA_ELSEWHERE:
        advise_better_copy(v, out);
        return;
    case RULE_NONE:
        if (!is_founded) {
            advise_first(v, out);
            return;
        }
        break;
    case RULE_FOUNDER_MISSING:
    case RULE_FOUNDER_UNREADABLE:
    case RULE_DATA_ELSEWHERE:
    case RULE_DATA_OUTSIDE_PGDATA:
        advise_first(v, out);
        return;
    case RULE_NOT_A_MEMBER:
    case RULE_PRIMARY_LOST:
    case RULE_DECLARED_UNFIT:
    case RULE_NO_STANDBY_FIT:
    case RULE_ONLY_READER_FIT:
    case RULE_LAGS_TOO_MUCH:
    case RULE_LAG_UNKNOWN:
    case RULE_NEEDS_CONSENT:
    case RULE_LOSS_HAS_GROWN:
    case RULE_LAST_RECORD_MISSING:
    case RULE_SOURCE_CLOSED:
        advise_move(v, out);
        return;
    default:
        break;
    }
    add(out, "It goes on by itself");
    if (v->to != NULL && is_holder_here(v)) {
        add(out, "; if it does not, type: %s switchover %s", hactl, picture_text(v->to, "address"));
    } else {
        add(out, "; %s explain shows details", hactl);
    }
}

/* Waiting loses nothing, so the cost is that of the command which ends the wait. */
static void
weigh(const struct view *v, struct advice *out)
{
    const char *risk = picture_text(v->picture, "at_risk");
    const char *cost = "At risk: nothing while writes wait";

    if (v->to == NULL &&
        (strstr(out->act, "READER_IPS") != NULL || strstr(out->act, " members add ") != NULL)) {
        cost = "At risk with the reader as the primary: commits that it has not received";
    } else if (strstr(out->act, " switchover ") != NULL) {
        /* Agents of earlier versions do not say what is at risk. */
        const bool is_known = picture_int(v->picture, "level.common") >= LEVEL_POSITION;

        (void)snprintf(out->cost,
                       sizeof out->cost,
                       "At risk in a switchover: %s",
                       risk[0] != 0 ? risk
                       : is_known   ? "no acknowledged commit"
                                    : "what only the last primary has");
        return;
    } else if (strstr(out->act, " --force ") != NULL) {
        cost = COST_OF_FORCE;
    } else if (strstr(out->act, " accept ") != NULL) {
        cost = "At risk with accept: commits that this member lacks; it says which, and acts only "
               "with --force";
    }
    (void)snprintf(out->cost, sizeof out->cost, "%s", cost);
}

bool
advice_make(const struct answers *answers,
            const json_t *best,
            const struct advice_words *words,
            struct advice *out)
{
    struct view v = {.picture = best, .words = words};

    memset(out, 0, sizeof *out);
    if (picture_head(best)[0] != 0) {
        return false;
    }
    v.holder = picture_member(best, picture_text(best, "reign.holder"));
    v.to = picture_successor(best);
    v.rule = picture_int(picture_governor(answers), "governor.rule");
    v.governor_why = picture_text(picture_governor(answers), "governor.why");
    look(&v);
    explain(&v, answers, out);
    if (v.not_updated[0] != 0 && (v.n_here <= v.n_away || v.rule == RULE_PRIMARY_NOT_UPDATED)) {
        advise_update(&v, out);
    } else {
        advise(&v, out);
    }
    if (out->act[0] == 0) {
        add(out, "Type: %s explain, which shows what each agent waits for", words->hactl);
    }
    weigh(&v, out);
    return true;
}

/* A standby that answers, and confirms no commit; NULL if there is none. */
static const json_t *
find_idle_standby(const json_t *picture)
{
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);
        const int64_t rule = picture_int(m, "rule");

        if (picture_bool(m, "is_fresh") && strcmp(picture_text(m, "role"), "replica") == 0 &&
            (!picture_bool(m, "is_streaming") || rule == RULE_REPLAY_PAUSED ||
             rule == RULE_REPLAY_DELAYED || rule == RULE_REPLAY_BLOCKED)) {
            return m;
        }
    }
    return NULL;
}

bool
advice_for_commits(const json_t *best, const struct advice_words *words, struct advice *out)
{
    struct view v = {.picture = best, .words = words};
    const json_t *idle = find_idle_standby(best);
    const char *mode = picture_word(best, "sync.mode");

    memset(out, 0, sizeof *out);
    if (picture_leader(best)[0] == 0 ||
        strcmp(picture_text(best, "sync.commits"), "commits wait") != 0) {
        return false;
    }
    look(&v);
    (void)snprintf(out->why,
                   sizeof out->why,
                   "too few synchronous standbys confirm them (HA_SYNC=%s)%s%s%s%s%s%s",
                   mode,
                   v.n_away == 0 ? "" : "; no answer from ",
                   v.away,
                   idle == NULL ? "" : "; ",
                   picture_text(idle, "address"),
                   idle == NULL ? "" : ": ",
                   picture_text(idle, "why"));
    add_start(&v, out);
    if (out->act[0] == 0 && idle != NULL) {
        add(out, "Fix that on %s", picture_text(idle, "address"));
    } else if (out->act[0] == 0) {
        add(out, "Add a standby that has no tag nosync");
    }
    /* Two members can record nothing without each other, not even that commits go on alone. */
    const bool can_change = v.n_here > v.n_away;
    const bool is_strict = can_change && strcmp(mode, "on") != 0;

    if (is_strict) {
        add(out, ", or type: %s settings set HA_SYNC=on", words->hactl);
    } else if (can_change) {
        add(out, "; commits go on by themselves within seconds");
    } else {
        add_force(&v, picture_member(best, picture_leader(best)), out);
    }
    (void)snprintf(out->cost,
                   sizeof out->cost,
                   "%s",
                   can_change ? "At risk with HA_SYNC=on: new commits are on fewer servers, or on "
                                "the primary alone, until the standbys are back"
                              : COST_OF_FORCE);
    return true;
}

bool
advice_for_sick_primary(const json_t *best, const struct advice_words *words, struct advice *out)
{
    static const char SICK[] = "the primary is sick";
    const char *verdict = picture_text(best, "readiness.text");
    const char *primary = picture_head(best);
    const char *to = picture_text(picture_successor(best), "address");
    const bool is_hung = strstr(verdict, "hactl restart") != NULL;

    memset(out, 0, sizeof *out);
    if (strncmp(verdict, SICK, sizeof SICK - 1) != 0) {
        return false;
    }
    (void)snprintf(out->why,
                   sizeof out->why,
                   "%s, the primary, is sick%.*s",
                   primary,
                   (int)strcspn(verdict + sizeof SICK - 1, ";"),
                   verdict + sizeof SICK - 1);
    (void)snprintf(out->cost, sizeof out->cost, "At risk: what only that server has");
    if (is_hung) {
        add(out, "Type: %s restart %s", words->hactl, primary);
    } else {
        add(out, "Fix that on %s", primary);
    }
    if (to[0] != 0 && strstr(verdict, "hactl switchover") != NULL) {
        (void)snprintf(
            out->cost,
            sizeof out->cost,
            "At risk: what only that server has; %s plan %s shows the cost of a switchover",
            words->hactl,
            to);
        add(out, "; to replace it, type: %s switchover %s", words->hactl, to);
    }
    return true;
}

bool
advice_for_absent(const json_t *best, const struct advice_words *words, struct advice *out)
{
    struct view v = {.picture = best, .words = words};

    memset(out, 0, sizeof *out);
    look(&v);
    add_start(&v, out);
    return v.n_away > 0;
}
