#include "tools/habackup/bootstrap/jobs.h"

#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

#include "base/try.h"

#define NAME_BYTES 63

/* In hexadecimal, because a name can contain any byte. */
static const char DATABASES_SQL[] =
    "SELECT string_agg(encode(namesend(datname), 'hex'), ' ') FROM pg_database"
    " WHERE datallowconn AND datconnlimit <> -2";
static const char HAS_CRON_SQL[] = "SELECT oid FROM pg_extension WHERE extname = 'pg_cron'";

/* The temporary server fires no triggers. The table's trigger would need pg_cron's library. */
static const char DEACTIVATE_SQL[] =
    "WITH j AS (UPDATE cron.job SET active = false WHERE active RETURNING 1)"
    " SELECT count(*) FROM j";

static int
deactivate_in(const struct recovery *r, const char *hex_name, unsigned *n_jobs, struct err *err)
{
    char name[NAME_BYTES + 1] = "";
    char *answer = NULL;

    if (OPENSSL_hexstr2buf_ex((unsigned char *)name, NAME_BYTES, NULL, hex_name, '\0') != 1) {
        return err_set(err, HA_ECORRUPT, "the restored server has listed an invalid database name");
    }
    TRY(recovery_ask(r, name, HAS_CRON_SQL, &answer, err));
    const bool has_cron = answer[0] != '\0';

    free(answer);
    if (has_cron) {
        TRY(recovery_ask(r, name, DEACTIVATE_SQL, &answer, err));
        *n_jobs += (unsigned)strtoul(answer, NULL, 10);
        free(answer);
    }
    return HA_OK;
}

int
jobs_deactivate_in_copy(const struct recovery *r, unsigned *n_jobs, struct err *err)
{
    char *names = NULL;
    int rc = HA_OK;

    *n_jobs = 0;
    TRY(recovery_ask(r, "template1", DATABASES_SQL, &names, err));
    for (char *rest = names; rc == HA_OK && rest != NULL;) {
        rc = deactivate_in(r, strsep(&rest, " "), n_jobs, err);
    }
    free(names);
    return rc;
}
