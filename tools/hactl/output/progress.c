#include "tools/hactl/output/progress.h"

#include <unistd.h>

#include "tools/hactl/common/picture.h"

#define SECONDS_MAX 120 /* more are told in minutes */

static long long
number(const json_t *of, const char *prefix, const char *key)
{
    char path[64];

    (void)snprintf(path, sizeof path, "%s%s", prefix, key);
    return picture_int(of, path);
}

bool
progress_text(const json_t *of, const char *prefix, char out[PROGRESS_TEXT_MAX])
{
    const long long done = number(of, prefix, "done_bytes");
    const long long total = number(of, prefix, "total_bytes");
    const long long rate = number(of, prefix, "bytes_per_second");
    char left[32] = "";

    out[0] = '\0';
    if (total <= 0 || done < 0) {
        return false;
    }
    if (rate > 0 && done < total) {
        const long long s = 1 + (total - done) / rate;

        (void)snprintf(left,
                       sizeof left,
                       ", %lld %s left",
                       s > SECONDS_MAX ? s / 60 : s,
                       s > SECONDS_MAX ? "min" : "s");
    }
    (void)snprintf(out,
                   PROGRESS_TEXT_MAX,
                   "%lld of %lld MB, %d %%%s",
                   done >> 20,
                   total >> 20,
                   done >= total ? 100 : (int)((double)done * 100 / (double)total),
                   left);
    return true;
}

void
progress_show(FILE *to, const char *text)
{
    if (isatty(fileno(to)) == 1) {
        (void)fprintf(to, "\r\x1b[K%s", text);
        (void)fflush(to);
    }
}
