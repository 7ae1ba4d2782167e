#include "tools/hactl/common/typed_time.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/names.h"
#include "base/system/small_file.h"
#include "base/system/timestamp.h"
#include "base/text.h"
#include "base/units.h"
#include "tools/hactl/common/environment.h"

#define DAY_S INT64_C(86400)
#define SPAN_MAX_S (10000 * DAY_S)
#define TEXT_MAX 96
#define ZONES "/usr/share/zoneinfo/"
#define TZ_OF_STACK "Etc/UTC" /* what stack.yml passes if the user has not set TZ */

/* Logs print these. Others, such as CST and IST, have several meanings, so they are only accepted
 * if the local zone uses them. */
static const struct {
    const char *names;
    int hours;
} ABBREVIATIONS[] = {
    {"Z UTC GMT WET", 0},
    {"CET WEST BST MEZ", 1},
    {"CEST EET MESZ SAST", 2},
    {"EEST MSK", 3},
    {"JST KST", 9},
    {"AEST", 10},
    {"AEDT", 11},
    {"NZST", 12},
    {"NZDT", 13},
    {"EDT", -4},
    {"EST CDT", -5},
    {"MDT", -6},
    {"MST PDT", -7},
    {"PST", -8},
};

/* What a clock on the wall shows, in seconds as if that were UTC. */
struct reading {
    int64_t wall_s;
    bool has_date;
    bool has_day; /* `wall_s` counts from the beginning of today */
    char fraction[8];
    const char *zone;
};

static int
refuse(enum typed_side side, struct err *err)
{
    return err_set(err,
                   HA_EINVAL,
                   "not a valid time. Examples: 2027-01-31T03:00+01:00, '2027-01-31 03:00 "
                   "Europe/Madrid', %s. A time without a time zone is local time",
                   side == TYPED_PAST ? "'yesterday 14:30', '10 minutes ago'"
                                      : "'tomorrow 03:00', 03:00Z, +10min, now");
}

static struct tm
local(int64_t at_s)
{
    const time_t seconds = (time_t)at_s;
    struct tm tm = {0};

    (void)localtime_r(&seconds, &tm);
    return tm;
}

static void
describe(int64_t at_s, const char *fraction, struct typed_time *out)
{
    const struct tm tm = local(at_s);
    const int minutes = abs((int)tm.tm_gmtoff) / 60;
    char wall[TIMESTAMP_MAX];
    char offset[16];

    timestamp_format(at_s + tm.tm_gmtoff, wall);
    (void)snprintf(offset,
                   sizeof offset,
                   "%c%02d:%02d",
                   tm.tm_gmtoff < 0 ? '-' : '+',
                   minutes / 60,
                   minutes % 60);
    (void)snprintf(out->exact, sizeof out->exact, "%.19s%.7s%s", wall, fraction, offset);
    if (tm.tm_zone == NULL || !isalpha((unsigned char)*tm.tm_zone) ||
        strcmp(tm.tm_zone, "UTC") == 0) {
        (void)snprintf(out->spoken,
                       sizeof out->spoken,
                       "%.10s %.8s%.7s UTC%s",
                       wall,
                       wall + 11,
                       fraction,
                       minutes == 0 ? "" : offset);
    } else {
        (void)snprintf(out->spoken,
                       sizeof out->spoken,
                       "%.10s %.8s%.7s %.8s (UTC%s)",
                       wall,
                       wall + 11,
                       fraction,
                       tm.tm_zone,
                       offset);
    }
    out->at_s = at_s + (fraction[strspn(fraction, ".0")] != '\0');
}

/* The largest unit, and the next smaller one. */
static void
describe_distance(int64_t now_s, struct typed_time *out)
{
    static const struct {
        const char *name;
        int64_t seconds;
    } UNITS[] = {{"day", DAY_S}, {"hour", 3600}, {"minute", 60}, {"second", 1}};
    const int64_t at_s = out->at_s - (strchr(out->exact, '.') != NULL); /* rounded down, as now_s */
    int64_t rest_s = llabs(at_s - now_s);
    size_t first = 0;
    size_t len = 0;

    while (first + 1 < HA_COUNT_OF(UNITS) && rest_s < UNITS[first].seconds) {
        first++;
    }
    for (size_t i = first; i < first + 2 && i < HA_COUNT_OF(UNITS); i++) {
        const int n = (int)(rest_s / UNITS[i].seconds);

        rest_s %= UNITS[i].seconds;
        if (n > 0 || i == first) {
            len += (size_t)snprintf(out->distance + len,
                                    sizeof out->distance - len,
                                    "%d %s%s ",
                                    n,
                                    UNITS[i].name,
                                    n == 1 ? "" : "s");
        }
    }
    (void)text_copy(
        out->distance + len, sizeof out->distance - len, at_s > now_s ? "from now" : "ago");
}

