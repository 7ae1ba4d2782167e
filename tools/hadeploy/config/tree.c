/*
 * Adding to a compose file, which its owner may have edited.
 */
#include <string.h>

#include "tools/hadeploy/deployment.h"

#define FOR_ROOT 0400

json_t *
mapping_at(json_t *tree, const char *path)
{
    for (char *rest = format("%s", path); rest != NULL;) {
        const char *key = strsep(&rest, ".");
        const json_t *there = json_object_get(tree, key);

        if (!json_is_object(there)) {
            (void)json_object_set_new(tree, key, compose_list_as_mapping(there));
        }
        tree = json_object_get(tree, key);
    }
    return tree;
}

json_t *
list_at(json_t *tree, const char *key)
{
    if (json_array_size(json_object_get(tree, key)) == 0) {
        (void)json_object_set_new(tree, key, json_array());
    }
    return json_object_get(tree, key);
}

json_t *
service_in(json_t *stack, const char *name)
{
    return mapping_at(stack, format("services.%s", name));
}

json_t *
add_mount(
    json_t *stack, const char *service, const char *kind, const char *name, const char *target)
{
    const char *plural = format("%ss", kind);
    const char *key = format("swarm_%s", name); /* the keys of stack.yml may be names, too */
    json_t *entry = json_pack("{s:s, s:s, s:i}", "source", key, "target", target, "mode", FOR_ROOT);

    (void)json_object_set_new(
        mapping_at(stack, plural), key, json_pack("{s:b, s:s}", "external", true, "name", name));
    (void)json_array_append(list_at(service_in(stack, service), plural), entry);
    return entry;
}

void
set_mode(json_t *entry, int mode)
{
    (void)json_object_set_new(entry, "mode", json_integer(mode));
}
