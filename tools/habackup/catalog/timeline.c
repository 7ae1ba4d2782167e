#include "tools/habackup/catalog/timeline.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/wal/pg_wal.h"
#include "tools/habackup/backup/driver.h"

#define CHOICES_MAX 12

/* The highest timeline below `limit` of which there is a segment; 0 = none. */
static uint32_t
next_below(const struct catalog *c, uint32_t limit)
{
    uint32_t found = 0;

    for (size_t i = 0; i < c->n_segments; i++) {
        const uint32_t timeline = c->segments[i].timeline;

        found = timeline < limit && timeline > found ? timeline : found;
    }
    return found;
}

static bool
is_left_behind(const struct catalog *c, uint32_t timeline)
{
    const struct catalog_segment *last = catalog_last_segment(c, timeline);

    return last != NULL && !catalog_is_in_history(c, last);
}

/* The lowest timeline that has WAL which the newest one does not continue; 0 = none. */
static uint32_t
lowest_left_behind(const struct catalog *c)
{
    uint32_t found = 0;

    for (uint32_t at = c->newest_timeline; (at = next_below(c, at)) != 0;) {
        found = is_left_behind(c, at) ? at : found;
    }
    return found;
}

static int
ended_at(const struct catalog *c, uint32_t timeline, int64_t *out_s, struct err *err)
{
    const struct catalog_segment *last = catalog_last_segment(c, timeline);
    char name[CATALOG_NAME_MAX];

    catalog_segment_name(c, timeline, last == NULL ? 0 : last->lsn, name);
    return driver_archived_at(c, name, out_s, err);
}

static int
began_at(const struct catalog *c, uint32_t timeline, int64_t *out_s, struct err *err)
{
    char name[PG_HISTORY_NAME_MAX];

    pg_history_name(timeline, name);
    return driver_archived_at(c, name, out_s, err);
}

/* The timeline that was archived last, and when the highest one was. */
static int
find_latest(const struct catalog *c, uint32_t *out, int64_t *highest_s, struct err *err)
{
    int rc = ended_at(c, c->newest_timeline, highest_s, err);
    int64_t latest_s = *highest_s;

    *out = c->newest_timeline;
    for (uint32_t at = c->newest_timeline; rc == HA_OK && (at = next_below(c, at)) != 0;) {
        int64_t at_s = 0;

        rc = is_left_behind(c, at) ? ended_at(c, at, &at_s, err) : HA_OK;
        if (at_s > latest_s) {
            latest_s = at_s;
            *out = at;
        }
    }
    return rc;
}

/* Lowers `timeline` to the one that the cluster was on at that time, if that was left behind. */
static int
go_back_to(const struct catalog *c, int64_t time_s, uint32_t *timeline, struct err *err)
{
    const uint32_t lowest = lowest_left_behind(c);

    for (uint32_t at = *timeline; at >= lowest; at = next_below(c, at)) {
        int64_t began_s = 0;

        if (began_at(c, at, &began_s, err) != HA_OK) {
            return err->code;
        }
        if (began_s < time_s) {
            *timeline = is_left_behind(c, at) ? at : *timeline;
            break;
        }
    }
    return HA_OK;
}

int
timeline_choose(const struct catalog *c,
                struct catalog_target target,
                uint32_t *out,
                struct err *err)
{
    const struct catalog_backup *newest = &c->backups[c->n_backups - 1];
    const bool is_time = target.before_s != CATALOG_LATEST.before_s;
    uint32_t latest = 0;
    int64_t highest_s = 0;

    *out = c->newest_timeline;
    if (lowest_left_behind(c) == 0) {
        return HA_OK;
    }
    if (find_latest(c, &latest, &highest_s, err) != HA_OK) {
        return err->code;
    }
    /* WAL that was left behind may be archived late, but only the primary's is backed up. */
    if (newest->timeline == latest && newest->start_s > highest_s &&
        strcmp(newest->archive, c->archive) == 0) {
        *out = latest;
    } else if (latest != *out && !is_time) {
        return err_set(err,
                       HA_EREFUSED,
                       "cannot choose a timeline: %u is the highest, but %u was archived last. Set "
                       "HA_RESTORE_TIMELINE to %u if there was a failover, or to %u if a standby "
                       "was promoted manually",
                       (unsigned)*out,
                       (unsigned)latest,
                       (unsigned)*out,
                       (unsigned)latest);
    }
    return is_time ? go_back_to(c, target.before_s, out, err) : HA_OK;
}

int
timeline_check(const struct catalog *c, uint32_t timeline, struct err *err)
{
    char choices[CHOICES_MAX * 12] = "";
    uint32_t at = UINT32_MAX;

    if (catalog_last_segment(c, timeline) != NULL) {
        return HA_OK;
    }
    for (int n = 0; n < CHOICES_MAX && (at = next_below(c, at)) != 0; n++) {
        const size_t len = strlen(choices);

        (void)snprintf(choices + len, sizeof choices - len, " %u", (unsigned)at);
    }
    return err_set(err,
                   HA_ENOTFOUND,
                   "HA_RESTORE_TIMELINE must be a timeline that exists, but the WAL archive has no "
                   "timeline %u; its newest timelines are:%s",
                   (unsigned)timeline,
                   choices);
}
