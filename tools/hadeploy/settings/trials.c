/*
 * The programs in the images say whether the variables are right, before anything is started. Only
 * a task gets the value of a Docker secret, and only a node has its HA_TLS_DIR, so for those
 * `haagent --check` runs as a service of one task.
 */
#include <string.h>

#include "agent/config/config.h"
#include "tools/hadeploy/deployment.h"

#define NO_PASSWORD "POSTGRES_PASSWORD=only-for-the-check"
#define TLS_DIR "/var/lib/hawser-tls"
#define NOT_RUN 3 /* the exit status of try_in_task when no task has run */

/* These mean nothing or something else inside a container. connections.c warns of balancing. */
static bool
is_left_out(const char *name)
{
    for (const struct owners_file *f = OWNERS_FILES; f->variable != NULL; f++) {
        if (same(f->variable, name)) {
            return true;
        }
    }
    return names_contain("POSTGRES_PRIMARY_NODE HA_TLS_DIR", name) ||
           (same(name, "PGPOOL_LOAD_BALANCE") && env_equals(name, "on"));
}

/* Docker takes the values from the script's environment, where `ps` does not show them. */
static json_t *
with_variables(json_t *words)
{
    size_t n;

    ADD(words, "-e", format("NODE_IP=%s", env_get("PRIMARY_IP")), "-e", NO_PASSWORD);
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL && !is_left_out(v->name) && *env_or_preset(v->name) != '\0') {
            ADD(words,
                "-e",
                env_is_set(v->name) ? v->name : format("%s=%s", v->name, env_or_preset(v->name)));
        }
    }
    if (!env_equals("HA_NODE_LABELS", "none")) {
        ADD(words, "-e", "HA_NODE_LABELS");
    }
    return words;
}

static json_t *
check_of_database(const struct deployment *d, const struct image *image)
{
    json_t *words =
        with_variables(QUESTION(check_database, image->here, format("%lld", least_memory(d))));
    const json_t *value;
    const char *name;

    /* After a forced recovery the list may be too short for HA_SYNC, which HA_JOIN permits. */
    if (picture_bool(d->status, "sync.is_suspended")) {
        ADD(words, "-e", format("HA_JOIN=%s", d->only_joins));
    }
    (void)json_array_extend(words, d->for_check);
    json_object_foreach(d->extras, name, value)
    {
        if (!matches(name, "^HA_")) {
            ADD(words, "-e", format("%s=%s", name, text_of(d->extras, name)));
        }
    }
    return words;
}

static json_t *
check_of_gateway(const struct image *image)
{
    json_t *words = with_variables(QUESTION(check_gateway, image->here));

    if (same(image->kind, "pgpool") && env_is_set("PGPOOL_NETWORK_PORT")) {
        ADD(words, "-e", format("PGPOOL_PORT=%s", env_get("PGPOOL_NETWORK_PORT")));
    }
    if (same(image->kind, "pgpool") && env_is_set("PGPOOL_USERS_FILE")) {
        ADD(words, "-e", "PGPOOL_USERS_FILE=/dev/stdin");
    }
    return words;
}

/* Each complaint gets the line of the first variable that it names. */
static void
pass_on(const struct outcome *answer)
{
    EACH_IN(line, lines_of(answer->text)) {
        TELL("print %s", line);
    }
    EACH_IN(line, lines_of(answer->complaint)) {
        const char *place = "";

        for (const char *at = line; *at != '\0' && *place == '\0';) {
            const size_t len = strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");

            place = env_place(format("%.*s", (int)len, at));
            at += len > 0 ? len : 1;
        }
        TELL("complain %s%s", *place != '\0' ? format("hawser: %s: ", place) : "", line);
    }
}

void
trials_of_variables(const struct deployment *d)
{
    TELL("doing checking the settings and the nodes");
    for (const struct image *image = d->images; image < d->images + d->n_images; image++) {
        if (!image_demand(image) || same(image->kind, "haproxy")) {
            continue;
        }
        const struct outcome answer =
            ask(format("variables.%s", image->kind),
                image == d->images ? check_of_database(d, image) : check_of_gateway(image));

        pass_on(&answer);
        if (answer.status > 0) {
            TELL("fault %s would not start with these settings. Correct the settings that the "
                 "error above lists",
                 image == d->images            ? "the databases"
                 : same(image->kind, "pgpool") ? "the gateway"
                                               : "PgBouncer");
        }
    }
    images_explain_missing(d);
}

/* The task plays the member with that address. */
static struct outcome
ask_task(const char *subject, const char *address, const char *image, json_t *options)
{
    const char *key = sum_of(subject, "", 0);
    json_t *words =
        QUESTION(try_in_task, format("%.4s", key), "--env", format("NODE_IP=%s", address));

    EACH_IN(name, split(MEMBERS)) {
        ADD(words, "--env", format("%s=%s", name, env_get(name)));
    }
    (void)json_array_extend(words, options);
    ADD(words, image, "/usr/sbin/haagent", "--check");
    return ask(format("trial.%s", key), words);
}

