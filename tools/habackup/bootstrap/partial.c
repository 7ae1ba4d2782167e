#include "tools/habackup/bootstrap/partial.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"

#define NAME_BYTES 63

int
partial_find(const struct recovery *r, const char *name, uint32_t *out, struct err *err)
{
    char hex[2 * NAME_BYTES + 1] = "";
    char sql[sizeof hex + 128];
    char *answer = NULL;

    for (size_t i = 0; i < NAME_BYTES && name[i] != '\0'; i++) {
        (void)snprintf(hex + 2 * i, 3, "%02x", (unsigned char)name[i]);
    }
    /* The bytes are compared, because a database's name has no encoding of its own. */
    (void)snprintf(sql,
                   sizeof sql,
                   "SELECT oid FROM pg_database WHERE encode(namesend(datname), 'hex') = '%s'",
                   hex);
    TRY(recovery_ask(r, "template1", sql, &answer, err));
    *out = (uint32_t)strtoul(answer, NULL, 10);
    free(answer);
    return HA_OK;
}

int
partial_close_others(const struct recovery *r,
                     const struct databases *kept,
                     uint32_t oid,
                     struct err *err)
{
    char *oids = databases_join(kept, false, ",");
    char *sql = NULL;
    char *answer = NULL;

    REQUIRE(asprintf(&sql,
                     "UPDATE pg_database SET datallowconn = false WHERE datname <> 'template1' AND "
                     "oid <> '%u' AND oid <> ALL ('{%s}')",
                     (unsigned)oid,
                     oids) >= 0,
            "there is memory");
    const int rc = recovery_ask(r, "template1", sql, &answer, err);

    free(answer);
    free(sql);
    free(oids);
    return rc;
}
