/*
 * The findings about a PostgreSQL that lacks security fixes, as far as the calendar shows that.
 *
 * They name no member, so that all members with the same program share one line.
 */
#include <time.h>

#include "agent/api/findings/finders.h"
#include "agent/core/io/outlook.h"
#include "base/command_name.h"

#define HALF_YEAR_S (183LL * 24 * 3600)
#define YEAR_2020_S 1577836800 /* older than PostgreSQL 13: some builds erase the files' dates */
/* A major comes out each autumn, and has its last release in November five years later. */
#define LAST_YEAR_OF(major) (2012 + (major))

static void
note_end_of_life(const struct finder *f, int major, time_t now)
{
    struct tm december = {.tm_year = LAST_YEAR_OF(major) - 1900, .tm_mon = 11, .tm_mday = 1};

    if (now >= timegm(&december)) {
        json_t *finding = finding_add(f,
                                      NULL,
                                      "PostgreSQL %d reached its end of life in November %d",
                                      major,
                                      LAST_YEAR_OF(major));

        finding_advise(
            finding,
            named_text(
                "This version no longer receives fixes, so upgrade to a newer major version. On a "
                "Swarm, use `deploy/hawser upgrade`. Otherwise, give all members an image or "
                "packages with both versions, and run `hactl upgrade MAJOR --check`. Then run the "
                "same command without --check, which stops writes for a while."),
            NULL);
        finding_set_item(finding, "major");
    }
}

static void
note_old_build(const struct finder *f, int version, time_t built, time_t now)
{
    struct tm tm;
    char day[16];

    if (built < YEAR_2020_S || now - built <= HALF_YEAR_S || gmtime_r(&built, &tm) == NULL ||
        strftime(day, sizeof day, "%F", &tm) == 0) {
        return;
    }
    json_t *finding = finding_add(f,
                                  NULL,
                                  "PostgreSQL %d.%d was built on %s, more than half a year ago",
                                  version / 10000,
                                  version % 10000,
                                  day);

    finding_advise(
        finding,
        named_text("It probably lacks recent security fixes. On a Swarm, get the files of a newer "
                   "Hawser release, and run `deploy/hawser update` from them. Without Swarm, "
                   "upgrade the packages, and restart the agents one at a time."),
        NULL);
    finding_set_item(finding, day);
}

void
find_old_postgres(const struct finder *f)
{
    const struct api_view *view = f->picture->view;
    const int version = (int)view->server.version;
    const time_t now = (time_t)(view->wall_ms / 1000);

    if (version != 0 && view->outlook != NULL) {
        note_end_of_life(f, version / 10000, now);
        note_old_build(f, version, view->outlook->built_s, now);
    }
}
