/*
 * advice.h - why writes wait, what going on would cost, and what a person types.
 *
 * Pure: the same answers and the same words give the same text.
 */
#ifndef HA_TOOLS_HACTL_ADVICE_H
#define HA_TOOLS_HACTL_ADVICE_H

#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/picture.h"

struct advice {
    char why[640];
    char cost[480]; /* "At risk ...": of the command that `act` names last */
    char act[560];  /* whole sentences, with commands that work as they stand */
};

/* False while somebody takes writes. `best` is the picture_best() of the answers. */
bool advice_make(const struct answers *answers,
                 const json_t *best,
                 const struct advice_words *words,
                 struct advice *out);

/* False unless there is a primary whose commits wait for standbys. */
bool advice_for_commits(const json_t *best, const struct advice_words *words, struct advice *out);

/* False unless there is a primary that is too sick for writes. */
bool
advice_for_sick_primary(const json_t *best, const struct advice_words *words, struct advice *out);

/* Only `act`: how to start the members that do not answer. False if all answer. */
bool advice_for_absent(const json_t *best, const struct advice_words *words, struct advice *out);

#endif
