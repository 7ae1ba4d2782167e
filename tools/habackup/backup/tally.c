#include "tools/habackup/backup/tally.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define PERCENT_MIN 0.5  /* below it, two decimals are too imprecise to estimate the total */
#define BYTES_MAX 0x1p55 /* 200 times as much still fits the agent's integers */

static bool
skip(const char **at, const char *text)
{
    const bool is_there = strncmp(*at, text, strlen(text)) == 0;

    *at += is_there ? strlen(text) : 0;
    return is_there;
}

static bool
read_number(const char **at, double *out)
{
    char *end = NULL;

    if (isdigit((unsigned char)**at) == 0) {
        return false;
    }
    *out = strtod(*at, &end);
    const bool is_decimal = end == *at + strspn(*at, "0123456789.");

    *at = end;
    return is_decimal;
}

static bool
read_size(const char **at, double *bytes)
{
    static const char *const UNITS[] = {"B", "KB", "MB", "GB", NULL};

    if (!read_number(at, bytes)) {
        return false;
    }
    for (const char *const *unit = UNITS; *unit != NULL; unit++) {
        if (skip(at, *unit)) {
            return true;
        }
        *bytes *= 1024;
    }
    return false;
}

/*
 * pgBackRest 2.45 to 2.59 write these forms, each with or without "bundle [BACKUP/]ID/OFFSET, ":
 *
 *   (8KB, 12.34%)
 *   (8KB->16KB, 12.34%)    backup of a file whose size has changed; the first size counts
 *   (bi 1GB, 12.34%)       restore of a file that is stored in blocks
 *   (bi 8KB/1GB, 12.34%)   the same if only some blocks are fetched; the second size counts
 */
static bool
read_figures(const char *at, double *bytes, double *percent)
{
    double copied = 0;

    if (skip(&at, "bundle ")) {
        at += strcspn(at, " ");
        (void)skip(&at, " ");
    }
    const bool has_blocks = skip(&at, "bi ");

    return read_size(&at, bytes) && (!has_blocks || !skip(&at, "/") || read_size(&at, bytes)) &&
           (!skip(&at, "->") || read_size(&at, &copied)) && skip(&at, ", ") &&
           read_number(&at, percent) && skip(&at, "%)") && *percent <= 100;
}

/* pgBackRest logs the total only at the end, so it is computed from the percentage. A path can
 * contain anything, but the figures follow it. */
void
tally_take_line(struct tally *tally, const char *line)
{
    const char *open = strrchr(line, '(');
    double bytes = 0;
    double percent = 0;

    if (open == NULL || strchr(open, '%') == NULL || strstr(line, "DETAIL: ") == NULL) {
        return;
    }
    if (tally->is_unreliable || !read_figures(open + 1, &bytes, &percent) ||
        tally->done_bytes + tally->zeroed_bytes + bytes > BYTES_MAX) {
        *tally = (struct tally){.is_unreliable = true};
        return;
    }
    if (strstr(line, "DETAIL: restore zeroed file ") != NULL) {
        tally->zeroed_bytes += bytes;
    } else {
        tally->done_bytes += bytes;
    }
    if (percent >= PERCENT_MIN) {
        const double left = (tally->done_bytes + tally->zeroed_bytes) * (100 - percent) / percent;

        tally->total_bytes = tally->done_bytes + left;
    } else {
        tally->total_bytes = 0;
    }
}