/* Moves `at` behind the word and its blanks. */
static bool
take_word(const char **at, const char *word)
{
    if (strncasecmp(*at, word, strlen(word)) != 0) {
        return false;
    }
    *at += strlen(word);
    *at += strspn(*at, " ");
    return true;
}

static bool
read_distance(const char *text, int64_t *out_s)
{
    const bool is_ahead = take_word(&text, "+") || take_word(&text, "in ");
    const char *ago = is_ahead ? NULL : strcasestr(text, " ago");
    const bool is_behind = ago != NULL ? ago[strlen(" ago")] == '\0' : take_word(&text, "-");
    char span[TEXT_MAX];
    uint64_t seconds = 0;

    (void)snprintf(span, sizeof span, "%.*s", ago != NULL ? (int)(ago - text) : TEXT_MAX - 1, text);
    if (is_ahead == is_behind || !units_parse(UNITS_SECONDS, span, &seconds) || seconds == 0 ||
        seconds > SPAN_MAX_S) {
        return false;
    }
    *out_s = is_ahead ? (int64_t)seconds + 1 : -(int64_t)seconds; /* the present second has begun */
    return true;
}

static bool
read_clock(const char *text, struct reading *r)
{
    const size_t n_date = strspn(text, "0123456789-");
    const char *date = text;
    char whole[2 * TEXT_MAX];
    const int days = take_word(&text, "yesterday") ? -1 : take_word(&text, "tomorrow");

    r->has_day = days != 0 || take_word(&text, "today");
    r->has_date = n_date > 0 && text[n_date] != '\0' && strchr("Tt ", text[n_date]) != NULL;
    text += r->has_date ? n_date + 1 + strspn(text + n_date + 1, " ") : 0;
    (void)take_word(&text, "at ");
    const int n_time = (int)strspn(text, "0123456789:");

    (void)snprintf(whole,
                   sizeof whole,
                   "%.*sT%.*sZ",
                   r->has_date ? (int)n_date : 10,
                   r->has_date ? date : "1970-01-01",
                   n_time,
                   text);
    text += n_time;
    if (*text == '.' || *text == ',') {
        const int n = (int)strspn(++text, "0123456789");

        (void)snprintf(
            r->fraction, sizeof r->fraction, "%s%.*s", n > 0 ? "." : "", n < 6 ? n : 6, text);
        text += n;
    }
    r->zone = text + strspn(text, " ");
    if (timestamp_parse(whole, &r->wall_s) != TIMESTAMP_ZONED) {
        return false;
    }
    r->wall_s += days * DAY_S;
    return true;
}

/* libc would take an unknown name, or one of the tables in that directory, for UTC. */
bool
typed_time_knows_zone(const char *name)
{
    char start[sizeof "TZif"];

    return isalpha((unsigned char)*name) && strchr(name, '.') == NULL &&
           small_file_read(start, sizeof start, ZONES "%s", name) > 0 && strcmp(start, "TZif") == 0;
}

/* The value of TZ for an abbreviation that the local zone uses at `near_s`, or in the year before.
 * That year covers the other season, as for CST in a summer. */
static bool
name_local_abbreviation(const char *zone, int64_t near_s, char out[2 * TEXT_MAX])
{
    for (int64_t days = 0; isalpha((unsigned char)*zone) && days <= 365; days += 7) {
        const struct tm tm = local(near_s - days * DAY_S);
        const int minutes = abs((int)tm.tm_gmtoff) / 60;

        if (tm.tm_zone != NULL && strcasecmp(tm.tm_zone, zone) == 0) {
            (void)snprintf(out,
                           2UL * TEXT_MAX,
                           "%s%c%d:%02d",
                           tm.tm_zone,
                           tm.tm_gmtoff < 0 ? '+' : '-',
                           minutes / 60,
                           minutes % 60);
            return true;
        }
    }
    return false;
}

/* The value of TZ for any other zone. */
static bool
name_zone(const char *zone, char out[2 * TEXT_MAX])
{
    char capitals[TEXT_MAX] = "";
    int64_t at_s = 0;

    for (size_t i = 0; zone[i] != '\0'; i++) {
        capitals[i] = (char)toupper((unsigned char)zone[i]);
    }
    for (size_t i = 0; i < HA_COUNT_OF(ABBREVIATIONS); i++) {
        if (strchr(zone, '=') == NULL && names_contain(ABBREVIATIONS[i].names, capitals)) {
            (void)snprintf(
                out, 2UL * TEXT_MAX, "%s%d", i == 0 ? "UTC" : capitals, -ABBREVIATIONS[i].hours);
            return true;
        }
    }
    if (strchr(zone, '/') != NULL) {
        (void)snprintf(out, 2UL * TEXT_MAX, ZONES "%s", zone);
        return typed_time_knows_zone(zone);
    }
    (void)(take_word(&zone, "UTC") || take_word(&zone, "GMT"));
    (void)snprintf(out,
                   2UL * TEXT_MAX,
                   "1970-01-01T00:00%.1s%s%s",
                   zone,
                   strlen(zone) == 2 ? "0" : "",
                   zone + (*zone != '\0'));
    if (strchr("+-", *zone) == NULL || timestamp_parse(out, &at_s) != TIMESTAMP_ZONED ||
        llabs(at_s) >= DAY_S) {
        return false;
    }
    (void)snprintf(out,
                   2UL * TEXT_MAX,
                   "UTC%c%lld:%02lld",
                   at_s < 0 ? '-' : '+',
                   llabs(at_s) / 3600,
                   llabs(at_s) / 60 % 60);
    return true;
}

