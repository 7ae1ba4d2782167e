/*
 * nearest.h - the name that a mistyped word probably means.
 */
#ifndef HA_TOOLS_HACTL_NEAREST_H
#define HA_TOOLS_HACTL_NEAREST_H

#include <stdbool.h>
#include <stddef.h>

/* Begin with only `typed` set. The texts are borrowed. */
struct nearest {
    const char *typed;
    const char *name;
    size_t distance;
    bool is_tied;
};

void nearest_offer(struct nearest *nearest, const char *name);

/* "; did you mean PREFIXname?", valid until the next call. It is "" if no name is near or two are
 * equally near: a guess between n1 and n2 could send a command to the wrong server. */
const char *nearest_hint(const struct nearest *nearest, const char *prefix);

#endif
