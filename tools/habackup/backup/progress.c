#include "tools/habackup/backup/progress.h"

#include <stdio.h>
#include <time.h>

#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/tally.h"
#include "tools/habackup/process/process.h"

struct progress {
    const char *phase;
    struct tally tally;
    time_t told_s;
};

void
progress_begin_phase(const char *phase)
{
    (void)fprintf(stderr, PHASE_LINE "%s\n", phase);
}

static void
on_line(void *data, const char *line)
{
    struct progress *p = data;
    const struct tally before = p->tally;
    const struct tally *now = &p->tally;

    tally_take_line(&p->tally, line);
    const bool has_moved =
        now->done_bytes > before.done_bytes || now->zeroed_bytes > before.zeroed_bytes;

    if (now->is_unreliable && !before.is_unreliable) {
        progress_begin_phase(p->phase); /* withdraws the figures */
    } else if (has_moved && now->total_bytes > 0 &&
               (time(NULL) != p->told_s || now->done_bytes >= now->total_bytes)) {
        p->told_s = time(NULL);
        (void)fprintf(stderr, "%.0f/%.0f kB\n", now->done_bytes / 1024, now->total_bytes / 1024);
    }
}

int
progress_run(const char *phase,
             const char *const argv[],
             const struct confine *confine,
             struct err *err)
{
    struct progress progress = {.phase = phase};

    progress_begin_phase(phase);
    option_set("LOG_LEVEL_CONSOLE", "detail");
    const int rc = process_follow(argv, confine, on_line, &progress, err);

    option_set("LOG_LEVEL_CONSOLE", "off");
    return rc;
}
