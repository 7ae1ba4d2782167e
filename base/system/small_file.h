/*
 * small_file.h - files that are read and written in one piece.
 *
 * Errors: errno says why; the caller knows best what to call the file. Any thread may call these.
 */
#ifndef HA_BASE_SMALL_FILE_H
#define HA_BASE_SMALL_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/require.h"

/* Reads the first `size` - 1 bytes at most, and puts a NUL behind them. Returns how many they are,
 * or -1 with "" in `out`. Links are followed; no pipe but /dev/stdin is waited for. */
ssize_t small_file_read(char *out, size_t size, const char *path_format, ...) HA_PRINTF(3, 4);

/* The same from a descriptor, which it closes. With -1 from a failed open(), errno is kept. */
ssize_t small_file_read_fd(int fd, char *out, size_t size);

/* Writes all bytes to a descriptor, and waits for a pipe that is full. */
bool small_file_write(int fd, const void *data, size_t len);

struct small_file {
    const void *data;
    size_t len;
    uid_t uid; /* its owner, if root writes it */
    gid_t gid;
    bool is_synced; /* the file and its name are on the disk when the call returns */
};

/* Writes NAME.tmp in the open directory, for its owner alone, and renames it: a reader sees the old
 * content or the new. No link is followed. */
bool small_file_replace(int dir, const char *name, const struct small_file *file) HA_MUST_CHECK;

/* fsync() of a file or a directory. */
bool small_file_sync(const char *path) HA_MUST_CHECK;

#endif
