#include "base/system/timestamp.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <time.h>

/* strptime() takes the 31st of any month, and timegm() would move it into the next one. */
static bool
is_real_day(const struct tm *tm)
{
    struct tm noon = {
        .tm_year = tm->tm_year, .tm_mon = tm->tm_mon, .tm_mday = tm->tm_mday, .tm_hour = 12};

    return tm->tm_year >= 70 && tm->tm_year < 1100 && timegm(&noon) != -1 &&
           noon.tm_mday == tm->tm_mday;
}

enum timestamp_kind
timestamp_parse(const char *text, int64_t *out_s)
{
    struct tm tm = {.tm_isdst = -1};
    struct tm zone = {0};
    bool has_fraction = false;
    const char *at = strptime(text, "%Y-%m-%d", &tm);

    if (at == NULL || (*at != 'T' && *at != ' ')) {
        return TIMESTAMP_INVALID;
    }
    at = strptime(at + 1, "%H:%M", &tm);
    if (at != NULL && *at == ':') {
        at = strptime(at + 1, "%S", &tm);
    }
    if (at == NULL || !is_real_day(&tm)) {
        return TIMESTAMP_INVALID;
    }
    if (*at == '.') {
        const size_t n_digits = strspn(++at, "0123456789");

        has_fraction = strspn(at, "0") < n_digits;
        at += n_digits;
    }
    at += strspn(at, " ");
    if (*at == '\0') {
        *out_s = (int64_t)mktime(&tm) + has_fraction;
        return TIMESTAMP_LOCAL;
    }
    at = strcmp(at, "UTC") == 0 ? "" : strptime(at, "%z", &zone);
    if (at == NULL || *at != '\0') {
        return TIMESTAMP_INVALID;
    }
    *out_s = (int64_t)timegm(&tm) - zone.tm_gmtoff + has_fraction;
    return TIMESTAMP_ZONED;
}

void
timestamp_format(int64_t unix_s, char out[TIMESTAMP_MAX])
{
    const time_t seconds = (time_t)unix_s;
    struct tm utc;

    if (gmtime_r(&seconds, &utc) == NULL ||
        strftime(out, TIMESTAMP_MAX, "%Y-%m-%dT%H:%M:%S+00:00", &utc) == 0) {
        out[0] = '\0';
    }
}
