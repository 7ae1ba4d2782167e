#include "store/disk/reserve_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/path.h"

#define PLENTY_BYTES (256U << 20)
#define PIECE_BYTES (16 << 10)
#define WORK_BYTES (512 << 10)

static const char *directory = NULL;

void
reserve_file_place(const char *state_dir)
{
    directory = state_dir;
}

static uint64_t
free_bytes(void)
{
    struct statvfs fs;

    return directory != NULL && statvfs(directory, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize
                                                             : 0;
}

static int
open_file(int flags, struct stat *st)
{
    char path[PATH_MAX];
    const int fd = directory != NULL && PATH_FORMAT(path, "%s/reserve", directory)
                       ? open(path, O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC | flags, 0600)
                       : -1;

    if (fd >= 0 && fstat(fd, st) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static bool
is_whole(void)
{
    struct stat st;
    const int fd = open_file(O_RDONLY, &st);

    return fd >= 0 && close(fd) == 0 && st.st_size >= RESERVE_FILE_BYTES;
}

/* Opening a file for writing waits while its disk is frozen for a snapshot. */
void
reserve_file_keep(void)
{
    struct stat st;
    const int fd =
        !is_whole() && free_bytes() >= PLENTY_BYTES ? open_file(O_WRONLY | O_CREAT, &st) : -1;

    if (fd >= 0) {
        (void)!posix_fallocate(fd, 0, RESERVE_FILE_BYTES);
        (void)close(fd);
    }
}

static bool
give_back(off_t bytes)
{
    struct stat st;
    const int fd = open_file(O_WRONLY, &st);

    if (fd < 0) {
        return false;
    }
    const bool has_given =
        st.st_size > 0 && ftruncate(fd, st.st_size > bytes ? st.st_size - bytes : 0) == 0;

    (void)close(fd);
    return has_given;
}

bool
reserve_file_helps(void)
{
    const int number = errno;
    const bool helps = (number == ENOSPC || number == EDQUOT) && give_back(PIECE_BYTES);

    errno = number;
    return helps;
}

void
reserve_file_make_room(void)
{
    if (free_bytes() < WORK_BYTES / 2) {
        (void)give_back(WORK_BYTES);
    }
}
