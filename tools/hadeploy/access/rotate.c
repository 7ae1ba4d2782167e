/*
 * `rotate NAME`, in the three steps of docs/guide/security.md.
 *
 * The Docker config STACK_rotation says what is rotated, from which secret to which, and the
 * databases' service shows the step. So the same command continues, on any manager.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define LAST_STEP 3
/* Exit statuses of `hactl status` beside a primary. */
#define NO_FAILOVER 5
#define WRITES_FAIL 6

struct rotation {
    struct docker_secret *secret;
    const char *from;
    const char *to;
    bool is_begun;
    bool goes_one_step;
    int health; /* that the cluster must have again after each step */
};

static const char *
used_at(const struct rotation *r, long at)
{
    return at < 2 ? r->from : r->to;
}

static const char *
accepted_at(const struct rotation *r, long at)
{
    return at == 1 ? r->to : at == 2 ? r->from : "";
}

static struct rotation
find_rotation(struct deployment *d)
{
    const char *const *begun = list_items(split(record_of(d, "rotation")));
    struct rotation r = {.secret = d->secret,
                         .is_begun = split(record_of(d, "rotation")).n == 3,
                         .goes_one_step = request.step};

    while (!same(request.name, r.secret->purpose)) {
        if (++r.secret == d->secret + SECRETS) {
            DIE("rotate %s: unknown secret. Choose one of: %s", request.name, secrets_purposes(""));
        }
    }
    /* The next generation of one would be taken for that of the other. */
    if (d->pcp_is_superuser && names_contain("pcp superuser", request.name)) {
        DIE("PCP_PASS_SECRET is the superuser's secret, so neither can be rotated. First set "
            "PCP_PASS_SECRET to a separate Docker secret, and deploy");
    }
    if (!stack_runs(d)) {
        DIE("the stack %s is not running. First run: %s", env_get("STACK"), command_line("deploy"));
    }
    if (r.is_begun && !same(request.name, begun[0])) {
        DIE("another rotation is in progress. Finish it first with: %s",
            command_line(format("rotate %s", begun[0])));
    }
    r.from = r.is_begun ? begun[1] : r.secret->used;
    r.to =
        r.is_begun
            ? begun[2]
            : format("%s.%ld", r.secret->first, secrets_newest_generation(d, r.secret->first) + 1);
    return r;
}

/* Each step deploys the stack, which must not exchange its gateway on the way. */
static void
demand_same_gateways(const struct deployment *d)
{
    EACH_IN(name, d->gateways) {
        const json_t *mode = below(service_of(d, name), "Spec.Mode");

        if (below(mode, "Global") == NULL && picture_int(mode, "Replicated.Replicas") == 0) {
            DIE("the stack does not run the gateway %s. Add the same --gateway option that you use "
                "with deploy",
                name);
        }
    }
}

/* Roles are replicated, and the servers of one site verify those of the other. With certificates
 * of its own, a site shows the other one nothing that is derived from the cluster secret. */
static void
keep_sites_in_step(const struct deployment *d, struct rotation *r)
{
    const bool is_shared = names_contain("superuser replication pooler", request.name) ||
                           (same(request.name, "cluster") && !env_is_set("HA_TLS_DIR"));

    if (!is_shared || request.undo || (!env_is_set("STANDBY_OF") && !env_is_set("HA_OTHER_SITE"))) {
        return;
    }
    if (*request.from == '\0' && !has_secret(d, r->to)) {
        DIE("both sites need the same %s secret. Put the new value into a file, and use --from "
            "FILE at both sites (docs/guide/disaster-recovery.md)",
            request.name);
    }
    r->goes_one_step = true;
    TELL("say note: complete each step at both sites before you start the next one. Begin with the "
         "site that accepts writes");
}

static int
step_there(const struct rotation *r)
{
    for (int at = 0; at <= LAST_STEP; at++) {
        if (same(r->secret->used, used_at(r, at)) && same(r->secret->other, accepted_at(r, at))) {
            return at;
        }
    }
    DIE("an interrupted rotation from the secret %s to %s cannot continue, because the databases' "
        "secrets were changed in the meantime: they now use %s. Before you start a new rotation, "
        "discard the record of the old one with: docker config rm %s",
        r->from,
        r->to,
        r->secret->used,
        of_stack("rotation"));
}

