/*
 * site.h - a cluster that follows another one: promote-cluster, demote-cluster, and its status.
 */
#ifndef HA_TOOLS_HACTL_SITE_H
#define HA_TOOLS_HACTL_SITE_H

#include "tools/hactl/common/change.h"

#define SITE_DONE_MAX 1024

/* One line, and none for a cluster that takes writes. */
void site_print(const struct answers *answers, const json_t *best, FILE *to);

/* One request to the member whose data count. */
enum exit_status site_post_promotion(struct change *ch, const json_t *body);

/* Until there is a primary; `done` names it, and ends with `loss`. Fails if that primary lacks the
 * source's record at `last_lsn`, which is 0 after a promotion by force. */
enum exit_status site_wait_promoted(struct change *ch,
                                    uint64_t last_lsn,
                                    const char *loss,
                                    char done[SITE_DONE_MAX]);

#endif
