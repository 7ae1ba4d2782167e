#include "agent/postgres/wal/pg_wal_reset.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/wal/pg_wal.h"
#include "agent/postgres/wal/pg_wal_end.h"
#include "base/path.h"

#define NAME_LEN (PG_SEGMENT_NAME_MAX - 1)

static void
find_oldest(DIR *dir, char oldest[PG_SEGMENT_NAME_MAX])
{
    for (const struct dirent *e = readdir(dir); e != NULL; e = readdir(dir)) {
        if (strspn(e->d_name, "0123456789ABCDEF") == NAME_LEN && e->d_name[NAME_LEN] == '\0' &&
            (oldest[0] == '\0' || strcmp(e->d_name, oldest) < 0)) {
            memcpy(oldest, e->d_name, PG_SEGMENT_NAME_MAX);
        }
    }
}

uint64_t
pg_wal_reset_find(const char *pgdata)
{
    char path[PG_PATH_MAX + 16];
    char oldest[PG_SEGMENT_NAME_MAX] = "";
    uint8_t page[PG_WAL_PAGE_BYTES];

    (void)PATH_FORMAT(path, "%s/pg_wal", pgdata);
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return 0;
    }
    find_oldest(dir, oldest);
    const int fd = openat(dirfd(dir), oldest, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    const bool is_read = fd >= 0 && read(fd, page, sizeof page) == (ssize_t)sizeof page;

    if (fd >= 0) {
        (void)close(fd);
    }
    (void)closedir(dir);
    return is_read ? pg_wal_begins_anew(page) : 0;
}
