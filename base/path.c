#include "base/path.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

bool
path_format(char *out, size_t size, const char *fmt, ...)
{
    va_list args;

    REQUIRE(size >= sizeof PATH_TOO_LONG, "a path has an array, not a pointer");
    va_start(args, fmt);
    const int len = vsnprintf(out, size, fmt, args);
    va_end(args);
    if (len < 0 || (size_t)len >= size) {
        memcpy(out, PATH_TOO_LONG, sizeof PATH_TOO_LONG);
        return false;
    }
    return true;
}
