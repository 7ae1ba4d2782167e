/*
 * What a deployment will change and restart, and whether the cluster can afford that now.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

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

/* Docker adds a tag and a digest, and looks for a newer digest only if it is told to resolve. */
static bool
is_same_image(const struct swarm *swarm, const json_t *spec, const char *wanted)
{
    const char *had = picture_text(spec, "TaskTemplate.ContainerSpec.Image");
    const char *label = text_of(json_object_get(spec, "Labels"), "com.docker.stack.image");
    const char *tag = format("%.*s", (int)strcspn(had, "@"), had);
    const char *digest = had + strlen(tag);

    if (strcmp(request.resolve, "always") != 0 && strcmp(label, wanted) == 0) {
        return true;
    }
    if (strcmp(tag, wanted) != 0 && strcmp(tag, format("%s:latest", wanted)) != 0) {
        return strcmp(had, wanted) == 0;
    }
    const char *pulled = text_of(swarm->digests, wanted);

    return *digest == '\0' || strchr(pulled, '@') == NULL || strstr(pulled, digest) != NULL;
}

/* The cluster's CA comes from the cluster secret, and HAProxy has a copy of its certificate. */
static bool
is_restarted_by_rotation(const char *service)
{
    return names_contain(AGENTS, service) ||
           (same(service, "haproxy") && same(request.name, "cluster") && !env_is_set("HA_TLS_DIR"));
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
    if (is_same_image(swarm, s.spec, text_of(s.wanted, "image"))) {
        put_text(s.had, "image", text_of(s.wanted, "image"));
    }
    s.changed = s.spec != NULL ? facts_changed(s.had, s.wanted) : json_object();
    /* The names of both configs have one sum of both texts, so they change together. */
    (void)json_object_del(s.changed, "config " HAPROXY_CA);
    if (*request.ca == '\0') {
        (void)json_object_del(s.changed, "config " HAPROXY_CFG);
    }
    /* Any deployment resumes an update that Swarm has paused. */
    s.restarts = json_object_size(s.changed) > 0 ||
                 names_contain("paused rollback_paused", s.update) ||
                 (request.decision == DECIDE_ROTATE && is_restarted_by_rotation(name));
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

static const char *
number_at(const json_t *json, const char *path)
{
    return below(json, path) == NULL ? "" : format("%lld", (long long)picture_int(json, path));
}

static bool
add_if_different(struct plan *plan, const char *name, const char *had, const char *wanted)
{
    if (!same(had, wanted)) {
        put_text(plan->changes, difference(name, had, wanted), "");
    }
    return !same(had, wanted);
}

/* Two sums of the options tell a reader nothing. */
static void
add_options(struct plan *plan, const struct swarm *swarm, const struct service *s)
{
    const json_t *task = json_object_get(s->spec, "TaskTemplate");
    struct list networks = {0};
    bool is_named = false;

    EACH(attached, json_object_get(task, "Networks")) {
        const char *id = picture_text(attached, "Target");
        const char *name = picture_text(swarm_find(swarm->networks, "Id", id), "Name");

        list_add(&networks,
                 same(name, of_stack("default")) || same(name, local_network()) ? "" : name);
    }
    if (names_contain(GATEWAYS, s->name) && swarm->networks != NULL) {
        is_named = add_if_different(plan,
                                    "HAWSER_NETWORKS",
                                    list_join(list_sorted(networks), " "),
                                    list_join(env_list("HAWSER_NETWORKS"), " "));
    }
    is_named |= add_if_different(plan,
                                 "memory limit in bytes",
                                 number_at(task, "Resources.Limits.MemoryBytes"),
                                 picture_text(s->compose, "deploy.resources.limits.memory"));
    is_named |= add_if_different(plan,
                                 "size limit of each log file",
                                 picture_text(task, "LogDriver.Options.max-size"),
                                 picture_text(s->compose, "logging.options.max-size"));
    if (!is_named) {
        put_text(
            plan->changes, format("options of the service %s in the stack files", s->name), "");
    }
}

static void
add_difference(struct plan *plan, const struct swarm *swarm, const struct service *s)
{
    const json_t *deploy = json_object_get(s->compose, "deploy");
    const json_t *labels = json_object_get(s->spec, "Labels");
    const json_t *had_count = json_object_get(json_object_get(s->spec, "Mode"), "Replicated");
    const char *replicas = *text_of(deploy, "replicas") != '\0' ? text_of(deploy, "replicas") : "1";
    const json_t *in_effect =
        *text_of(labels, DEFAULTS_LABEL) != '\0' ? s->had : former_defaults_added(s->had);
    const char *name;
    const json_t *value;

    plan->changes_access |=
        changes(s, "PGBACKREST_REPO1_(CIPHER|S3|SFTP|STORAGE|AZURE|GCS|TYPE)") &&
        !changes(s, "^HA_BACKUP$");
    json_object_foreach(s->changed, name, value)
    {
        const char *had = text_of(s->had, name);
        const char *wanted = text_of(s->wanted, name);
        /* protection.c judges these two, which also depend on the members. */
        const char *what = names_contain("HA_SYNC HA_FAILOVER", name)
                               ? NULL
                               : policy_weakening(name, in_effect, s->wanted);

        if (same(name, FORM)) {
            add_options(plan, swarm, s);
        } else if (same(name, "config " HAPROXY_CFG)) {
            put_text(plan->changes, "the configuration of HAProxy, or its CA certificates", "");
        } else if (!add_if_different(plan, name, had, wanted)) {
            put_text(plan->changes, "the list of variables in the stack files", "");
        }
        if (what != NULL) {
            put_text(
                plan->weakenings, format("%s (%s)", what, difference(name, had, wanted)), name);
        }
    }
    EACH_IN(list, split("PRIMARY_IP REPLICAS_IP READER_IPS WITNESS_IPS")) {
        const char *label = format("hawser.%s", list);
        const char *wanted = text_of(json_object_get(deploy, "labels"), label);

        if (json_object_get(labels, label) != NULL) {
            (void)add_if_different(plan, list, text_of(labels, label), wanted);
        }
    }
    if (had_count != NULL && !same(text_of(deploy, "mode"), "global")) {
        (void)add_if_different(plan,
                               format("number of tasks of %s", s->name),
                               number_at(had_count, "Replicas"),
                               replicas);
    }
}

/* ---- members that cannot start ---- */

/* A task that fails gets the new specification at once, before Swarm has stopped another one. */
static bool
may_cure(const struct service *s, const struct absence *a)
{
    if (a->kind != ABSENCE_REJECTED && a->kind != ABSENCE_FAILS) {
        return a->kind == ABSENCE_STOPPED;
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
add_silence(const struct swarm *swarm, struct absence *a)
{
    if (a->kind == ABSENCE_NONE && !list_has(swarm->answering, a->address)) {
        a->kind = ABSENCE_LOST;
        a->cause = "its agent does not respond";
    }
}

/* Without a primary there are no writes to protect, and the deployment may be what brings one. */
static const char *
danger_of_second_stop(const struct swarm *swarm, const struct service *database)
{
    struct absence all[ABSENCES_MAX];
    const size_t n = absent_members(swarm, all);
    size_t n_voters = 0;
    size_t n_here = 0;
    size_t n_copies = 0;
    const char *away = "";

    for (struct absence *a = all; *swarm->head != '\0' && a < all + n; a++) {
        add_silence(swarm, a);
        a->is_voter &= !list_has(swarm->expelled, a->address);
        n_voters += a->is_voter;
        if (a->kind == ABSENCE_NONE || a->kind == ABSENCE_COMING || may_cure(database, a)) {
            n_here += a->is_voter;
            n_copies += a->is_voter && a->is_database;
        } else if (a->is_voter) {
            away = format("%s%s is not running: %s. ", away, a->who, a->cause);
        }
    }
    const size_t n_needed = strcmp(text_of(database->had, "HA_SYNC"), "strict") == 0 ? 3 : 2;

    if (*away == '\0' || (n_here > n_voters / 2 + 1 && n_copies >= n_needed)) {
        return "";
    }
    return format("%sRestarting the other members would stop writes", away);
}

/* ---- the way back ---- */

/* Swarm goes back to the specification before, so that one must be known to run. Agents of
 * another stack level may not read what the new ones have stored. */
static bool
may_go_back(const struct swarm *swarm, const struct service *s)
{
    const char *level =
        text_of(json_object_get(json_object_get(s->compose, "deploy"), "labels"), "hawser.stack");
    struct absence all[ABSENCES_MAX];
    const size_t n = names_contain(AGENTS, s->name) ? absent_members(swarm, all)
                                                    : absent_gateways(swarm, s->name, all);

    for (size_t i = 0; i < n; i++) {
        if (all[i].kind == ABSENCE_REJECTED || all[i].kind == ABSENCE_FAILS) {
            return false;
        }
    }
    return is_settled(s) && *swarm->head != '\0' &&
           strcmp(text_of(json_object_get(s->spec, "Labels"), "hawser.stack"), level) == 0;
}

static json_t *
directories_of(const struct service *s)
{
    json_t *all = json_array();
    const char *name;
    json_t *value;

    json_object_foreach(s->wanted, name, value)
    {
        if (matches(name, "^mount ") && *text_of(s->wanted, name) == '/') {
            ADD(all, template_unescape(json_string_value(value)));
        }
    }
    return all;
}

static void
list_if(bool is_listed, struct list *list, const struct service *s)
{
    list_add(list, is_listed ? s->name : "");
}

struct plan
plan_make(const struct swarm *swarm, json_t *stack)
{
    struct plan p = {.changes = json_object(),
                     .weakenings = json_object(),
                     .mounts = json_object(),
                     .danger = ""};
    const json_t *texts = compose_as_texts(stack);
    const struct service database = compare(swarm, texts, "database");
    const bool serves = *swarm->head != '\0';

    EACH_IN(name, split(AGENTS " " GATEWAYS " firewall")) {
        const struct service s = compare(swarm, texts, name);

        if (s.compose == NULL) {
            continue;
        }
        /* A repetition would make the unproven specification the one to go back to. */
        list_if(serves && same(s.update, "updating") && json_object_size(s.changed) == 0,
                &p.awaits,
                &s);
        list_if(serves && same(s.update, "rollback_started"), &p.awaits_rollback, &s);
        list_if(true, s.spec == NULL ? &p.added : s.restarts ? &p.restarts : &p.stays, &s);
        list_if(s.spec == NULL || changes(&s, "^image$"), &p.new_images, &s);
        /* One node without the image must not take the new rules away from all others. */
        list_if(!same(name, "firewall") && may_go_back(swarm, &s), &p.goes_back, &s);
        add_difference(&p, swarm, &s);
        (void)json_object_set_new(p.mounts, s.name, directories_of(&s));
    }
    if (list_has(p.restarts, "database") || list_has(p.restarts, "witness")) {
        p.danger = danger_of_second_stop(swarm, &database);
    }
    return p;
}
