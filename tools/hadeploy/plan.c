/*
 * What a deployment will change and restart, and whether the cluster can afford that now.
 */
#include <string.h>

#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hadeploy/hadeploy.h"

#define AGENTS "database witness"
#define SHOWN_MAX 200
#define EXIT_OLD_IMAGE 3 /* of an agent whose image is older than its state */

struct service {
    const char *name; /* without the stack's */
    const json_t *compose;
    const json_t *spec; /* NULL = Swarm does not have the service */
    const char *update; /* the state of its last update; "" = none */
    json_t *had;
    json_t *wanted;
    json_t *changed;
    bool restarts;
};

static bool
is_settled(const struct service *s)
{
    return *s->update == '\0' || names_contain("completed rollback_completed", s->update);
}

static bool
changes(const struct service *s, const char *pattern)
{
    const char *name;
    const json_t *value;

    json_object_foreach(s->changed, name, value)
    {
        if (matches(name, pattern)) {
            return true;
        }
    }
    return false;
}

static struct service
compare(const struct swarm *swarm, const json_t *stack, const char *name)
{
    const json_t *there = swarm_service(swarm, name);
    struct service s = {.name = name,
                        .compose = json_object_get(json_object_get(stack, "services"), name),
                        .spec = json_object_get(there, "Spec"),
                        .update = picture_text(there, "UpdateStatus.State")};

    s.wanted = facts_of_compose(stack, s.compose);
    s.had = facts_of_swarm(s.spec, s.wanted);
    s.changed = s.spec != NULL ? facts_changed(s.had, s.wanted) : json_object();
    if (strcmp(name, "haproxy") == 0) { /* their names have the CA's sum, which is not known yet */
        (void)json_object_del(s.changed, "config /usr/local/etc/haproxy/haproxy.cfg");
        (void)json_object_del(s.changed, "config /usr/local/etc/haproxy/ca.crt");
    }
    /* Any deployment resumes an update that Swarm has paused. */
    s.restarts = json_object_size(s.changed) > 0 ||
                 names_contain("paused rollback_paused", s.update) ||
                 (names_contain(AGENTS, name) && strcmp(get("verb"), "rotate") == 0);
    return s;
}

/* ---- the difference ---- */

static const char *
shown(const char *value)
{
    return *value == '\0'              ? "(none)"
           : strlen(value) > SHOWN_MAX ? format("%.*s...", SHOWN_MAX, value)
                                       : value;
}

static const char *
difference(const char *name, const char *had, const char *wanted)
{
    const bool is_variable = strchr(name, ' ') == NULL && strcmp(name, "image") != 0;

    if (is_variable && (may_be_secret(name, had) || may_be_secret(name, wanted))) {
        return format("%s: %s",
                      name,
                      *had == '\0'      ? "is set"
                      : *wanted == '\0' ? "is removed"
                                        : "changes");
    }
    return format("%s: %s -> %s", name, shown(had), shown(wanted));
}

/* Several services may have the same change. */
static void
tell_once(const char *record, const char *text)
{
    static json_t *told;
    const char *whole = format("%s%s", record, text);

    told = told != NULL ? told : json_object();
    if (json_object_get(told, whole) == NULL) {
        (void)json_object_set_nocheck(told, whole, json_true());
        TELL("%s", whole);
    }
}

static void
tell_difference(const struct service *s)
{
    const json_t *deploy = json_object_get(s->compose, "deploy");
    const json_t *labels = json_object_get(s->spec, "Labels");
    const json_t *had_count = json_object_get(json_object_get(s->spec, "Mode"), "Replicated");
    const char *count = *fact(deploy, "replicas") != '\0' ? fact(deploy, "replicas") : "1";
    const char *name;
    const json_t *value;

    json_object_foreach(s->changed, name, value)
    {
        const char *had = fact(s->had, name);
        const char *wanted = fact(s->wanted, name);
        const char *what = policy_weakening(name, s->had, s->wanted);

        tell_once("swarm change=",
                  strcmp(had, wanted) == 0 ? "the stack's files have other variables"
                                           : difference(name, had, wanted));
        if (what != NULL) {
            tell_once("swarm weakening=", format("%s (%s)", what, difference(name, had, wanted)));
        }
    }
    for (char **list = items("PRIMARY_IP REPLICAS_IP READER_IPS WITNESS_IPS"); *list != NULL;
         list++) {
        const char *label = format("hawser.%s", *list);
        const char *wanted = fact(json_object_get(deploy, "labels"), label);

        if (json_object_get(labels, label) != NULL && strcmp(fact(labels, label), wanted) != 0) {
            tell_once("swarm change=", difference(*list, fact(labels, label), wanted));
        }
    }
    const char *had = format("%lld", (long long)picture_int(had_count, "Replicas"));

    if (had_count != NULL && strcmp(had, count) != 0) {
        TELL("swarm change=tasks of %s: %s -> %s", s->name, had, count);
    }
}

/* ---- members that cannot start ---- */

