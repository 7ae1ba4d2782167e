#include "tools/habackup/backup/repository.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/backup_passphrase.h"
#include "base/memory.h"
#include "base/names.h"
#include "base/system/sftp.h"
#include "base/text.h"
#include "tools/habackup/backup/option.h"

#define S3 "s3://"
#define CIPHER "aes-256-cbc" /* pgBackRest has no other */
#define NAME_MAX_BYTES 48

static unsigned given = 1;
static unsigned chosen = 1;

static const char *
name_of(unsigned number, const char *option, char out[NAME_MAX_BYTES])
{
    (void)snprintf(out, NAME_MAX_BYTES, "REPO%u_%s", number, option);
    return out;
}

static const char *
get(unsigned number, const char *option)
{
    char name[NAME_MAX_BYTES];

    return option_get(name_of(number, option, name));
}

static bool
exists(unsigned number)
{
    return get(number, "PATH")[0] != '\0' || get(number, "TYPE")[0] != '\0';
}

static bool
is_at(unsigned number, const char *place)
{
    const bool is_s3 = strcmp(get(number, "TYPE"), "s3") == 0;
    const char *path = get(number, "PATH");
    char own[2 * TASK_PATH_MAX];

    (void)snprintf(own,
                   sizeof own,
                   "%s%s%s",
                   is_s3 ? S3 : "",
                   is_s3 ? get(number, "S3_BUCKET") : "",
                   strcmp(path, "/") == 0 ? "" : path);
    return strcmp(own, place) == 0;
}

static void
choose(unsigned number)
{
    chosen = number;
    option_set("REPO", "%u", number);
}

static int
open_sftp(const struct sftp_place *place, struct err *err)
{
    const char *key = get(1, "SFTP_PRIVATE_KEY_FILE");
    char pin[SFTP_PIN_MAX];

    if (sftp_find_pin(get(1, "SFTP_HOST_FINGERPRINT"), place->host, pin, err) != HA_OK) {
        return err->code;
    }
    if (access(key, R_OK) != 0) {
        return err_set(err,
                       HA_EINVAL,
                       SFTP_KEY_VARIABLE ": %s: %s. Use a key file that user %u can read",
                       key,
                       strerror(errno),
                       (unsigned)getuid());
    }
    option_set("REPO1_TYPE", "sftp");
    option_set("REPO1_PATH", "%s", place->path);
    option_set("REPO1_SFTP_HOST", "%s", place->host);
    option_set("REPO1_SFTP_HOST_PORT", "%u", place->port);
    option_set("REPO1_SFTP_HOST_USER", "%s", place->user);
    option_set("REPO1_SFTP_HOST_KEY_CHECK_TYPE", "fingerprint");
    option_set("REPO1_SFTP_HOST_KEY_HASH_TYPE", "sha256");
    option_set("REPO1_SFTP_HOST_FINGERPRINT", "%s", pin);
    return HA_OK;
}

/* Without a cipher type, pgBackRest ignores a passphrase, and writes unencrypted files. */
static void
imply_ciphers(void)
{
    char name[NAME_MAX_BYTES];

    for (unsigned n = 1; n <= BACKUP_REPOSITORIES_MAX; n++) {
        if (get(n, "CIPHER_PASS")[0] != '\0' && get(n, "CIPHER_TYPE")[0] == '\0') {
            option_set(name_of(n, "CIPHER_TYPE", name), CIPHER);
        }
    }
}

