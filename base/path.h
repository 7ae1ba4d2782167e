/*
 * path.h - builds the path of a file, and never a shortened one.
 *
 * A path that snprintf() has cut off names another file, often the parent directory, and the caller
 * may be about to remove it. So a path that does not fit becomes PATH_TOO_LONG, on which and below
 * which every system call fails.
 */
#ifndef HA_BASE_PATH_H
#define HA_BASE_PATH_H

#include <stdbool.h>
#include <stddef.h>

#include "base/require.h"

#define PATH_TOO_LONG "/dev/null/path-too-long"

/* False if the path did not fit. `size` is at least that of PATH_TOO_LONG. */
bool path_format(char *out, size_t size, const char *fmt, ...) HA_PRINTF(3, 4);

/* The same into an array. */
#define PATH_FORMAT(array, ...) path_format((array), sizeof(array), __VA_ARGS__)

#endif
