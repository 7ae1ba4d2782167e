#include "agent/postgres/health/pg_full.h"

#include <string.h>
#include <sys/statvfs.h>

#include "agent/core/io/space.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/health/pg_probe_host.h"
#include "base/path.h"
#include "store/disk/reserve_file.h"

#define START_BYTES (20U << 20) /* a segment of WAL, and some more */

static bool
has_less(const struct postgres *pg, const char *below_pgdata, uint64_t bytes)
{
    char path[PG_PATH_MAX + 16];
    struct statvfs fs;

    return PATH_FORMAT(path, "%s/%s", pg->config.pgdata, below_pgdata) && statvfs(path, &fs) == 0 &&
           fs.f_blocks != 0 &&
           ((uint64_t)fs.f_bavail * fs.f_frsize < bytes ||
            (fs.f_files != 0 && fs.f_favail < SPACE_INODES_LEAST));
}

/* The ballast may take replay to the end of what filled the disk, so it is worth one more start. A
 * standby that follows nobody may be needed for a failover, and is always tried. */
int
pg_full_check_start(struct postgres *pg, struct err *err)
{
    const bool is_full =
        pg->op.type == PG_OP_START_STANDBY && pg->op.from[0] != '\0' &&
        pg->facts.exit_status != 0 &&
        (has_less(pg, "base", START_BYTES) || has_less(pg, "pg_wal", START_BYTES)) &&
        !pg_probe_host_release(pg->config.pgdata, PG_BALLAST_REST);

    if (is_full != pg->facts.room.is_full) {
        struct pg_facts f;

        memcpy(&f, &pg->facts, sizeof f);
        f.room.is_full = is_full;
        pg_report_take(pg, &f);
        pg_report_tell(pg);
    }
    return is_full ? err_set(err, HA_ENOSPC, "No space left on device") : HA_OK;
}

void
pg_full_make_room(const struct postgres *pg)
{
    if (has_less(pg, "pg_wal", PG_BALLAST_REST / 2)) {
        (void)pg_probe_host_release(pg->config.pgdata, 0);
    }
    reserve_file_make_room();
}