int
repository_open(const char *place, struct err *err)
{
    const bool is_s3 = strncmp(place, S3, strlen(S3)) == 0;
    const char *bucket = place + (is_s3 ? strlen(S3) : 0);
    const char *path = bucket + strcspn(bucket, "/");
    struct sftp_place sftp;

    imply_ciphers();
    if (sftp_parse(place, &sftp)) {
        return open_sftp(&sftp, err);
    }
    if (!is_s3 && place[0] != '/') {
        return err_set(
            err, HA_EINVAL, "--repository must be /DIRECTORY, " S3 "BUCKET/PATH or " SFTP_FORM);
    }
    /* Two clouds may have the same path, so a type of its own makes the first a different one. */
    for (unsigned n = 2; n <= BACKUP_REPOSITORIES_MAX && given == 1; n++) {
        const char *type = get(1, "TYPE");

        if (is_at(n, place) && (is_s3 || type[0] == '\0' || strcmp(type, get(n, "TYPE")) == 0 ||
                                strcmp(type, "posix") == 0)) {
            given = n;
        }
    }
    if (given != 1) {
        option_set("REPO1_TYPE", "posix");
        option_set("REPO1_PATH", "/nonexistent");
        return HA_OK;
    }
    if (is_s3 || strcmp(get(1, "TYPE"), "s3") == 0) {
        option_set("REPO1_TYPE", is_s3 ? "s3" : "posix");
    }
    option_set("REPO1_S3_BUCKET", "%.*s", (int)(path - bucket), bucket);
    option_set("REPO1_PATH", "%s", path[0] == '\0' ? "/" : path);
    return HA_OK;
}

void
repository_explain(struct err *said)
{
    static const char HOST[] = "host [";
    const char *at = strstr(said->text, HOST);
    char pin[SFTP_PIN_MAX];

    if (at != NULL && strstr(at, "] and configured fingerprint") != NULL &&
        sftp_show_pin(at + strlen(HOST), pin)) {
        (void)err_set(
            said,
            said->code,
            "the SFTP server's host key differs from the configured fingerprint. The server "
            "presented %s; accept that key only if ssh-keygen -l prints it on the server itself",
            pin);
    }
}

void
repository_choose_given(void)
{
    choose(given);
}

unsigned
repository_number(void)
{
    return chosen;
}

const char *
repository_option(const char *option)
{
    return get(chosen, option);
}

bool
repository_is_remote(void)
{
    return names_contain(BACKUP_REMOTE_TYPES, get(chosen, "TYPE"));
}

bool
repository_is_encrypted(void)
{
    return strcmp(get(chosen, "CIPHER_TYPE"), CIPHER) == 0;
}

void
repository_forget_further(void)
{
    static const char PREFIX[] = "PGBACKREST_REPO";

    for (size_t i = 0; environ[i] != NULL;) {
        char *name = MUST(strndup(environ[i], strcspn(environ[i], "=")));
        const bool is_further =
            text_begins(name, PREFIX) && strtoul(name + strlen(PREFIX), NULL, 10) > 1;

        i = is_further && getenv(name) != NULL && unsetenv(name) == 0 ? 0 : i + 1;
        free(name);
    }
}

int
repository_each(const struct task *task, repository_job job, struct err *said)
{
    repository_choose_given();
    int rc = job(task, said);

    for (unsigned n = 2; given == 1 && n <= BACKUP_REPOSITORIES_MAX; n++) {
        struct err further = {0};
        const struct err before = *said;

        if (!exists(n)) {
            continue;
        }
        choose(n);
        const int own = job(task, &further);

        /* The text may be cut, so a failure comes first. A drill's lack of room hides none. */
        if (own != HA_OK && (rc == HA_OK || (rc == HA_ENOSPC && own != rc))) {
            (void)err_set(said, further.code, "repository %u: %s", n, further.text);
            rc = own;
        } else {
            (void)err_set(said, before.code, "%s; repository %u: %s", before.text, n, further.text);
        }
    }
    return rc;
}

void
repository_visit_further(const struct task *task, void (*visit)(const struct task *task))
{
    for (unsigned n = 2; n <= BACKUP_REPOSITORIES_MAX; n++) {
        if (exists(n)) {
            choose(n);
            visit(task);
        }
    }
    chosen = 1;
    option_set("REPO", "%s", "");
}

void
repository_set_option(const char *option, const char *value)
{
    char name[NAME_MAX_BYTES];

    option_set(name_of(chosen, option, name), "%s", value);
}