/* A task that fails gets the new specification at once, before Swarm has stopped another one. */
static bool
may_cure(const struct service *s, const struct absence *a)
{
    if (a->kind != ABSENCE_REJECTED && a->kind != ABSENCE_FAILS) {
        return false;
    }
    if (!is_settled(s)) {
        return json_object_size(s->changed) > 0;
    }
    return a->kind == ABSENCE_REJECTED        ? changes(s, "^(image|mount .*)$")
           : a->exit_status == EXIT_OLD_IMAGE ? changes(s, "^image$")
                                              : false;
}

/* Swarm needs three heartbeats to notice a lost node. The agents know it within a lease. */
static void
add_silence(struct absence *a)
{
    if (a->kind == ABSENCE_NONE && !names_contain(get("answering"), a->address)) {
        a->kind = ABSENCE_LOST;
        a->cause = "its agent does not answer";
    }
}

/* Without a primary there are no writes to protect, and the deployment may be what brings one. */
static void
refuse_second_stop(const struct swarm *swarm, const struct service *database)
{
    struct absence all[ABSENCES_MAX];
    const size_t n = absent_members(swarm, all);
    size_t n_voters = 0;
    size_t n_here = 0;
    size_t n_copies = 0;
    const char *away = "";

    for (struct absence *a = all; *get("head") != '\0' && a < all + n; a++) {
        add_silence(a);
        n_voters += a->is_voter;
        if (a->kind == ABSENCE_NONE || a->kind == ABSENCE_COMING || may_cure(database, a)) {
            n_here += a->is_voter;
            n_copies += a->is_voter && a->is_database;
        } else if (a->is_voter) {
            away = format("%s%s does not run: %s. ", away, a->who, a->cause);
        }
    }
    const size_t n_needed = strcmp(fact(database->had, "HA_SYNC"), "strict") == 0 ? 3 : 2;

    if (*away == '\0' || (n_here > n_voters / 2 + 1 && n_copies >= n_needed)) {
        return;
    }
    TELL("swarm danger=%sA restart of the other members would stop the writes", away);
}

/* ---- the way back ---- */

/* Swarm goes back to the specification before, so that one must be known to run. Agents of
 * another stack level may not read what the new ones have stored. */
static bool
may_go_back(const struct swarm *swarm, const struct service *s)
{
    const char *level =
        fact(json_object_get(json_object_get(s->compose, "deploy"), "labels"), "hawser.stack");
    struct absence all[ABSENCES_MAX];
    const size_t n = names_contain(AGENTS, s->name) ? absent_members(swarm, all)
                                                    : absent_gateways(swarm, s->name, all);

    for (size_t i = 0; i < n; i++) {
        if (all[i].kind == ABSENCE_REJECTED || all[i].kind == ABSENCE_FAILS) {
            return false;
        }
    }
    return is_settled(s) && *get("head") != '\0' &&
           strcmp(fact(json_object_get(s->spec, "Labels"), "hawser.stack"), level) == 0;
}

static void
tell_overlay(const struct swarm *swarm, const struct service *s)
{
    TELL("swarm overlay=  %s:\n    deploy:\n      labels: {hawser.form: \"%s\"%s}%s",
         s->name,
         facts_form(s->compose),
         strcmp(s->name, "database") == 0 ? format(", hawser.file: \"%s\"", get("kept")) : "",
         may_go_back(swarm, s) ? "\n      update_config: {failure_action: rollback}" : "");
}

static void
tell_trials(const struct service *s)
{
    const char *name;
    const json_t *value;

    TELL("swarm %s=%s", s->spec == NULL ? "new" : s->restarts ? "restarts" : "stays", s->name);
    json_object_foreach(s->wanted, name, value)
    {
        if (matches(name, "^mount ") && *fact(s->wanted, name) == '/') {
            TELL("swarm mounts.%s=%s", s->name, fact(s->wanted, name));
        }
    }
}

void
tell_plan(const struct swarm *swarm, const json_t *stack)
{
    const struct service database = compare(swarm, stack, "database");
    const bool serves = *get("head") != '\0';
    bool stops_members = false;

    for (char **name = items(AGENTS " " GATEWAYS); *name != NULL; name++) {
        const struct service s = compare(swarm, stack, *name);

        if (s.compose == NULL) {
            continue;
        }
        /* A repetition would make the unproven specification the one to go back to. */
        if (serves && strcmp(s.update, "updating") == 0 && json_object_size(s.changed) == 0) {
            TELL("swarm awaits=%s", s.name);
        } else if (serves && strcmp(s.update, "rollback_started") == 0) {
            TELL("swarm awaits_rollback=%s", s.name);
        }
        tell_difference(&s);
        tell_trials(&s);
        tell_overlay(swarm, &s);
        stops_members |= s.restarts && s.spec != NULL && names_contain(AGENTS, s.name);
    }
    if (stops_members) {
        refuse_second_stop(swarm, &database);
    }
}
