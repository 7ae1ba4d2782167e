#include "store/state/site.h"

#include "base/require.h"

#define TIMELINE_MAX (UINT32_MAX / 2) /* later numbers must not wrap around */

bool
state_is_following(const struct state *s)
{
    return s->site.follows_from != 0 && s->reign >= s->site.follows_from;
}

bool
state_is_demoting(const struct state *s)
{
    return s->reign < s->site.follows_from;
}

/* The rows of the other site's timelines name no member. */
bool
site_wrote_last(const struct state *s)
{
    const struct reign_row *row = state_timeline(s, s->timeline);

    return s->timeline != 0 && (row == NULL || row->holder != 0);
}

bool
site_history_is_valid(const struct site_history *h)
{
    if (h->sysid == 0 || h->n == 0 || h->n > SITE_TIMELINES_MAX || h->at[0].timeline == 0 ||
        h->at[0].lineage == 0 || h->at[h->n - 1].timeline > TIMELINE_MAX) {
        return false;
    }
    for (const struct site_timeline *t = h->at + 1; t < h->at + h->n; t++) {
        if (t->timeline <= t[-1].timeline ||
            t->lineage != lineage_extend(t[-1].lineage, t[-1].timeline, t->fork_lsn)) {
            return false;
        }
    }
    return true;
}

uint32_t
site_history_find(const struct site_history *h, uint32_t timeline, uint64_t lineage)
{
    uint32_t i = 0;

    while (i < h->n && (h->at[i].timeline != timeline || h->at[i].lineage != lineage)) {
        i++;
    }
    return i;
}

enum site_verdict
site_judge(const struct state *s, const struct site_history *h, bool is_primary)
{
    const uint32_t i = site_history_find(h, s->timeline, s->lineage);
    const bool is_newest = i + 1 == h->n;

    REQUIRE(h->n > 0, "a history has a timeline");
    if (s->sysid != h->sysid) {
        return s->sysid == 0 ? SITE_NEWS : SITE_FOREIGN;
    }
    if (is_primary && is_newest && site_wrote_last(s)) {
        return SITE_COLLIDES;
    }
    if (is_primary && s->site.is_forced) {
        return SITE_NEWS;
    }
    if (is_newest) {
        return SITE_KNOWN;
    }
    if (site_wrote_last(s)) {
        const bool has_all =
            i < h->n && s->site.last_lsn != 0 && h->at[i + 1].fork_lsn > s->site.last_lsn;

        return has_all ? SITE_NEWS : SITE_DROPS_WRITES;
    }
    return i < h->n || (is_primary && h->at[h->n - 1].timeline > s->timeline) ? SITE_NEWS
                                                                              : SITE_OLDER;
}
