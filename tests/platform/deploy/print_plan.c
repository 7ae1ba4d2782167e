/*
 * Prints what plan_make() returns, as JSON, for plans.py. The standard input is a JSON object with
 * Swarm's answers, the texts of the compose files, and the variables.
 */
#include "tools/hadeploy/deployment.h"

/* The linker puts it in the place of hadeploy's main(). */
int print_plan(void) __asm__("__wrap_main");

static json_t *
as_json(struct list list)
{
    return words_add(json_array(), list_items(list));
}

int
print_plan(void)
{
    json_t *given = json_loadf(stdin, 0, NULL);
    const struct swarm swarm = {.services = below(given, "services"),
                                .nodes = below(given, "nodes"),
                                .tasks = below(given, "tasks"),
                                .digests = below(given, "digests"),
                                .head = text_of(given, "head"),
                                .answering = split(text_of(given, "answering"))};
    json_t *stack = NULL;
    json_t *value;
    const char *name;

    json_object_foreach(below(given, "variables"), name, value)
    {
        env_set(name, json_string_value(value));
    }
    (void)request_take("resolve", text_of(given, "resolve"));
    (void)request_take("decision", text_of(given, "verb"));
    EACH(file, below(given, "files")) {
        stack = compose_add(stack, json_string_value(file));
    }
    stack = compose_as_texts(compose_filled(stack));
    const struct plan plan = plan_make(&swarm, stack);
    json_t *said = json_pack("{s:o, s:o, s:o}",
                             "change",
                             plan.changes,
                             "weakening",
                             plan.weakenings,
                             "mounts",
                             plan.mounts);

    put_text(said, "danger", plan.danger);
    put_text(said, "form", facts_form(below(stack, "services.database")));
    (void)json_object_set_new(said, "restarts", as_json(plan.restarts));
    (void)json_object_set_new(said, "stays", as_json(plan.stays));
    (void)json_object_set_new(said, "goes_back", as_json(plan.goes_back));
    (void)json_object_set_new(said, "awaits", as_json(plan.awaits));
    (void)json_object_set_new(said, "awaits_rollback", as_json(plan.awaits_rollback));
    return json_dumpf(said, stdout, 0) == 0 ? 0 : 1;
}