static bool
changes_ca(void)
{
    return same(request.name, "cluster") && !env_is_set("HA_TLS_DIR");
}

/* A step that is complete restarts nothing when it is deployed again. */
static void
deploy_step(const struct deployment *d, const struct rotation *r, int at)
{
    static const char *const MEANS[] = {"only the old secret is valid",
                                        "all services accept the new secret",
                                        "all services use the new secret",
                                        "the old secret is no longer accepted"};

    TELL("say %s secret, step %d of 3: %s", request.name, at, MEANS[at]);
    STEP(enter_rotation_step, format("%d", at), r->secret->variable, used_at(r, at));
    if (!request.force) {
        STEP(wait_for_replay);
    }
    STEP(deploy_in_turn, list_join(agent_services(d), " "));
    STEP(wait_settled, format("%d", r->health));
    deploy_all(d);
    EACH_IN(name, d->gateways) {
        STEP(wait_updated, name, "running");
    }
    /* Step 2 has the same two CAs as step 1. */
    if (changes_ca() && at != 2 && has_secret(d, of_stack("ca"))) {
        STEP(renew_ca);
    }
}

static void
undo(const struct deployment *d, struct rotation *r)
{
    if (!r->is_begun) {
        DIE("no rotation is in progress, so there is nothing to undo");
    }
    if (step_there(r) > 1 && !same(request.name, "superuser")) {
        DIE("%s is already in use, so the rotation cannot be undone. Finish it with '%s', then "
            "rotate again",
            r->to,
            command_line(format("rotate %s", request.name)));
    }
    r->health = NO_FAILOVER;
    deploy_step(d, r, 0);
    if (has_secret(d, r->to)) {
        STEP(remove, "secret", r->to);
    }
    STEP(remove, "config", of_stack("rotation"));
    TELL("say the %s secret is %s again, and %s was removed", request.name, r->from, r->to);
}

static void
finish(const struct deployment *d, const struct rotation *r)
{
    int at = step_there(r);

    if (!r->is_begun && changes_ca()) {
        STEP(announce_new_ca);
    }
    if (!r->is_begun) { /* of two who begin at once, one fails here */
        STEP(create_record, "rotation", format("%s %s %s", request.name, r->from, r->to));
    }
    if (has_secret(d, r->to)) {
        TELL("say continuing the rotation to %s%s",
             r->to,
             *request.from != '\0' ? ", which already exists, so --from is not read again" : "");
    } else {
        STEP(create_secret, r->to, request.from);
    }
    if (at > 0) {
        deploy_step(d, r, at); /* it may have been interrupted */
    }
    while (at < LAST_STEP) {
        /* No part of the stack logs in as the superuser, so none needs two passwords. */
        at = same(request.name, "superuser") ? LAST_STEP : at + 1;
        deploy_step(d, r, at);
        if (r->goes_one_step && at < LAST_STEP) {
            TELL("say the old and the new secret are both valid. For the next step, run this "
                 "command again");
            return;
        }
    }
    STEP(remove, "config", of_stack("rotation"));
    TELL("say the %s secret is %s now, and %s is no longer accepted; %s needs no change",
         request.name,
         r->to,
         r->from,
         basename(request.env_file));
}

void
decide_rotate(struct deployment *d)
{
    d->keeps_images = true;
    prepare_deployment(d);
    struct rotation r = find_rotation(d);
    const bool has_primary = d->health == 0 || d->health == NO_FAILOVER || d->health == WRITES_FAIL;

    demand_same_gateways(d);
    keep_sites_in_step(d, &r);
    deploy_check(d);
    if (*request.stage != '\0') {
        const long at = request.rotation_step;

        env_set(r.secret->variable, used_at(&r, at));
        r.secret->other = accepted_at(&r, at);
        deploy_stage(d);
    }
    if (*request.from != '\0') {
        STEP(check_new_secret, d->images[0].here, r.secret->of_agent);
    }
    if (!has_primary && !r.is_begun) {
        DIE("the cluster has no primary, so the rotation was not started. To find the cause, run: "
            "%s",
            command_line("status"));
    }
    r.health = has_primary ? d->health : NO_FAILOVER;
    if (request.undo) {
        undo(d, &r);
    } else {
        finish(d, &r);
    }
}
