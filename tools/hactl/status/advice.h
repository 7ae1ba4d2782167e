/*
 * advice.h - why there is no primary, and what a person types to have one again.
 *
 * Pure: the same answers and the same words give the same text.
 */
#ifndef HA_TOOLS_HACTL_ADVICE_H
#define HA_TOOLS_HACTL_ADVICE_H

#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/picture.h"

struct advice {
    char why[640];
    char act[480]; /* whole sentences, with commands that work as they stand */
};

/* False while somebody takes writes. `best` is the picture_best() of the answers. */
bool advice_make(const struct answers *answers,
                 const json_t *best,
                 const struct advice_words *words,
                 struct advice *out);

#endif
