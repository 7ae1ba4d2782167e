/*
 * stderr_nowait.h - a process of the fence never waits for the reader of its standard error.
 *
 * That pipe is shared with all of PostgreSQL, whose processes do wait when the log is read slowly,
 * or the agent is frozen. A poll() before the write does not help: another process can fill the
 * pipe in between. Opening the pipe once more gives this process its own flags.
 */
#ifndef HA_FENCE_STDERR_NOWAIT_H
#define HA_FENCE_STDERR_NOWAIT_H

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* From now on a line is lost where the pipe is full. Anything but a pipe stays as it is. */
static inline void
stderr_nowait(void)
{
    struct stat st;
    const int fd = fstat(STDERR_FILENO, &st) == 0 && S_ISFIFO(st.st_mode)
                       ? open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_CLOEXEC)
                       : -1;

    if (fd >= 0) {
        (void)dup2(fd, STDERR_FILENO);
        (void)close(fd);
    }
}

#endif
