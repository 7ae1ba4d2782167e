#include "tests/unit/fuzz/scratch.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/require.h"

static char dir[] = "/dev/shm/hw-fuzz-XXXXXX"; /* a sync costs nothing there */

char *
scratch_text(const uint8_t *data, size_t len)
{
    char *text = calloc(1, len + 1);

    REQUIRE(text != NULL, "there is memory for a test");
    if (len > 0) {
        memcpy(text, data, len);
    }
    return text;
}

static int
remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

static void
remove_all(void)
{
    (void)nftw(dir, remove_one, 4, FTW_DEPTH | FTW_PHYS);
}

const char *
scratch_file(const char *name, const void *data, size_t len)
{
    static int at = -1;

    if (at < 0) {
        REQUIRE(mkdtemp(dir) != NULL && atexit(remove_all) == 0, "a directory can be made");
        at = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        REQUIRE(mkdirat(at, "global", 0700) == 0 && mkdirat(at, "pg_wal", 0700) == 0, "two more");
    }
    const int fd = openat(at, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    REQUIRE(fd >= 0 && write(fd, data, len) == (ssize_t)len, "a file can be written");
    (void)close(fd);
    return dir;
}
