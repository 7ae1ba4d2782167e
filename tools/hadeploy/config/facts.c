/*
 * What a service gives its tasks, in one form for the compose files and for Swarm's specification.
 * Swarm replaces the tasks when one of these facts changes.
 */
#include <string.h>

#include "base/crc32c.h"
#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hadeploy/hadeploy.h"

static const char *
name_in_swarm(const json_t *stack, const char *kind, const char *key)
{
    const char *name = picture_text(json_object_get(json_object_get(stack, kind), key), "name");

    return *name != '\0' ? name : format("%s_%s", env_get("STACK"), key);
}

static void
put_mount(json_t *facts, const json_t *stack, const json_t *mount)
{
    char *target = format("%s", json_is_string(mount) ? json_string_value(mount) : "");
    const char *volume = strsep(&target, ":");

    if (target != NULL) {
        target[strcspn(target, ":")] = '\0';
        put_text(facts,
                 format("mount %s", target),
                 *volume == '/' ? volume : name_in_swarm(stack, "volumes", volume));
    } else if (strcmp(picture_text(mount, "type"), "bind") == 0) {
        put_text(facts,
                 format("mount %s", picture_text(mount, "target")),
                 picture_text(mount, "source"));
    }
}

/* Swarm has the rest in other forms, so the service keeps a sum of it in a label. */
const char *
facts_form(const json_t *service)
{
    json_t *rest = json_deep_copy(service);

    EACH_IN(key, split("image environment secrets configs volumes ports")) {
        (void)json_object_del(rest, key);
    }
    EACH_IN(key, split("labels replicas placement update_config rollback_config")) {
        (void)json_object_del(json_object_get(rest, "deploy"), key);
    }
    const char *text = json_dumps(rest, JSON_SORT_KEYS);

    return format("%08x", text == NULL ? 0 : crc32c(0, text, strlen(text)));
}

json_t *
facts_of_compose(const json_t *stack, const json_t *service)
{
    json_t *facts = json_object();
    const char *name;
    const json_t *item;
    size_t i;

    put_text(facts, "image", picture_text(service, "image"));
    put_text(facts, FORM, facts_form(service));
    json_object_foreach(json_object_get(service, "environment"), name, item)
    {
        put_text(facts, name, json_is_string(item) ? json_string_value(item) : env_get(name));
    }
    EACH_IN(kind, split("secret config")) {
        const char *plural = format("%ss", kind);

        json_array_foreach(json_object_get(service, plural), i, item)
        {
            put_text(facts,
                     format("%s %s", kind, picture_text(item, "target")),
                     name_in_swarm(stack, plural, picture_text(item, "source")));
        }
    }
    json_array_foreach(json_object_get(service, "volumes"), i, item)
    {
        put_mount(facts, stack, item);
    }
    json_array_foreach(json_object_get(service, "ports"), i, item)
    {
        put_text(facts,
                 format("port %s", picture_text(item, "published")),
                 format("%s %s", picture_text(item, "mode"), picture_text(item, "target")));
    }
    return facts;
}

json_t *
facts_of_swarm(const json_t *spec, const json_t *wanted)
{
    const json_t *container =
        json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec");
    const char *form = text_of(json_object_get(spec, "Labels"), "hawser.form");
    json_t *facts = json_object();
    const json_t *item;
    size_t i;

    put_text(facts, "image", picture_text(container, "Image"));
    put_text(facts, FORM, *form != '\0' ? form : text_of(wanted, FORM));
    json_array_foreach(json_object_get(container, "Env"), i, item)
    {
        char *value = format("%s", json_is_string(item) ? json_string_value(item) : "");
        const char *name = strsep(&value, "=");

        put_text(facts, name, value != NULL ? value : "");
    }
    json_array_foreach(json_object_get(container, "Secrets"), i, item)
    {
        put_text(facts,
                 format("secret %s", picture_text(item, "File.Name")),
                 picture_text(item, "SecretName"));
    }
    json_array_foreach(json_object_get(container, "Configs"), i, item)
    {
        put_text(facts,
                 format("config %s", picture_text(item, "File.Name")),
                 picture_text(item, "ConfigName"));
    }
    json_array_foreach(json_object_get(container, "Mounts"), i, item)
    {
        if (names_contain("bind volume", picture_text(item, "Type"))) {
            put_text(facts,
                     format("mount %s", picture_text(item, "Target")),
                     picture_text(item, "Source"));
        }
    }
    json_array_foreach(json_object_get(json_object_get(spec, "EndpointSpec"), "Ports"), i, item)
    {
        put_text(facts,
                 format("port %lld", (long long)picture_int(item, "PublishedPort")),
                 format("%s %lld",
                        picture_text(item, "PublishMode"),
                        (long long)picture_int(item, "TargetPort")));
    }
    return facts;
}

json_t *
facts_changed(json_t *had, json_t *wanted)
{
    json_t *changed = json_object();
    json_t *all = json_copy(wanted);
    const char *name;
    json_t *value;

    (void)json_object_update_missing(all, had);
    json_object_foreach(all, name, value)
    {
        if (!json_equal(json_object_get(had, name), json_object_get(wanted, name))) {
            (void)json_object_set_nocheck(changed, name, value);
        }
    }
    return changed;
}
