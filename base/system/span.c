#include "base/system/span.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/system/clock.h"

#define NOTED_MS 50

static _Thread_local struct span longest;
static _Thread_local int64_t longest_begun;

int64_t
span_begin(void)
{
    return clock_ms();
}

void
span_end(int64_t begun, const char *fmt, ...)
{
    const int64_t ms = span_begin() - begun;
    va_list args;

    if (ms < NOTED_MS || ms <= (begun <= longest_begun ? 2 : 1) * longest.ms) {
        return;
    }
    longest.ms = ms;
    longest_begun = begun;
    va_start(args, fmt);
    (void)vsnprintf(longest.what, sizeof longest.what, fmt, args);
    va_end(args);
}

void
span_take(struct span *out)
{
    out->ms = 0;
    if (longest.ms != 0) {
        *out = longest;
        longest.ms = 0;
    }
}
