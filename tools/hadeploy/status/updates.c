/*
 * How far Swarm is with what it was given: the update of each service, and the job `declare`.
 */
#include <string.h>

#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hadeploy/hadeploy.h"

/* The tasks of the service that are to run. */
static json_t *
wanted_tasks(const struct swarm *swarm, const json_t *service)
{
    json_t *all = json_array();

    EACH(task, swarm->tasks) {
        if (same(picture_text(task, "ServiceID"), picture_text(service, "ID")) &&
            names_contain("running ready", picture_text(task, "DesiredState"))) {
            (void)json_array_append(all, task);
        }
    }
    return all;
}

/* Docker adds its defaults to a service's specification, and not to a task's. */
static json_t *
essentials(json_t *specification)
{
    json_t *facts = facts_of_swarm(json_pack("{s:O?}", "TaskTemplate", specification), NULL);

    put_text(facts, "image", picture_text(specification, "ContainerSpec.Image"));
    put_text(facts,
             FORM,
             format("%lld %zu",
                    (long long)picture_int(specification, "ForceUpdate"),
                    json_array_size(json_object_get(specification, "Networks"))));
    return facts;
}

static const char *
state_of_update(const struct swarm *swarm, const json_t *service)
{
    const char *state = picture_text(service, "UpdateStatus.State");
    bool is_replaced = !names_contain("updating rollback_started", state);
    bool all_run = true;

    EACH(task, wanted_tasks(swarm, service)) {
        is_replaced &= json_equal(essentials(below(task, "Spec")),
                                  essentials(below(service, "Spec.TaskTemplate"))) == 1;
        all_run &= same(picture_text(task, "Status.State"), "running");
    }
    return names_contain("paused rollback_paused", state) ? "paused"
           : !is_replaced                                 ? "updating"
           : all_run                                      ? "running"
                                                          : "replaced";
}

/* Whether a task of the job's newest run is in one of these states. */
static bool
has_job_task(const struct swarm *swarm, const char *states)
{
    const json_t *job = swarm_service(swarm, "declare");

    EACH(task, swarm->tasks) {
        if (job != NULL && same(picture_text(task, "ServiceID"), picture_text(job, "ID")) &&
            picture_int(task, "JobIteration.Index") ==
                picture_int(job, "JobStatus.JobIteration.Index") &&
            names_contain(states, picture_text(task, "Status.State"))) {
            return true;
        }
    }
    return false;
}

bool
is_declared(const struct swarm *swarm)
{
    return has_job_task(swarm, "complete");
}

static const char *
state_of_job(const struct swarm *swarm)
{
    if (is_declared(swarm)) {
        return "complete";
    }
    if (!has_job_task(swarm, "running failed")) {
        return "waiting";
    }
    return has_job_task(swarm, "ready preparing starting running") ? "running" : "failed";
}

/* On a node that is down, a task stays "running" for ever. */
static void
tell_occupied_nodes(const struct swarm *swarm, const json_t *service)
{
    EACH(task, swarm->tasks) {
        const char *node = picture_text(task, "NodeID");

        if (same(picture_text(task, "ServiceID"), picture_text(service, "ID")) &&
            names_contain("starting running", picture_text(task, "Status.State")) &&
            same(picture_text(swarm_find(swarm->nodes, "ID", node), "Status.State"), "ready")) {
            TELL("swarm occupies.%s=%s", picture_text(service, "Spec.Name"), node);
        }
    }
}

void
tell_updates(const struct swarm *swarm)
{
    TELL("swarm job=%s", state_of_job(swarm));
    EACH(service, swarm->services) {
        const char *name = picture_text(service, "Spec.Name");

        TELL("swarm update.%s=%s", name, state_of_update(swarm, service));
        tell_occupied_nodes(swarm, service);
        if (same(picture_text(service, "UpdateStatus.State"), "rollback_completed")) {
            TELL("swarm has_gone_back.%s=1", name);
        }
        EACH(task, wanted_tasks(swarm, service)) {
            if (names_contain("ready preparing starting", picture_text(task, "Status.State"))) {
                TELL("swarm starts.%s=1", name);
            }
        }
    }
}
