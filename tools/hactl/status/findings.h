/*
 * findings.h - the agents' findings, as the status and doctor show them. Nothing is judged here.
 */
#ifndef HA_TOOLS_HACTL_FINDINGS_H
#define HA_TOOLS_HACTL_FINDINGS_H

#include "tools/hactl/common/picture.h"

/* Those of the best picture. What an agent knows only of itself comes from its own answer, which is
 * newer than its report, and is all there is of an agent outside the cluster. A new reference. */
json_t *findings_gather(const struct answers *answers, const json_t *best);

/* What to do in one text, with the command; "" if the finding's own line says it. To be freed. */
char *findings_say_to_do(const json_t *finding);

/* The finding that stops writes, as the first line of the status. */
void findings_print_first(const struct context *c, const json_t *best, const json_t *finding);

/* Those that the lines above the table do not say, without the notes, and with consequences only
 * under --verbose. Neighbours that need the same get one piece of advice. `first` may be NULL. */
void findings_print(const struct context *c,
                    const json_t *best,
                    const json_t *findings,
                    const json_t *first);

#endif
