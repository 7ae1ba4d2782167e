#include "base/units.h"

#include <stdio.h>
#include <string.h>

#include "base/names.h"
#include "base/require.h"

#define DIGITS "0123456789"
#define MOST (UINT64_C(1) << 50)
#define DECIMALS_MAX 2 /* with three, the point may separate thousands */

/* Of each kind, the largest comes first. The last word of a unit of time is its plural. */
static const struct unit {
    enum units_kind kind;
    uint64_t factor;
    const char *released; /* the stored spelling; NULL = a smaller unit is stored */
    const char *words;
} UNITS[] = {
    {UNITS_BYTES, UINT64_C(1) << 40, NULL, "t tb tib"},
    {UNITS_BYTES, 1 << 30, "GB", "g gb gib"},
    {UNITS_BYTES, 1 << 20, "MB", "m mb mib"},
    {UNITS_BYTES, 1 << 10, "kB", "k kb kib"},
    {UNITS_BYTES, 1, "B", "b byte bytes"},
    {UNITS_SECONDS, 604800, NULL, "w week weeks"},
    {UNITS_SECONDS, 86400, "d", "d day days"},
    {UNITS_SECONDS, 3600, "h", "h hr hrs hour hours"},
    {UNITS_SECONDS, 60, "min", "m min mins minute minutes"},
    {UNITS_SECONDS, 1, "s", "s sec secs second seconds"},
    {UNITS_MILLISECONDS, 1, NULL, "ms msec msecs millisecond milliseconds"},
};

/* Returns 0 for a unit that this kind of value does not have. */
static uint64_t
factor_for(enum units_kind kind, const struct unit *u)
{
    if (kind == UNITS_MILLISECONDS && u->kind == UNITS_SECONDS) {
        return 1000 * u->factor;
    }
    return u->kind == kind ? u->factor : 0;
}

/* Its factor, or 0. A span with a capital M may be meant as months. */
static uint64_t
take_unit(enum units_kind kind, const char **at)
{
    const char *typed = *at;
    char word[UNITS_TEXT_MAX] = "";
    size_t len = 0;

    for (; len + 1 < sizeof word && (**at | ' ') >= 'a' && (**at | ' ') <= 'z'; ++*at) {
        word[len++] = (char)(**at | ' ');
    }
    if (len == 0 || (kind != UNITS_BYTES && len == 1 && *typed == 'M')) {
        return kind == UNITS_BYTES;
    }
    for (const struct unit *u = UNITS; u < UNITS + HA_COUNT_OF(UNITS); u++) {
        if (factor_for(kind, u) != 0 && names_contain(u->words, word)) {
            return factor_for(kind, u);
        }
    }
    return 0;
}

/* Adds one number with its unit to `sum`. Returns the unit's factor, or 0. */
static uint64_t
take_part(enum units_kind kind, const char **at, uint64_t *sum)
{
    const size_t n_whole = strspn(*at, DIGITS);
    const size_t n_decimals = (*at)[n_whole] == '.' ? strspn(*at + n_whole + 1, DIGITS) : 0;
    const uint64_t divisor = n_decimals == 0 ? 1 : n_decimals == 1 ? 10 : 100;
    uint64_t number = 0;

    for (const char *end = *at + n_whole + (n_decimals > 0) + n_decimals; *at < end; ++*at) {
        number = **at == '.' || number > 100 * MOST ? number : 10 * number + (uint64_t)(**at - '0');
    }
    *at += **at == ' ' && (*at)[1] != '\0';
    const uint64_t factor = take_unit(kind, at);

    if (n_whole == 0 || n_decimals > DECIMALS_MAX || factor == 0 || (factor == 1 && divisor > 1) ||
        number > divisor * MOST / factor) {
        return 0;
    }
    *sum += number * factor / divisor;
    return factor;
}

bool
units_parse(enum units_kind kind, const char *text, uint64_t *out)
{
    uint64_t sum = 0;
    uint64_t last = UINT64_MAX;

    for (bool has_more = strcmp(text, "0") != 0; has_more;) {
        const uint64_t factor = take_part(kind, &text, &sum);

        has_more = *text != '\0';
        if (factor == 0 || factor >= last || sum > MOST || (has_more && kind == UNITS_BYTES)) {
            return false;
        }
        last = factor;
        text += *text == ' ';
    }
    *out = sum;
    return true;
}

bool
units_respell(enum units_kind kind, const char *text, char out[UNITS_TEXT_MAX])
{
    const char *typed = text + strspn(text, DIGITS);
    const struct unit *largest = NULL;
    uint64_t value;

    REQUIRE(kind != UNITS_MILLISECONDS, "milliseconds are stored without a unit");
    if (*typed == '\0' || !units_parse(kind, text, &value)) {
        return false;
    }
    for (const struct unit *u = UNITS; u < UNITS + HA_COUNT_OF(UNITS); u++) {
        if (u->kind != kind || u->released == NULL) {
            continue;
        }
        if (strcmp(typed, u->released) == 0) {
            return false;
        }
        largest = largest == NULL && value % u->factor == 0 ? u : largest;
    }
    ENSURE(largest != NULL, "each kind has the factor 1");
    (void)snprintf(out,
                   UNITS_TEXT_MAX,
                   "%llu%s",
                   (unsigned long long)(value / largest->factor),
                   largest->released);
    return true;
}

void
units_describe_ms(uint64_t ms, char out[UNITS_WORDS_MAX])
{
    const struct unit *u = UNITS;

    while (factor_for(UNITS_MILLISECONDS, u) == 0 || ms % factor_for(UNITS_MILLISECONDS, u) != 0) {
        u++;
    }
    const unsigned long long count = ms / factor_for(UNITS_MILLISECONDS, u);
    const char *plural = strrchr(u->words, ' ') + 1;

    (void)snprintf(
        out, UNITS_WORDS_MAX, "%llu %.*s", count, (int)strlen(plural) - (count == 1), plural);
}
