/*
 * The job `declare` of declare.yml, which tells the agents the file's primary, members and tags.
 */
#include <stdlib.h>
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define FIRST_DOCKER_WITH_JOBS 25 /* that surely knows them in a stack file */
#define SECRET_FILE "HA_OPERATOR_SECRET_FILE=/run/secrets/operator_secret"

/* The job has none, so hactl runs in a member's container instead. */
bool
needs_certificate(void)
{
    return env_equals("HA_HTTP_CLIENT_CERT", "required");
}

/* The sum is of the job's file and of the variables there, but for those of one run. */
static const char *
sum_of_job(void)
{
    const char *file = part("declare.yml")->text;
    const char *values = "";

    for (const char *at = file; (at = strstr(at, "${")) != NULL; at++) {
        const char *name = format("%.*s", (int)strcspn(at + 2, ":-?}"), at + 2);

        values = format(
            "%s%s\n", values, names_contain("HACTL_* DECLARE_SUM", name) ? "" : env_get(name));
    }
    return sum_of(file, values, strlen(values));
}

bool
job_has_news(struct deployment *d)
{
    d->job_sum = sum_of_job();
    env_set("DECLARE_SUM", d->job_sum);
    return !same(d->job_sum, label_of(d, "declare", "hawser.words")) ||
           *picture_text(d->status, "cluster_id") == '\0' || !is_declared(&d->swarm);
}

bool
job_has_declared_primary(const struct deployment *d)
{
    const json_t *words = below(service_of(d, "declare"), "Spec.TaskTemplate.ContainerSpec.Args");

    return is_declared(&d->swarm) && env_equals("PRIMARY_IP", text_at(words, 1)) &&
           same(env_get_or("HA_DECLARATION", "0"), text_at(words, 3));
}

/* A job of the file joins the stack's network. An older engine lets the task of a removed job run
 * on, and that task would keep the network from being made anew. */
bool
job_is_in_file(const struct deployment *d)
{
    EACH(node, d->swarm.nodes) {
        const long major = strtol(picture_text(node, "Description.Engine.EngineVersion"), NULL, 10);

        if (major > 0 && major < FIRST_DOCKER_WITH_JOBS) {
            return false;
        }
    }
    return d->has_job && d->client >= FIRST_DOCKER_WITH_JOBS;
}

/* --env-add puts all variables into another order, and that alone is a change. */
static void
add_variables(const struct deployment *d, json_t *words, const json_t *job)
{
    json_t *wanted = json_object();
    const json_t *value;
    const char *name;

    put_text(wanted, "PRIMARY_IP", d->tasks_primary);
    put_text(wanted, "REPLICAS_IP", d->tasks_replicas);
    EACH_IN(at,
            split("READER_IPS HA_HTTP_PORT HA_NODE_LABELS HA_MEMBERS HACTL_PLANNED "
                  "HACTL_CONSENT_UNTIL")) {
        put_text(wanted, at, env_or_preset(at));
    }
    json_object_foreach(wanted, name, value)
    {
        if (job == NULL || !same(text_of(variables_of(job), name), text_of(wanted, name))) {
            ADD(words,
                job == NULL ? "--env" : "--env-add",
                format("%s=%s", name, template_escape(text_of(wanted, name))));
        }
    }
}

/* For a Docker that cannot use the job's file. */
void
job_deploy_apart(const struct deployment *d)
{
    const json_t *job = service_of(d, "declare");
    const char *had = text_of(
        json_array_get(below(job, "Spec.TaskTemplate.ContainerSpec.Secrets"), 0), "SecretName");
    const char *secret =
        format("source=%s,target=operator_secret,mode=0400", env_get("OPERATOR_SECRET"));
    const char *said = format("declare %s --number %s --wait --timeout 600",
                              env_get("PRIMARY_IP"),
                              env_get_or("HA_DECLARATION", "0"));
    const char *label = job == NULL ? "--label" : "--label-add";
    const char *image = d->images[0].reference;
    json_t *words = STEP_WORDS(change_service, job == NULL ? "create" : "update");

    if (same(request.resolve, "never") || strchr(image, '/') == NULL) {
        ADD(words, "--no-resolve-image");
    }
    ADD(words,
        label,
        format("hawser.words=%s", d->job_sum),
        label,
        format("hawser.stack=%d", STACK_LEVEL));
    add_variables(d, words, job);
    if (job == NULL) {
        ADD(words, "--name", of_stack("declare"), "--mode", "global-job", "--no-healthcheck");
        ADD(words, "--constraint", "node.labels.database!=false", "--read-only", "--cap-drop=ALL");
        ADD(words, label, format("com.docker.stack.namespace=%s", env_get("STACK")));
        ADD(words, "--env", SECRET_FILE, "--secret", secret, "--restart-condition=on-failure");
        ADD(words, "--restart-delay=5s", "--restart-max-attempts=5");
        ADD(words, "--entrypoint", "/usr/bin/tini -- /usr/bin/hactl", image);
        step(words_add(words, list_items(split(said))));
        return;
    }
    if (!env_equals("OPERATOR_SECRET", had)) {
        ADD(words, "--secret-rm", had, "--secret-add", secret);
        ADD(words, "--env-rm", "HA_CLUSTER_SECRET_FILE", "--env-add", SECRET_FILE);
    }
    ADD(words, "--image", image, "--args", said, of_stack("declare"));
    step(words);
}
