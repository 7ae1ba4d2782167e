/*
 * The update of a cluster whose level is below LEVEL_OLDEST_RUN. New agents start no PostgreSQL
 * until no old agent runs (agent/core/upgrade/migration.h), so all members stop first.
 *
 * The Docker config STACK_migration exists from the owner's consent until the cluster has a primary
 * again. It lets a repeated command continue while no agent answers, and records whether the pause
 * of the cluster is ours.
 */
#include "base/level.h"
#include "tools/hadeploy/deployment.h"

#define RECORD "migration"
#define OUR_PAUSE "paused"

bool
migration_is_begun(const struct deployment *d)
{
    return *request.restore_to == '\0' && *record_of(d, RECORD) != '\0';
}

static bool
has_primary(const struct deployment *d)
{
    return *d->swarm.head != '\0';
}

/* The status of the build a9e51624 has no level. */
static bool
is_cluster_old(const struct deployment *d)
{
    if (*picture_text(d->status, "cluster_id") != '\0') {
        return picture_int(d->status, "level.in_force") < LEVEL_OLDEST_RUN;
    }
    return migration_is_begun(d) || rollback_has_old_image(d);
}

void
migration_plan(struct deployment *d)
{
    const bool has_new_image =
        list_has(d->plan.new_images, "database") ||
        (list_has(d->plan.new_images, "witness") && service_of(d, "witness") != NULL);

    d->migrates = stack_runs(d) && is_ours(d, "database") && *request.restore_to == '\0' &&
                  has_new_image && is_cluster_old(d);
    if (d->migrates && request.decision == DECIDE_ROTATE) {
        DIE("the cluster must be updated before a rotation, so nothing was changed. First run: %s",
            command_line("update"));
    }
    d->needs_restart &= !d->migrates;
    if (d->migrates || migration_is_begun(d)) {
        d->plan.goes_back = (struct list){0}; /* the previous image might not start again */
        env_export("HACTL_PLANNED", "1");     /* the missing primary is no reason for a failover */
    }
}

/* ---- whether it can finish ---- */

static bool
is_run_by_stack(const struct deployment *d, const char *address)
{
    return list_has(running_list(d, service_of(d, "witness") != NULL ? MEMBERS : DATABASES),
                    address);
}

/* The new agents would wait for such a member without end. */
static void
refuse_members_of_others(const struct deployment *d)
{
    EACH(member, below(d->status, "members")) {
        const char *address = picture_text(member, "address");

        if (picture_bool(member, "is_fresh") && !is_run_by_stack(d, address) &&
            picture_int(member, "level_highest") < LEVEL_OLDEST_RUN) {
            TELL("fault the member %s runs outside the stack %s, so this command cannot stop it, "
                 "and the new agents would wait for it. Stop that member, and start it with "
                 "the new release after this command: %s",
                 address,
                 env_get("STACK"),
                 command_again("--force"));
        }
    }
}

static const char *
missing_members(const struct deployment *d)
{
    struct absence all[ABSENCES_MAX];
    const size_t n = absent_members(&d->swarm, all);
    struct list missing = {0};

    for (const struct absence *a = all; a < all + n; a++) {
        const bool is_silent = has_primary(d) && !list_has(d->swarm.answering, a->address);

        if (list_has(d->swarm.expelled, a->address)) {
            continue;
        }
        if (a->kind == ABSENCE_LOST || a->kind == ABSENCE_HELD || is_silent) {
            list_add(&missing,
                     format("%s is not running: %s",
                            a->who,
                            a->kind != ABSENCE_NONE ? a->cause : "its agent does not respond"));
        }
    }
    return list_join(missing, "; ");
}

/* Once the members are stopped, only the new release brings the cluster back. */
static bool
has_stopped_writes(const struct deployment *d)
{
    return migration_is_begun(d) && !has_primary(d);
}

void
migration_judge(const struct deployment *d)
{
    refuse_members_of_others(d);
    if (has_stopped_writes(d)) {
        TELL("note an earlier command has begun to stop the members, so this one continues that "
             "update");
        return;
    }
    TELL("note the cluster uses a protocol version (level) below %d, so it cannot be updated one "
         "machine at a time. All members stop, and then start with the new release. Writes stop "
         "briefly, and you cannot roll back this update",
         LEVEL_OLDEST_RUN);
    if (!has_primary(d) || *picture_text(d->status, "raft.leader") == '\0') {
        refuse_unless_forced(
            "the cluster has no primary or no majority, so the update might not finish",
            "First repair the cluster with the deploy directory of its current release");
    } else if (*missing_members(d) != '\0') {
        refuse_unless_forced(
            format("%s. The update might not finish without every member", missing_members(d)),
            "First start the missing member, or remove it from the cluster");
    }
}

/* ---- the steps ---- */

void
migration_demand_consent(const struct deployment *d)
{
    if (!has_stopped_writes(d)) {
        STEP(demand_consent, "this update stops writes, and cannot be rolled back");
    }
}

/* Under a pause the primary stays the primary, and it stops while the standbys can still receive
 * its last commits (docs/guide/power-cut.md). */
static void
stop_members(const struct deployment *d, bool pauses)
{
    if (pauses) {
        STEP(pause_for_migration);
    }
    EACH(node, has_primary(d) ? d->swarm.nodes : NULL) {
        if (same(node_address(node), d->swarm.head) && node_is_ready(node)) {
            STEP(stop_primary, picture_text(node, "ID"));
        }
    }
    STEP(stop_members,
         STOPPED_CONSTRAINT,
         service_of(d, "witness") != NULL ? "database witness" : "database");
}

/* The job is deployed afterwards, because a paused cluster cannot move its primary. */
void
migration_deploy(const struct deployment *d)
{
    const bool pauses = d->migrates && has_primary(d) && !picture_bool(d->status, "is_paused");
    const char *had = record_of(d, RECORD);
    const char *wanted = pauses ? OUR_PAUSE : text_or(had, "stopped");

    if (!d->migrates && !migration_is_begun(d)) {
        return;
    }
    if (!same(had, wanted)) {
        if (*had != '\0') {
            STEP(remove, "config", of_stack(RECORD));
        }
        STEP(create_record, RECORD, wanted);
    }
    if (d->migrates) {
        stop_members(d, pauses);
    }
    EACH_IN(name, list_plus(agent_services(d), d->gateways)) {
        if (!same(name, "haproxy")) { /* which needs the CA of agents that run */
            STEP(deploy_stage, name);
        }
    }
    STEP(finish_migration, same(wanted, OUR_PAUSE) ? "resume" : "");
    STEP(remove, "config", of_stack(RECORD));
}
