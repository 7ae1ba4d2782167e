#include "agent/postgres/catalog/catalog_password.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/catalog/pg_scram.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/sql/pg_query.h"

#define PASSWORD_MAX 1000

static int
compare(const char *password, char verifier[CATALOG_VERIFIER_MAX], struct err *err)
{
    if (pg_scram_matches(verifier, password)) {
        verifier[0] = '\0';
        return HA_OK;
    }
    char *made = pg_scram_verifier("", password);

    (void)snprintf(verifier, CATALOG_VERIFIER_MAX, "%s", made);
    free(made);
    /* Such a password would never be found right, and be set again without end. */
    return pg_scram_matches(verifier, password)
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "the password contains characters that SCRAM would change (normalize); "
                         "convert it to Unicode form NFKC, or give a verifier instead");
}

int
catalog_password_compare(const char *path, char verifier[CATALOG_VERIFIER_MAX], struct err *err)
{
    char *text;
    int rc = pg_file_read_users(path, &text, err);

    if (rc != HA_OK) {
        return rc;
    }
    const size_t size = strlen(text);
    const size_t len = strcspn(text, "\r\n");

    if (len == 0 || len > PASSWORD_MAX || len + strspn(text + len, "\n \t") != size) {
        rc = err_set(err,
                     HA_EINVAL,
                     "%s: the password file must contain one line of 1 to %d bytes",
                     path,
                     PASSWORD_MAX);
    } else {
        text[len] = '\0';
        rc = compare(text, verifier, err);
    }
    explicit_bzero(text, size);
    free(text);
    return rc;
}
