#include "agent/postgres/sql/pg_way.h"

#include <stdbool.h>
#include <string.h>

#include "base/err.h"

#define LOCATION "\nLOCATION:  "

static const struct {
    const char *sign;
    enum pg_detour detour;
} REFUSALS[] = {
    {":  3D000: ", PG_DETOUR_DATABASE}, /* it does not exist */
    {":  55000: ", PG_DETOUR_DATABASE}, /* ALLOW_CONNECTIONS false */
    {":  28000: ", PG_DETOUR_ROLE},     /* it does not exist, or NOLOGIN */
    {":  42501: ", PG_DETOUR_ROLE},     /* NOSUPERUSER: it may not set what pg_pins.c sets */
    /* The role's CONNECTION LIMIT has the state of a full server; who reports it tells them
     * apart. */
    {"InitializeSessionUserId", PG_DETOUR_ROLE},
    {"CheckMyDatabase", PG_DETOUR_DATABASE}, /* the same for the database's */
};

/* These set the locale of a database up. A missing locale has no SQLSTATE of its own. */
static const char *const LOCALE_FUNCTIONS[] = {
    "report_newlocale_failure,", "make_icu_collator,", "pg_ucol_open,"};

static bool
begins_with(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0;
}

/* The owner of a database chooses its name, which the message may quote. So only the first state
 * and the last location count. */
enum pg_login_fault
pg_way_fault(const char *text)
{
    const char *state = strstr(text, ":  ");
    const char *function = "";

    if (state == NULL) {
        return PG_LOGIN_OTHER;
    }
    state += strlen(":  ");
    for (const char *at = text; (at = strstr(at, LOCATION)) != NULL; at++) {
        function = at + strlen(LOCATION);
    }
    for (size_t i = 0; i < HA_COUNT_OF(LOCALE_FUNCTIONS); i++) {
        if (begins_with(function, LOCALE_FUNCTIONS[i])) {
            return PG_LOGIN_LOCALE;
        }
    }
    if (begins_with(state, "XX000: ") && begins_with(function, "CheckMyDatabase,")) {
        return PG_LOGIN_LOCALE;
    }
    /* A file that the server may not read has the state of a missing privilege. */
    if (begins_with(state, "XX") || begins_with(state, "58") || begins_with(state, "3D000: ") ||
        begins_with(function, "ValidatePgVersion,") || begins_with(function, "mdopenfork,")) {
        return PG_LOGIN_DATA;
    }
    return PG_LOGIN_OTHER;
}

uint8_t
pg_way_around(const char *text)
{
    for (size_t i = 0; i < HA_COUNT_OF(REFUSALS); i++) {
        if (strstr(text, REFUSALS[i].sign) != NULL) {
            return (uint8_t)REFUSALS[i].detour;
        }
    }
    return pg_way_fault(text) == PG_LOGIN_DATA ? PG_DETOUR_DATABASE : 0;
}
