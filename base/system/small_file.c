#include "base/system/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static void
close_keeping_errno(int fd)
{
    const int why = errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    errno = why;
}

ssize_t
small_file_read_fd(int fd, char *out, size_t size)
{
    size_t len = 0;
    bool has_failed = fd < 0;

    while (!has_failed && len + 1 < size) {
        const ssize_t n = read(fd, out + len, size - 1 - len);

        if (n == 0) {
            break;
        }
        has_failed = n < 0 && errno != EINTR;
        len += n > 0 ? (size_t)n : 0;
    }
    close_keeping_errno(fd);
    out[has_failed ? 0 : len] = '\0';
    return has_failed ? -1 : (ssize_t)len;
}

ssize_t
small_file_read(char *out, size_t size, const char *path_format, ...)
{
    char path[PATH_MAX + 1]; /* one that is cut off here is too long for open() */
    va_list args;

    va_start(args, path_format);
    (void)vsnprintf(path, sizeof path, path_format, args);
    va_end(args);
    const int nonblock = strcmp(path, "/dev/stdin") == 0 ? 0 : O_NONBLOCK;

    return small_file_read_fd(open(path, O_RDONLY | O_CLOEXEC | nonblock | O_NOCTTY), out, size);
}

bool
small_file_write(int fd, const void *data, size_t len)
{
    for (size_t done = 0; done < len;) {
        const ssize_t n = write(fd, (const char *)data + done, len - done);

        if (n > 0) {
            done += (size_t)n;
        } else if (n < 0 && errno == EAGAIN) {
            struct pollfd p = {.fd = fd, .events = POLLOUT};

            (void)poll(&p, 1, 1000);
        } else if (n == 0 || errno != EINTR) {
            return false;
        }
    }
    return true;
}

bool
small_file_replace(int dir, const char *name, const struct small_file *file)
{
    char temp[NAME_MAX + 8];

    (void)snprintf(temp, sizeof temp, "%s.tmp", name);
    (void)unlinkat(dir, temp, 0);
    const int fd = openat(dir, temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0) {
        return false;
    }
    const bool is_done = (geteuid() != 0 || fchown(fd, file->uid, file->gid) == 0) &&
                         small_file_write(fd, file->data, file->len) &&
                         (!file->is_synced || fsync(fd) == 0) &&
                         renameat(dir, temp, dir, name) == 0;
    const int why = errno;

    (void)close(fd);
    if (!is_done) {
        (void)unlinkat(dir, temp, 0);
    }
    errno = why;
    return is_done && (!file->is_synced || fsync(dir) == 0);
}

bool
small_file_sync(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool is_synced = fd >= 0 && fsync(fd) == 0;

    close_keeping_errno(fd);
    return is_synced;
}
