#include "tools/habackup/cause.h"

#include <string.h>

#include "base/err.h"
#include "base/require.h"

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
    {CAUSE_NO_NAME,   "unable to get address", ""},
    {CAUSE_UNKNOWN,   "unable to connect to 'dbname", ""},
    {CAUSE_OFF,       "unable to connect to '", ""},
    {CAUSE_OFF,       "timeout connecting to '", ""},
    {CAUSE_OFF,       "libssh2 handshake", ""},
    {CAUSE_LOGIN,     "public key authentication failed", ""},
    {CAUSE_LOGIN,     "request failed with 403", ""},
    {CAUSE_HUNG_UP,   "libssh2 err", "[-7]"},
    {CAUSE_HUNG_UP,   "libssh2 err", "[-13]"},
    {CAUSE_HUNG_UP,   "libssh2 err", "[-43]"},
    {CAUSE_NO_RIGHTS, "sftp error [3]", ""},
    {CAUSE_NO_RIGHTS, "Permission denied", "/archive/"},
    {CAUSE_NO_RIGHTS, "Permission denied", "/backup/"},
    {CAUSE_NO_RIGHTS, "Read-only file system", ""},
    {CAUSE_UNKNOWN,   "unable to write '", "libssh2"},
    {CAUSE_UNKNOWN,   "unable to write '", "Input/output error"},
    {CAUSE_UNKNOWN,   "unable to write '", "Stale file handle"},
    {CAUSE_FULL,      "unable to write '", ""}, /* a short write, with an earlier call's errno */
    {CAUSE_EMPTY,     "FileMissingError", "unable to load info file"},
    {CAUSE_NO_WAL,    "was not archived before", ""},
    /* clang-format on */
};

enum cause
cause_of(const char *error)
{
    for (size_t i = 0; i < HA_COUNT_OF(SIGNS); i++) {
        if (strstr(error, SIGNS[i].sign) != NULL && strstr(error, SIGNS[i].with) != NULL) {
            return SIGNS[i].cause;
        }
    }
    return CAUSE_UNKNOWN;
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
    };

    return TEXTS[cause];
}
