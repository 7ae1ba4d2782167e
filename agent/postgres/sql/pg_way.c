#include "agent/postgres/sql/pg_way.h"

#include <string.h>

#include "base/err.h"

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

uint8_t
pg_way_around(const char *text)
{
    for (size_t i = 0; i < HA_COUNT_OF(REFUSALS); i++) {
        if (strstr(text, REFUSALS[i].sign) != NULL) {
            return (uint8_t)REFUSALS[i].detour;
        }
    }
    return 0;
}
