/*
 * The deploy/hawser of 0.2.0 to 0.4.0 runs the hadeploy of the image that it deploys, and decides
 * the rest by itself. What it knows comes as variables in small letters, and its files follow the
 * variables with a NUL between them. Later scripts use only an image of their own PROTOCOL.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/config/config.h"
#include "base/level.h"
#include "base/text.h"
#include "tools/hadeploy/deployment.h"

static void
tell_each(const char *record, struct list all)
{
    EACH_IN(text, all) {
        TELL("%s%s", record, text);
    }
}

static void
answer_files(char *text, size_t size)
{
    const size_t env_size = strtoul(env_get("env_size"), NULL, 10);
    size_t n;

    REQUIRE(env_size < size && text[env_size] == 0, "a NUL is between the files");
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL) {
            TELL("preset %s=%s", v->name, v->preset != NULL ? v->preset : "");
        }
    }
    (void)read_files(text, env_size, text + env_size + 1, size - env_size - 1);
    (void)check_stack_name();
    check_values(split(env_get("services")));
    TELL("gateway %s", request_word(&request.gateway));
    tell_each("kept ", lines_of(keep_settable()));
}

static void
answer_status(const json_t *status)
{
    const char *loss = status_loss(status);

    tell_status(status);
    if (loss != NULL) {
        TELL("seen loss=%s", loss);
    }
    if (picture_int(status, "level.in_force") >= LEVEL_POSITION) {
        TELL("seen takes_list=1");
    }
}

/* Returns what follows the three answers of Docker. */
static const char *
read_swarm(struct swarm *swarm, const char *at, const char *end)
{
    json_t **answers[] = {&swarm->services, &swarm->nodes, &swarm->tasks};

    for (size_t i = 0; i < HA_COUNT_OF(answers); i++) {
        *answers[i] = at < end ? json_loads(at, 0, NULL) : NULL;
        at += at < end ? strlen(at) + 1 : 0;
    }
    return at;
}

static void
answer_plan(const struct swarm *swarm, const char *at, const char *end)
{
    json_t *stack = NULL;
    const json_t *value;
    const char *key;

    for (; at < end; at += strlen(at) + 1) {
        stack = compose_add(stack, at);
    }
    stack = compose_as_texts(compose_filled(stack));
    const struct plan plan = plan_make(swarm, stack);

    tell_each("swarm awaits=", plan.awaits);
    tell_each("swarm awaits_rollback=", plan.awaits_rollback);
    tell_each("swarm new=", plan.added);
    tell_each("swarm restarts=", plan.restarts);
    tell_each("swarm stays=", plan.stays);
    tell_each("swarm danger=", lines_of(plan.danger));
    json_object_foreach(plan.changes, key, value)
    {
        TELL("swarm change=%s", key);
    }
    json_object_foreach(plan.weakenings, key, value)
    {
        TELL("swarm weakening=%s", key);
    }
    json_object_foreach(plan.mounts, key, value)
    {
        for (size_t i = 0; i < json_array_size(value); i++) {
            TELL("swarm mounts.%s=%s", key, text_at(value, i));
        }
        TELL("swarm overlay=  %s:\n    deploy:\n      labels: {hawser.form: \"%s\"%s}%s",
             key,
             facts_form(below(stack, format("services.%s", key))),
             same(key, "database") ? format(", hawser.file: \"%s\"", env_get("kept")) : "",
             list_has(plan.goes_back, key) ? "\n      update_config: {failure_action: rollback}"
                                           : "");
    }
}

/* From the lines "name address label-of-database" and "node label=value". Each label becomes a
 * node of its own without an address. */
static json_t *
read_nodes(void)
{
    json_t *nodes = json_array();

    EACH_IN(line, lines_of(env_get("nodes"))) {
        json_t *node = json_object();

        put_text(mapping_at(node, "Description"), "Hostname", list_item(split(line), 0));
        put_text(mapping_at(node, "Status"), "Addr", list_item(split(line), 1));
        put_text(mapping_at(node, "Spec.Labels"), "database", list_item(split(line), 2));
        (void)json_array_append_new(nodes, node);
    }
    EACH_IN(line, lines_of(env_get("labels"))) {
        json_t *node = json_object();
        char *label = format("%s", line);

        put_text(mapping_at(node, "Description"), "Hostname", strsep(&label, " "));
        (void)json_object_set_new(
            mapping_at(node, "Spec"), "Labels", compose_list_as_mapping(WORDS(label)));
        (void)json_array_append_new(nodes, node);
    }
    return nodes;
}

static struct swarm
read_variables(void)
{
    struct swarm swarm = {.nodes = read_nodes(),
                          .digests = json_object(),
                          .head = env_get("head"),
                          .answering = split(env_get("answering")),
                          .expelled = split(env_get("expelled"))};

    EACH_IN(field, split("env_file env_py gateway resolve")) {
        (void)request_take(field, env_get(field));
    }
    (void)request_take("decision", env_get("verb"));
    for (char **entry = environ; *entry != NULL; entry++) {
        char *value = format("%s", *entry);
        const char *name = strsep(&value, "=");

        if (value != NULL && text_begins(name, "digests.")) {
            put_text(swarm.digests, name + strlen("digests."), value);
        }
    }
    return swarm;
}

bool
answer_older_script(const char *verb, char *at, char *end)
{
    if (!names_contain("files room status tasks plan members labels", verb)) {
        return false;
    }
    struct swarm swarm = read_variables();

    if (same(verb, "files")) {
        answer_files(at, (size_t)(end - at));
    } else if (same(verb, "room")) {
        tell_each("port ", check_others_ports(lines_of(env_get("ports"))));
        check_connections(at,
                          env_get("control"),
                          strtoul(env_get("n_pgpools"), NULL, 10),
                          (struct pgpools){strtoul(env_get("had_pgpools"), NULL, 10),
                                           env_get("had_children"),
                                           env_get("had_read_port"),
                                           env_get("had_read_sessions")});
    } else if (same(verb, "status")) {
        answer_status(json_loads(at, 0, NULL));
    } else if (same(verb, "tasks")) {
        (void)read_swarm(&swarm, at, end);
        tell_tasks(&swarm);
    } else if (same(verb, "plan")) {
        answer_plan(&swarm, read_swarm(&swarm, at, end), end);
    } else if (find_members(&swarm, env_get("in_place")) && same(verb, "labels")) {
        tell_each("label ", find_labels(&swarm));
    }
    return true;
}
