#include "tools/hactl/common/nearest.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/text.h"

#define DISTANCE_MAX 2 /* two letters that have changed places */

void
nearest_offer(struct nearest *nearest, const char *name)
{
    const size_t len = strlen(nearest->typed);
    const size_t distance = strcasecmp(nearest->typed, name) == 0
                                ? (size_t)(strcmp(nearest->typed, name) != 0)
                                : text_distance(nearest->typed, len, name);

    if (distance > DISTANCE_MAX || distance >= len) {
        return;
    }
    if (nearest->name == NULL || distance < nearest->distance) {
        *nearest = (struct nearest){.typed = nearest->typed, .name = name, .distance = distance};
    } else if (distance == nearest->distance && strcmp(name, nearest->name) != 0) {
        nearest->is_tied = true;
    }
}

const char *
nearest_hint(const struct nearest *nearest, const char *prefix)
{
    static char hint[96];

    if (nearest->name == NULL || nearest->is_tied || nearest->distance == 0) {
        return "";
    }
    (void)snprintf(hint, sizeof hint, "; did you mean %s%s?", prefix, nearest->name);
    return hint;
}
