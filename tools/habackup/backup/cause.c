#include "tools/habackup/backup/cause.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/require.h"
#include "base/text.h"

#define HTTP_FAILED "request failed with "
#define INFO_FILE "unable to load info file"
#define WRITE_FAILED "unable to write '"
#define PASSPHRASE "PGBACKREST_REPO1_CIPHER_PASS"

/* The first row that fits counts. OpenSSH has only its general error 4 for a full disk. */
static const struct {
    enum cause cause;
    const char *sign;
    const char *with;
} SIGNS[] = {
    /* clang-format off */
    {CAUSE_FULL,      "No space left on device", ""},
    {CAUSE_FULL,      "Disk quota exceeded", ""},
    {CAUSE_FULL,      "sftp error [4]", "write"},
    {CAUSE_FULL,      "sftp error [14]", ""},
    {CAUSE_FULL,      "sftp error [15]", ""},
    {CAUSE_FULL,      "request failed with 507", ""},
    {CAUSE_FULL,      "QuotaExceeded</Code>", ""},
    {CAUSE_FULL,      "cap exceeded", HTTP_FAILED}, /* Backblaze's code is AccessDenied */
    {CAUSE_NO_NAME,   "unable to get address", ""},
    {CAUSE_UNKNOWN,   "unable to connect to 'dbname", ""},
    {CAUSE_OFF,       "unable to connect to '", ""},
    {CAUSE_OFF,       "timeout connecting to '", ""},
    {CAUSE_OFF,       "libssh2 handshake", ""},
    {CAUSE_OFF,       "Host is down", ""}, /* a mounted share */
    {CAUSE_OFF,       "Transport endpoint is not connected", "'/"},
    {CAUSE_LOGIN,     "public key authentication failed", ""},
    {CAUSE_CERTIFICATE, "unable to verify certificate", ""},
    {CAUSE_CLOCK,     "<Code>RequestTimeTooSkewed<", ""},
    {CAUSE_NO_BUCKET, "<Code>NoSuchBucket<", ""},
    {CAUSE_REGION,    "<Code>AuthorizationHeaderMalformed<", ""},
    {CAUSE_REGION,    "<Code>PermanentRedirect<", ""},
    {CAUSE_LOGIN,     "<Code>InvalidAccessKeyId<", ""},
    {CAUSE_LOGIN,     "<Code>SignatureDoesNotMatch<", ""},
    {CAUSE_NO_DELETE, HTTP_FAILED "403", "DELETE /"},
    {CAUSE_NO_DELETE, HTTP_FAILED "403", "?delete="},
    {CAUSE_NO_RIGHTS, "<Code>AccessDenied<", ""},
    {CAUSE_HTTP,      HTTP_FAILED, ""},
    {CAUSE_NOT_ENCRYPTED,    "cipher header invalid", INFO_FILE},
    {CAUSE_NO_PASSPHRASE,    "line 1: Salted__", INFO_FILE},
    {CAUSE_NO_PASSPHRASE,    "line 1: PGBR", INFO_FILE}, /* repository format 6 */
    {CAUSE_NO_PASSPHRASE,    "requires option: repo1-cipher-pass", ""},
    {CAUSE_WRONG_PASSPHRASE, "cipher passphrase does not match", ""},
    /* With a wrong passphrase, pgBackRest parses random bytes. */
    {CAUSE_WRONG_PASSPHRASE, "found outside of section", INFO_FILE},
    {CAUSE_WRONG_PASSPHRASE, "section should end with ]", INFO_FILE},
    {CAUSE_WRONG_PASSPHRASE, "unable to flush", INFO_FILE},
    {CAUSE_HUNG_UP,   "libssh2 err", "[-7]"},
    {CAUSE_HUNG_UP,   "libssh2 err", "[-13]"},
    {CAUSE_HUNG_UP,   "libssh2 err", "[-43]"},
    {CAUSE_HUNG_UP,   "': connection was lost", ""},
    {CAUSE_NO_RIGHTS, "sftp error [3]", ""},
    {CAUSE_NO_RIGHTS, "sftp errno [3]", ""},
    {CAUSE_NO_RIGHTS, "Permission denied", "/archive/"},
    {CAUSE_NO_RIGHTS, "Permission denied", "/backup/"},
    {CAUSE_NO_RIGHTS, "Read-only file system", ""},
    {CAUSE_EMPTY,     "FileMissingError", "unable to load info file"},
    {CAUSE_NO_WAL,    "was not archived before", ""},
    /* clang-format on */
};

/* A full disk accepts only a part of the data. write() then sets no errno, so pgBackRest prints
 * none, or that of an earlier call. Any errno that write() itself can set is another fault. */
