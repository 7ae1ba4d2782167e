#include "agent/postgres/health/pg_uncached.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define ZFS_MAGIC 0x2fc12fc1 /* ZFS has a cache of its own, which the kernel's count cannot see */

static long
blocks_read(void)
{
    struct rusage usage = {0};

    (void)getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_inblock;
}

/* Some file systems accept O_DIRECT and use the cache all the same. The kernel's count of the
 * blocks that this thread has read shows that. */
static int
read_open(int fd, struct pg_uncached *part)
{
    const long before = blocks_read();
    struct statfs fs;
    ssize_t n =
        fcntl(fd, F_SETFL, O_DIRECT) == 0 ? pread(fd, part->bytes, part->len, part->offset) : -1;

    part->was_cached =
        n < 0 || blocks_read() == before || (fstatfs(fd, &fs) == 0 && fs.f_type == ZFS_MAGIC);
    if (n < 0 && errno == EINVAL && fcntl(fd, F_SETFL, 0) == 0) {
        n = pread(fd, part->bytes, part->len, part->offset);
    }
    part->len = n < 0 ? part->len : (size_t)n;
    return n < 0 ? errno : 0;
}

int
pg_uncached_read(const char *path, uid_t owner, struct pg_uncached *part)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    struct stat st;

    if (fd < 0) {
        return errno;
    }
    const bool is_own = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == owner;
    const int error = is_own ? read_open(fd, part) : EACCES;

    (void)close(fd);
    return error;
}

bool
pg_uncached_is_damage(int error)
{
    return error == EIO || error == ENODATA || error == EILSEQ || error == EBADMSG ||
           error == EUCLEAN;
}
