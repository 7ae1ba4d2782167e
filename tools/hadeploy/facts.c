/*
 * What a service gives its tasks, in one form for the compose files and for Swarm's specification.
 * Swarm replaces the tasks when one of these facts changes.
 */
#include <string.h>

#include "base/crc32c.h"
#include "base/names.h"
#include "tools/hactl/common/picture.h"
#include "tools/hadeploy/hadeploy.h"

const char *
fact(const json_t *facts, const char *name)
{
    const char *value = json_string_value(json_object_get(facts, name));

    return value != NULL ? value : "";
}

static const char *
name_in_swarm(const json_t *stack, const char *kind, const char *key)
{
    const char *name = picture_text(json_object_get(json_object_get(stack, kind), key), "name");

    return *name != '\0' ? name : format("%s_%s", get("STACK"), key);
}

static void
put_mount(json_t *facts, const json_t *stack, const json_t *mount)
{
    char *target = format("%s", json_is_string(mount) ? json_string_value(mount) : "");
    const char *volume = strsep(&target, ":");

    if (target != NULL) {
        target[strcspn(target, ":")] = '\0';
        put(facts,
            format("mount %s", target),
            *volume == '/' ? volume : name_in_swarm(stack, "volumes", volume));
    } else if (strcmp(picture_text(mount, "type"), "bind") == 0) {
        put(facts,
            format("mount %s", picture_text(mount, "target")),
            picture_text(mount, "source"));
    }
}

/* Swarm has the rest in other forms, so the service keeps a sum of it in a label. */
const char *
facts_form(const json_t *service)
{
    json_t *rest = json_deep_copy(service);

    for (char **key = items("image environment secrets configs volumes ports"); *key != NULL;
         key++) {
        (void)json_object_del(rest, *key);
    }
    for (char **key = items("labels replicas placement update_config rollback_config");
         *key != NULL;
         key++) {
        (void)json_object_del(json_object_get(rest, "deploy"), *key);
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

    put(facts, "image", picture_text(service, "image"));
    put(facts, FORM, facts_form(service));
    json_object_foreach(json_object_get(service, "environment"), name, item)
    {
        put(facts, name, json_is_string(item) ? json_string_value(item) : get(name));
    }
    for (char **kind = items("secret config"); *kind != NULL; kind++) {
        const char *plural = format("%ss", *kind);

        json_array_foreach(json_object_get(service, plural), i, item)
        {
            put(facts,
                format("%s %s", *kind, picture_text(item, "target")),
                name_in_swarm(stack, plural, picture_text(item, "source")));
        }
    }
    json_array_foreach(json_object_get(service, "volumes"), i, item)
    {
        put_mount(facts, stack, item);
    }
    json_array_foreach(json_object_get(service, "ports"), i, item)
    {
        put(facts,
            format("port %s", picture_text(item, "published")),
            format("%s %s", picture_text(item, "mode"), picture_text(item, "target")));
    }
    return facts;
}

/* Docker adds a tag and a digest, and looks for a newer digest only if it is told to resolve. */
static bool
is_same_image(const json_t *spec, const char *wanted)
{
    const char *had = picture_text(spec, "TaskTemplate.ContainerSpec.Image");
    const char *label = fact(json_object_get(spec, "Labels"), "com.docker.stack.image");
    const char *tag = format("%.*s", (int)strcspn(had, "@"), had);
    const char *digest = had + strlen(tag);

    if (strcmp(get("resolve"), "always") != 0 && strcmp(label, wanted) == 0) {
        return true;
    }
    if (strcmp(tag, wanted) != 0 && strcmp(tag, format("%s:latest", wanted)) != 0) {
        return strcmp(had, wanted) == 0;
    }
    const char *pulled = get(format("digests.%s", wanted));

    return *digest == '\0' || strchr(pulled, '@') == NULL || strstr(pulled, digest) != NULL;
}

json_t *
facts_of_swarm(const json_t *spec, const json_t *wanted)
{
    const json_t *container =
        json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec");
    const char *form = fact(json_object_get(spec, "Labels"), "hawser.form");
    const char *image = fact(wanted, "image");
    json_t *facts = json_object();
    const json_t *item;
    size_t i;

    put(facts, "image", is_same_image(spec, image) ? image : picture_text(container, "Image"));
    put(facts, FORM, *form != '\0' ? form : fact(wanted, FORM));
    json_array_foreach(json_object_get(container, "Env"), i, item)
    {
        char *value = format("%s", json_is_string(item) ? json_string_value(item) : "");
        const char *name = strsep(&value, "=");

        put(facts, name, value != NULL ? value : "");
    }
    json_array_foreach(json_object_get(container, "Secrets"), i, item)
    {
        put(facts,
            format("secret %s", picture_text(item, "File.Name")),
            picture_text(item, "SecretName"));
    }
    json_array_foreach(json_object_get(container, "Configs"), i, item)
    {
        put(facts,
            format("config %s", picture_text(item, "File.Name")),
            picture_text(item, "ConfigName"));
    }
    json_array_foreach(json_object_get(container, "Mounts"), i, item)
    {
        if (names_contain("bind volume", picture_text(item, "Type"))) {
            put(facts,
                format("mount %s", picture_text(item, "Target")),
                picture_text(item, "Source"));
        }
    }
    json_array_foreach(json_object_get(json_object_get(spec, "EndpointSpec"), "Ports"), i, item)
    {
        put(facts,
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