static bool
is_short_write(const char *error)
{
    static const long OF_OTHER_CALLS[] = {ENOENT, EEXIST, ENOTTY, ENOTEMPTY, ECHILD, EINPROGRESS};
    const char *path = strstr(error, WRITE_FAILED);
    const char *quote = path == NULL ? NULL : memrchr(path, '\'', strcspn(path, "\n"));

    if (quote == NULL || quote < path + strlen(WRITE_FAILED)) {
        return false;
    }
    for (size_t i = 0; text_begins(quote, "': [") && i < HA_COUNT_OF(OF_OTHER_CALLS); i++) {
        if (strtol(quote + strlen("': ["), NULL, 10) == OF_OTHER_CALLS[i]) {
            return true;
        }
    }
    return quote[1] == '\0' || quote[1] == '\n';
}

enum cause
cause_of(const char *error, bool has_passphrase)
{
    /* Since 2.61, pgBackRest does not quote a line that has control characters. */
    if (!has_passphrase && strstr(error, INFO_FILE) != NULL &&
        strstr(error, "line 1: <binary data>") != NULL) {
        return CAUSE_NO_PASSPHRASE;
    }
    for (size_t i = 0; i < HA_COUNT_OF(SIGNS); i++) {
        if (strstr(error, SIGNS[i].sign) != NULL && strstr(error, SIGNS[i].with) != NULL) {
            return SIGNS[i].cause != CAUSE_WRONG_PASSPHRASE || has_passphrase ? SIGNS[i].cause
                                                                              : CAUSE_UNKNOWN;
        }
    }
    return is_short_write(error) ? CAUSE_FULL : CAUSE_UNKNOWN;
}

const char *
cause_text(enum cause cause)
{
    static const char *const TEXTS[] = {
        [CAUSE_UNKNOWN] = "returned an error: ",
        [CAUSE_FULL] = "is full, or has reached its quota",
        [CAUSE_NO_NAME] = "has a host name that cannot be resolved",
        [CAUSE_OFF] = "is down or unreachable",
        [CAUSE_LOGIN] = "rejected the login; check the SSH key or the access key",
        [CAUSE_HUNG_UP] = "closed the connection",
        [CAUSE_NO_RIGHTS] = "denies access, or is read-only",
        [CAUSE_EMPTY] = "does not contain this cluster's files, or is not mounted",
        [CAUSE_NO_WAL] = "did not receive the newest WAL in time",
        [CAUSE_CERTIFICATE] = "has a TLS certificate that cannot be verified; for a private CA, "
                              "set PGBACKREST_REPO1_STORAGE_CA_FILE",
        [CAUSE_CLOCK] = "rejected the request, because this machine's clock is wrong; set the "
                        "clock with NTP",
        [CAUSE_NO_BUCKET] = "is in a bucket that does not exist; create it, or correct its name",
        [CAUSE_REGION] = "rejected the request; check the endpoint and the region of the bucket",
        [CAUSE_NO_DELETE] = "does not allow this access key to delete files, so old backups "
                            "cannot expire; give the key that permission",
        [CAUSE_HTTP] = "rejected a request",
        [CAUSE_NOT_ENCRYPTED] = "is not encrypted, but a passphrase is set. Remove the CIPHER "
                                "variables, then turn encryption on as "
                                "docs/guide/backup-encryption.md describes",
        [CAUSE_NO_PASSPHRASE] = "is encrypted, but its passphrase is missing. Set " PASSPHRASE
                                ", or restore from the saved file",
        [CAUSE_WRONG_PASSPHRASE] = "cannot be decrypted, because the passphrase is wrong. Nothing "
                                   "was written. Set " PASSPHRASE " to the original passphrase",
    };

    return TEXTS[cause];
}

/* archive-push lists its errors as "repo2: [...". */
static unsigned long
repository_in(const char *error)
{
    for (const char *at = error; (at = strstr(at, "repo")) != NULL; at++) {
        char *end = NULL;
        const unsigned long number = strtoul(at + strlen("repo"), &end, 10);

        if (number > 0 && strncmp(end, ": [", strlen(": [")) == 0) {
            return number;
        }
    }
    return 1;
}

bool
cause_explain(const char *error, bool has_passphrase, struct err *out)
{
    const enum cause cause = cause_of(error, has_passphrase);
    const char *http = strstr(error, HTTP_FAILED);
    const char *tag = strstr(error, "<Code>");
    char further[32] = "";
    char code[64] = "";
    char answer[160] = "";

    if (cause == CAUSE_UNKNOWN || (http == NULL && cause < CAUSE_CERTIFICATE)) {
        return false;
    }
    if (repository_in(error) > 1) {
        (void)snprintf(further, sizeof further, "REPO%lu ", repository_in(error));
    }
    if (http != NULL) {
        const bool has_code = tag != NULL && sscanf(tag, "<Code>%63[A-Za-z0-9_.]", code) == 1;

        (void)snprintf(answer,
                       sizeof answer,
                       " (HTTP status %lu, %s%s)",
                       strtoul(http + strlen(HTTP_FAILED), NULL, 10),
                       has_code ? "error code " : "without an error code",
                       code);
    }
    (void)err_set(
        out, CAUSE_EXPLAINED, "the backup repository %s%s%s", further, cause_text(cause), answer);
    return true;
}
