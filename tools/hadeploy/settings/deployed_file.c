/*
 * A hawser.env for new release files, from what the Swarm runs. The label has the variables but for
 * those that may be secrets, and the services have these, and the files that the variables name.
 */
#include <string.h>
#include <sys/stat.h>

#include "base/text.h"
#include "tools/hadeploy/deployment.h"

#define FOLDER "deployed"

/* The databases' service of the stack that STACK names, or of the only one. */
static const json_t *
find_database(const struct deployment *d)
{
    const json_t *found = NULL;
    struct list stacks = {0};

    EACH(service, d->all_services) {
        const char *stack = text_of(below(service, "Spec.Labels"), "com.docker.stack.namespace");

        if (*stack_deployed_file(service) != '\0' &&
            same(text_or(request.stack, env_get_or("STACK", stack)), stack)) {
            list_add(&stacks, stack);
            found = service;
        }
    }
    if (found == NULL) {
        DIE("the Swarm has no stored settings for this stack (only Hawser 0.4.0 and later store "
            "them). Copy your hawser.env to %s",
            request.env_file);
    }
    if (stacks.n > 1) {
        DIE("the Swarm runs several stacks: %s. Put STACK=NAME before this command",
            list_join(stacks, ", "));
    }
    env_export("STACK", list_item(stacks, 0));
    return found;
}

static const json_t *
service_named(const struct deployment *d, const char *name)
{
    return swarm_find(d->all_services, "Spec.Name", of_stack(name));
}

static const char *
line_from_services(const struct deployment *d, const char *name)
{
    EACH_IN(service, split("database pgpool pgbouncer")) {
        const json_t *variables = variables_of(service_named(d, service));
        const char *line = line_for_file(name, text_of(variables, name));

        if (json_object_get(variables, name) != NULL && line != NULL) {
            return line;
        }
    }
    DIE("the value of %s is not stored in the Swarm. Copy your hawser.env to %s",
        name,
        request.env_file);
}

/* What runs is taken, because a file of that name on this manager may be another one. */
static const char *
line_for_copy(const struct deployment *d, const struct owners_file *f)
{
    const char *path = format(FOLDER "/%s/%s", env_get("STACK"), f->variable);
    const json_t *secrets =
        below(service_named(d, "pgpool"), "Spec.TaskTemplate.ContainerSpec.Secrets");
    const json_t *users = swarm_find(secrets, "File.Name", f->target);

    STEP(make_room, path_beside_file(path), f->kind == OWNERS_SCRIPTS ? "directory" : "file");
    if (users != NULL) {
        STEP(fetch_secret, text_of(users, "SecretName"), path_beside_file(path));
    }
    EACH(config, below(service_named(d, "database"), "Spec.TaskTemplate.ContainerSpec.Configs")) {
        const char *target = picture_text(config, "File.Name");

        if (text_begins(target, f->target) && matches(target + strlen(f->target), "^(/[^/]+)?$")) {
            STEP(fetch_config,
                 text_of(config, "ConfigName"),
                 format("%s%s", path_beside_file(path), target + strlen(f->target)),
                 (picture_int(config, "File.Mode") & S_IXUSR) != 0 ? "700" : "600");
        }
    }
    TELL("say set %s to %s, which is a copy of the deployed content",
         f->variable,
         path_beside_file(path));
    return line_for_file(f->variable, path);
}

void
decide_recover_file(struct deployment *d)
{
    const char *text = "";

    survey_ask(d);
    await_answers();
    survey_demand(d);
    const json_t *database = find_database(d);
    const json_t *firewall = service_named(d, "firewall");

    EACH_IN(line, lines_of(stack_deployed_file(database))) {
        const char *start = line + strspn(line, "# ");
        const char *name = format("%.*s", (int)strcspn(start, "= "), start);
        const struct owners_file *f = OWNERS_FILES;

        if (same(name, "HAWSER_FIREWALL_ALLOW") && firewall != NULL) {
            continue;
        }
        while (f->variable != NULL && !same(f->variable, name)) {
            f++;
        }
        text = format("%s%s\n",
                      text,
                      f->variable != NULL ? line_for_copy(d, f)
                      : line[0] == '#'    ? line_from_services(d, name)
                                          : line);
    }
    /* `firewall allow` changes only the firewall service, so the stored file may be outdated. */
    const char *allowed = text_of(variables_of(firewall), "HAWSER_FIREWALL_ALLOW");

    if (*allowed != '\0') {
        text = format("%s%s\n", text, line_for_file("HAWSER_FIREWALL_ALLOW", allowed));
    }
    STEP(write_deployed_file, text);
}
