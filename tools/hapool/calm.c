#include "tools/hapool/calm.h"

bool
calm_follow(struct calm *calm, const struct hapool_fact *fact, int64_t now)
{
    if (fact->notice_id != calm->notice_id && (fact->notice_id != 0 || fact->hold_id == 0)) {
        calm->notice_id = fact->notice_id;
        calm->noticed_at = now;
        calm->is_reached = false;
    }
    if (fact->hold_id != calm->hold_id) {
        calm->hold_id = fact->hold_id;
        calm->held_at = now;
    }
    return fact->notice_id != 0 && !calm->is_reached;
}

/* Some loads always have a slow transaction, and must not call every switchover off. So in the
 * second half of the notice only those count that were running at its start. */
void
calm_look(struct calm *calm, const struct hapool_fact *fact, int64_t oldest, int64_t now)
{
    const bool is_late = now - calm->noticed_at >= fact->notice_until - now;

    calm->is_reached |=
        oldest == 0 || (oldest > calm->noticed_at && (is_late || now - oldest < CALM_YOUNG_MS));
}

bool
calm_is_overdue(const struct calm *calm, bool is_patient, int64_t now)
{
    const bool has_outlasted_notice = calm->notice_id != 0 && !calm->is_reached;

    return calm->hold_id != 0 && now - calm->held_at >= CALM_OVERDUE_MS &&
           (!is_patient || has_outlasted_notice);
}