static void
tell_outcome(const char *subject, struct outcome answer)
{
    if (answer.status == NOT_RUN) {
        probes_record_failure();
        TELL("say note: %s: not checked, because the test task did not run. A mistake in these "
             "settings would appear only when the service starts",
             subject);
    } else if (answer.status > 0) {
        TELL("fault %s: %s%s", subject, answer.text, answer.complaint);
    }
}

static struct outcome
ask_here(const struct deployment *d, const char *subject, json_t *options)
{
    ADD(options, "--constraint", format("node.id==%s", picture_text(d->engine, "node")));
    return ask_task(subject, env_get("PRIMARY_IP"), d->images[0].here, options);
}

/* Tries the secrets that the databases have now, or else those of this deployment. */
static struct outcome
ask_of_secrets(const struct deployment *d, bool is_of_running)
{
    json_t *options = json_array();

    for (const struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        const char *name = is_of_running ? s->used : env_get(s->variable);

        if (*name != '\0') {
            ADD(options, "--secret", format("source=%s,target=%s,mode=0400", name, s->file));
            ADD(options, "--env", format("%s_FILE=/run/secrets/%s", s->of_agent, s->file));
        }
    }
    return ask_here(d, is_of_running ? "the running secrets" : "the secrets", options);
}

/* A cluster with a weak secret must be deployed or restored before that secret can be rotated. */
static bool
had_faulty_secrets(const struct deployment *d)
{
    if (service_of(d, "database") == NULL) {
        return d->restores || (*record_of(d, "cluster") != '\0' && !request.new_cluster);
    }
    const struct outcome answer = ask_of_secrets(d, true);

    await_answers();
    return answer.status > 0 && answer.status != NOT_RUN;
}

static void
try_secrets(const struct deployment *d)
{
    const bool is_check = request.command == CMD_CHECK;
    bool has_new_one = false;

    for (const struct docker_secret *s = d->secret; s < d->secret + SECRETS; s++) {
        has_new_one |= !env_equals(s->variable, s->used);
    }
    if (!has_new_one && !is_check) {
        return;
    }
    const struct outcome answer = ask_of_secrets(d, false);

    if (answer.status > 0 && answer.status != NOT_RUN && !is_check && had_faulty_secrets(d)) {
        TELL("warn the secrets: %s%s", answer.text, answer.complaint);
    } else {
        tell_outcome("the secrets", answer);
    }
}

static void
try_certificates(const struct deployment *d, const json_t *node)
{
    json_t *options = WORDS(
        "--constraint", format("node.hostname==%s", node_name_of(node)), "--env", NO_PASSWORD);
    const char *files = "CA ca.crt CERT tls.crt KEY tls.key";

    if (list_has(env_list(DATABASES), node_address(node))) {
        files = format("%s POSTGRES_CERT postgres.crt POSTGRES_KEY postgres.key", files);
    } else if (!d->has_witness || !names_contain(env_get("WITNESS_IPS"), node_address(node))) {
        return;
    }
    ADD(options,
        "--mount",
        format("type=bind,source=%s/node,target=" TLS_DIR ",readonly", env_get("HA_TLS_DIR")));
    for (const char *const *pair = list_items(split(files)); *pair != NULL; pair += 2) {
        ADD(options, "--env", format("HA_TLS_%s_FILE=" TLS_DIR "/%s", pair[0], pair[1]));
    }
    const char *subject = format("HA_TLS_DIR=%s on %s", env_get("HA_TLS_DIR"), node_name_of(node));

    tell_outcome(subject, ask_task(subject, node_address(node), d->images[0].reference, options));
}

/* A deployment tries only what is new or restarts, because it must not wait for a lost node. */
void
trials_in_tasks(const struct deployment *d)
{
    const bool tries_all = request.decision == DECIDE_CHECK || will_start(d, "database");

    try_secrets(d);
    if (env_is_set("NOTIFY_SECRET") && tries_all) {
        const char *subject = format("NOTIFY_SECRET=%s", env_get("NOTIFY_SECRET"));
        json_t *options =
            WORDS("--env",
                  NO_PASSWORD,
                  "--env",
                  "HA_NOTIFY_FILE=/run/secrets/notify",
                  "--secret",
                  format("source=%s,target=notify,mode=0400", env_get("NOTIFY_SECRET")));

        tell_outcome(subject, ask_here(d, subject, options));
    }
    EACH(node, env_is_set("HA_TLS_DIR") && tries_all ? d->swarm.nodes : NULL) {
        try_certificates(d, node);
    }
}
