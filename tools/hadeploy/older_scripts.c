/*
 * The deploy/hawser of 0.2.0 to 0.4.0 runs the hadeploy of the image that it deploys, and decides
 * the rest by itself. Its files follow the variables with a NUL between them.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/config/config.h"
#include "base/level.h"
#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hadeploy/hadeploy.h"

static void
tell_each(const char *record, char **all)
{
    for (; *all != NULL; all++) {
        TELL("%s%s", record, *all);
    }
}

static void
answer_files(char *text, size_t size)
{
    const size_t env_size = strtoul(get("env_size"), NULL, 10);
    size_t n;

    REQUIRE(env_size < size && text[env_size] == 0, "a NUL is between the files");
    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL) {
            TELL("preset %s=%s", v->name, v->preset != NULL ? v->preset : "");
        }
    }
    (void)read_files(text, env_size, text + env_size + 1, size - env_size - 1);
    (void)check_stack_name();
    check_values();
    TELL("gateway %s", get("gateway"));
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
    json_t **parts[] = {&swarm->services, &swarm->nodes, &swarm->tasks};

    for (size_t i = 0; i < HA_COUNT_OF(parts); i++) {
        *parts[i] = at < end ? json_loads(at, 0, NULL) : NULL;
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

    tell_each("swarm awaits=", items(plan.awaits));
    tell_each("swarm awaits_rollback=", items(plan.awaits_rollback));
    tell_each("swarm new=", items(plan.added));
    tell_each("swarm restarts=", items(plan.restarts));
    tell_each("swarm stays=", items(plan.stays));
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
             same(key, "database") ? format(", hawser.file: \"%s\"", get("kept")) : "",
             names_contain(plan.goes_back, key)
                 ? "\n      update_config: {failure_action: rollback}"
                 : "");
    }
}

bool
answer_older_script(const char *verb, char *at, char *end)
{
    struct swarm swarm = {0};

    if (same(verb, "files")) {
        answer_files(at, (size_t)(end - at));
    } else if (same(verb, "room")) {
        tell_each("port ", items(check_others_ports()));
        check_connections(at);
    } else if (same(verb, "status")) {
        answer_status(json_loads(at, 0, NULL));
    } else if (same(verb, "tasks")) {
        (void)read_swarm(&swarm, at, end);
        tell_tasks(&swarm);
    } else if (same(verb, "plan")) {
        answer_plan(&swarm, read_swarm(&swarm, at, end), end);
    } else if (!same(verb, "members") && !same(verb, "labels")) {
        return false;
    } else if (find_members() && same(verb, "labels")) {
        tell_each("label ", lines_of(find_labels()));
    }
    return true;
}
