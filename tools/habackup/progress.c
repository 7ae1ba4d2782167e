#include "tools/habackup/progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tools/habackup/option.h"
#include "tools/habackup/process.h"

#define PERCENT_MIN 0.5 /* below it, two decimals say too little of the whole */

struct progress {
    double done_bytes;
    time_t told_s;
};

static double
read_size(const char *text, char **end)
{
    static const char UNITS[] = "KMGT";
    double bytes = strtod(text, end);
    const char *unit = **end == '\0' ? NULL : strchr(UNITS, **end);

    for (const char *u = UNITS; unit != NULL && u <= unit; u++) {
        bytes *= 1024;
    }
    *end += unit != NULL;
    return bytes;
}

/* Each file has a line with "(8KB, 12.34%)" or "(bundle 1/0, 8KB, 12.34%)". The size of the whole
 * is logged only at the end, so it is computed from the percentage. */
static void
on_line(void *data, const char *line)
{
    struct progress *p = data;
    const char *size = strstr(line, "%)");
    char *end = NULL;

    for (int n_commas = 0; size != NULL && size > line && size[-1] != '('; size--) {
        n_commas += size[-1] == ',';
        if (n_commas == 2) {
            break;
        }
    }
    const double bytes = size == NULL ? 0 : read_size(size, &end);

    if (end == NULL || strncmp(end, "B, ", 3) != 0) {
        return;
    }
    const double percent = strtod(end + 3, NULL);

    p->done_bytes += bytes;
    if (percent >= PERCENT_MIN && (time(NULL) != p->told_s || (percent >= 100 && bytes > 0))) {
        p->told_s = time(NULL);
        (void)fprintf(
            stderr, "%.0f/%.0f kB\n", p->done_bytes / 1024, p->done_bytes / 1024 * 100 / percent);
    }
}

int
progress_run(const char *const argv[], const struct confine *confine, struct err *err)
{
    struct progress progress = {0};

    option_set("LOG_LEVEL_CONSOLE", "detail");
    const int rc = process_follow(argv, confine, on_line, &progress, err);

    option_set("LOG_LEVEL_CONSOLE", "off");
    return rc;
}