/* The offsets of the day before and of the day after cover each change of the clocks. */
static int
place(const struct reading *r, int64_t wall_s, struct typed_time *out, struct err *err)
{
    const int64_t early = wall_s - local(wall_s - DAY_S).tm_gmtoff;
    const int64_t late = wall_s - local(wall_s + DAY_S).tm_gmtoff;
    const bool is_early = early + local(early).tm_gmtoff == wall_s;
    const bool is_late = late + local(late).tm_gmtoff == wall_s;
    struct typed_time other;

    describe(is_early ? early : late, r->fraction, out);
    describe(late, r->fraction, &other);
    if (is_early && is_late && early != late) {
        return err_set(err,
                       HA_EINVAL,
                       "that time occurs twice, because the clocks are set back that night. "
                       "Specify either %s or the later %s",
                       out->exact,
                       other.exact);
    }
    return is_early || is_late ? HA_OK
                               : err_set(err,
                                         HA_EINVAL,
                                         "that time does not exist, because the clocks are set "
                                         "forward that night. Choose an earlier or a later time");
}

static int
place_near(const struct reading *r,
           enum typed_side side,
           int64_t now_s,
           struct typed_time *out,
           struct err *err)
{
    const int64_t wall_now_s = now_s + local(now_s).tm_gmtoff;
    int64_t wall_s = r->wall_s + (r->has_date ? 0 : wall_now_s - wall_now_s % DAY_S);

    if (!r->has_date && !r->has_day && (wall_s > wall_now_s) == (side == TYPED_PAST)) {
        wall_s += side * DAY_S;
    }
    return place(r, wall_s, out, err);
}

/* "" is the machine's zone. */
static void
enter_zone(const char *zone)
{
    (void)(*zone != '\0' ? setenv("TZ", zone, 1) : unsetenv("TZ"));
    tzset();
}

/* The process must be in the local zone, and may be in another one afterwards. */
static int
read_moment(
    const char *text, enum typed_side side, int64_t now_s, struct typed_time *out, struct err *err)
{
    struct reading r = {0};
    char trimmed[TEXT_MAX];
    char zone[2 * TEXT_MAX];
    int64_t distance_s = 0;

    for (size_t len = text_copy(trimmed, sizeof trimmed, text + strspn(text, " "));
         len > 0 && isspace((unsigned char)trimmed[len - 1]);) {
        trimmed[--len] = '\0';
    }
    if (strcasecmp(trimmed, "now") == 0 || read_distance(trimmed, &distance_s)) {
        describe(now_s + distance_s, "", out);
        return HA_OK;
    }
    if (strlen(text) >= TEXT_MAX || !read_clock(trimmed, &r)) {
        return refuse(side, err);
    }
    if (*r.zone == '\0') {
        return place_near(&r, side, now_s, out, err);
    }
    if (!name_local_abbreviation(r.zone, r.has_date ? r.wall_s : now_s, zone) &&
        !name_zone(r.zone, zone)) {
        return err_set(err,
                       HA_EINVAL,
                       "%s is not a known time zone. Use a 24-hour time followed by UTC, an offset "
                       "such as +01:00, or a name such as Europe/Madrid",
                       r.zone);
    }
    enter_zone(zone);
    return place_near(&r, side, now_s, out, err);
}

int
typed_time_read(
    const char *text, enum typed_side side, int64_t now_s, struct typed_time *out, struct err *err)
{
    const char *recorded = environment_or("HACTL_TZ", "");
    char own[2 * TEXT_MAX];

    (void)text_copy(own, sizeof own, environment_or("TZ", ""));
    const bool uses_recorded = *recorded != '\0' && (*own == '\0' || strcmp(own, TZ_OF_STACK) == 0);

    if (uses_recorded && !typed_time_knows_zone(recorded)) {
        return err_set(err,
                       HA_EINVAL,
                       "HACTL_TZ=%.60s is not a known time zone, so no time can be read. Set it to "
                       "a name such as Europe/Madrid in hawser.env",
                       recorded);
    }
    enter_zone(uses_recorded ? recorded : own);
    const int rc = read_moment(text, side, now_s, out, err);

    enter_zone(own);
    if (rc == HA_OK) {
        describe_distance(now_s, out);
    }
    return rc;
}
