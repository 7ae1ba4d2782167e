/*
 * sftp.h - the address of a repository on an SFTP server, and the pin of that server's host key.
 */
#ifndef HA_BASE_SFTP_H
#define HA_BASE_SFTP_H

#include <stdbool.h>

#include "base/err.h"

#define SFTP_SCHEME "sftp://"
#define SFTP_FORM SFTP_SCHEME "USER@HOST[:PORT]/PATH"
#define SFTP_KEY_VARIABLE "PGBACKREST_REPO1_SFTP_PRIVATE_KEY_FILE"
#define SFTP_PIN_VARIABLE "PGBACKREST_REPO1_SFTP_HOST_FINGERPRINT"
#define SFTP_PIN_MAX 65 /* a SHA-256 in hexadecimal digits, with its NUL */

struct sftp_place {
    char user[64];
    char host[254];
    unsigned port;
    const char *path; /* points into the address, at a slash */
};

/* False if it is not SFTP_FORM. The path is not judged. */
bool sftp_parse(const char *address, struct sftp_place *out);

/* `pins` is the value of SFTP_PIN_VARIABLE, or NULL: a list with commas. Each pin is a SHA-256, in
 * hexadecimal digits or as `ssh-keygen -l` prints it, and after "HOST=" holds for that host alone.
 * `out` gets the one of `host` as pgBackRest compares it. */
int sftp_find_pin(const char *pins, const char *host, char out[SFTP_PIN_MAX], struct err *err)
    HA_MUST_CHECK;

/* The 64 hexadecimal digits at `hex` as `ssh-keygen -l` prints them. False if there are none. */
bool sftp_show_pin(const char *hex, char out[SFTP_PIN_MAX]);

#endif
