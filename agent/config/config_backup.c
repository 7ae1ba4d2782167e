/*
 * Backups and restores: HA_BACKUP, HA_BACKUP_*, HA_RESTORE_*. docs/guide/backup-and-recovery.md
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/config/config_internal.h"
#include "base/backup_passphrase.h"
#include "base/names.h"
#include "base/system/sftp.h"
#include "base/system/timestamp.h"
#include "base/text.h"
#include "base/try.h"

#define DAY_S 86400U
#define S3 "s3://"
#define DIGITS "0123456789"
#define HEX DIGITS "abcdefABCDEF"

static int
read_time_of_day(uint32_t *out, struct err *err)
{
    const char *value = config_env_or_default("HA_BACKUP_AT");
    char whole[TIMESTAMP_MAX];
    int64_t at_s = 0;

    (void)snprintf(whole, sizeof whole, "1970-01-02T%.5sZ", value);
    if (strlen(value) != strlen("02:00") || timestamp_parse(whole, &at_s) != TIMESTAMP_ZONED) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_BACKUP_AT=%.40s: invalid time of day. Use HH:MM in UTC, such as 03:00",
                       value);
    }
    *out = (uint32_t)(at_s % DAY_S);
    return HA_OK;
}

static int
read_keep(struct backup_plan *plan, struct err *err)
{
    const char *value = config_env("HA_BACKUP_KEEP");

    plan->keep[0] = '\0';
    if (value == NULL) {
        return HA_OK;
    }
    const size_t n = strspn(value, DIGITS);

    if (n == 0 || n > 4 || value[0] == '0' || (value[n] != '\0' && strcmp(value + n, "d") != 0)) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_BACKUP_KEEP=%.40s: invalid value. Use the number of full backups to "
                       "keep (1 to 9999), or a number of days such as 30d",
                       value);
    }
    (void)snprintf(plan->keep, sizeof plan->keep, "%.5s", value);
    return HA_OK;
}

int
config_read_backup_plan(struct config *out, struct err *err)
{
    struct backup_plan *plan = &out->backup.plan;

    if (config_env("HA_BACKUP_MAX_AGE") == NULL) {
        plan->max_age_s = 2 * plan->every_s;
    }
    plan->is_drill_unasked = config_env("HA_BACKUP_DRILL_EVERY") == NULL;
    return read_time_of_day(&plan->at_s, err) != HA_OK ? HA_EINVAL : read_keep(plan, err);
}

static int
check_sftp(const char *name, const struct sftp_place *place, struct err *err)
{
    char pin[SFTP_PIN_MAX];
    struct err why = {0};

    if (sftp_find_pin(config_env_foreign(SFTP_PIN_VARIABLE), place->host, pin, &why) != HA_OK) {
        return err_set(err, HA_EINVAL, "%s: %s", name, why.text);
    }
    return config_env_has(SFTP_KEY_VARIABLE)
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "%s: an SFTP repository needs an SSH key; set " SFTP_KEY_VARIABLE,
                         name);
}

/* It becomes a part of archive_command. No message shows it: somebody may put a key into it. */
static int
read_repository(const char *name, char out[CONFIG_PATH_MAX], struct err *err)
{
    const char *value = config_env(name);
    const bool is_s3 = value != NULL && strncmp(value, S3, strlen(S3)) == 0;
    struct sftp_place sftp;
    const bool is_sftp = value != NULL && sftp_parse(value, &sftp);
    const char *at = is_s3 ? value + strlen(S3) : is_sftp ? sftp.path : value;
    bool is_valid = value == NULL || (is_s3 ? isalnum((unsigned char)*at) != 0 : *at == '/');

    for (; at != NULL && *at != '\0'; at++) {
        is_valid = is_valid && (isalnum((unsigned char)*at) != 0 || strchr("/._-", *at) != NULL) &&
                   (at[0] != '/' || (at[1] != '/' && at[1] != '.' && at[1] != '\0'));
    }
    if (!is_valid || (value != NULL && strlen(value) >= CONFIG_PATH_MAX)) {
        return err_set(
            err,
            HA_EINVAL,
            "%s: invalid backup location. Use /DIRECTORY, " S3 "BUCKET/PATH or " SFTP_FORM
            ", with only letters, digits and ._- in the path, and without a / at the end",
            name);
    }
    (void)snprintf(out, CONFIG_PATH_MAX, "%s", value == NULL ? "" : value);
    if (is_s3 && (!config_env_has("PGBACKREST_REPO1_S3_ENDPOINT") ||
                  !config_env_has("PGBACKREST_REPO1_S3_REGION"))) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: an S3 repository also needs PGBACKREST_REPO1_S3_ENDPOINT and "
                       "PGBACKREST_REPO1_S3_REGION",
                       name,
                       value);
    }
    return is_sftp ? check_sftp(name, &sftp, err) : HA_OK;
}

static bool
is_target(const char *text)
{
    const size_t high = strspn(text, HEX);
    const size_t low = text[high] == '/' ? strspn(text + high + 1, HEX) : 0;
    int64_t at_s;

    return strcmp(text, "latest") == 0 || timestamp_parse(text, &at_s) == TIMESTAMP_ZONED ||
           (high >= 1 && high <= 8 && low >= 1 && low <= 8 && text[high + 1 + low] == '\0');
}

static int
read_restore(struct config_backup *b, struct err *err)
{
    const char *timeline = config_env("HA_RESTORE_TIMELINE");
    uint64_t number = 0;
    int64_t as_of_s;

    if (timeline != NULL &&
        config_parse_number("HA_RESTORE_TIMELINE", timeline, 1, UINT32_MAX, &number, err) != 0) {
        return HA_EINVAL;
    }
    (void)snprintf(b->restore_timeline, sizeof b->restore_timeline, "%u", (unsigned)number);
    if (read_repository("HA_RESTORE_FROM", b->restore_from, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (b->restore_from[0] == '\0') {
        return b->restore_to[0] == '\0' && b->restore_cluster[0] == '\0' && timeline == NULL &&
                       b->restore_as_of[0] == '\0'
                   ? HA_OK
                   : err_set(err,
                             HA_EINVAL,
                             "HA_RESTORE_TO, HA_RESTORE_CLUSTER, HA_RESTORE_TIMELINE and "
                             "HA_RESTORE_AS_OF can be set only together with HA_RESTORE_FROM. Set "
                             "HA_RESTORE_FROM to the "
                             "location of the backups, or unset these variables");
    }
    if (!is_target(b->restore_to)) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_RESTORE_TO=%.80s: Hawser cannot tell which point in time to restore. "
                       "Set it to `latest` for the newest data, to a date and time with a time "
                       "zone such as 2027-01-31T03:00:00+01:00, or to a position in PostgreSQL's "
                       "write-ahead log (LSN) such as 0/3000060",
                       b->restore_to);
    }
    if (b->restore_as_of[0] != '\0' &&
        timestamp_parse(b->restore_as_of, &as_of_s) != TIMESTAMP_ZONED) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_RESTORE_AS_OF=%s: invalid time. Use a date and time with a time zone, "
                       "such as 2027-01-31T03:00:00+01:00",
                       b->restore_as_of);
    }
    const size_t n = strspn(b->restore_cluster, DIGITS "abcdef");

    return b->restore_cluster[n] == '\0' && (n == 0 || n == 16)
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "HA_RESTORE_CLUSTER=%s: invalid cluster ID. Use the 16 hexadecimal digits "
                         "that identify the cluster whose backups you want to restore",
                         b->restore_cluster);
}

static int
check_places(const struct config *c, struct err *err)
{
    const struct config_backup *b = &c->backup;
    const size_t len = strlen(c->pgdata);

    if (b->repository[0] == '\0') {
        return !b->plan.is_clone_source
                   ? HA_OK
                   : err_set(err,
                             HA_EINVAL,
                             "HA_CLONE_FROM=backup needs a backup repository; set HA_BACKUP");
    }
    if (strncmp(b->repository, c->pgdata, len) == 0 && strchr("/", b->repository[len]) != NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_BACKUP=%s: the repository is inside PGDATA, so the backups would be "
                       "lost together with the database. Use a directory on another disk",
                       b->repository);
    }
    if (b->port == c->port_database || b->port == c->port_peer || b->port == c->port_http) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_BACKUP_PORT=%u: PostgreSQL or the agent uses the same port. Choose a "
                       "different port",
                       b->port);
    }
    return b->drill_dir[0] == '/'
               ? HA_OK
               : err_set(
                     err,
                     HA_EINVAL,
                     "HA_BACKUP_DRILL_DIR=%s: not an absolute path. Use a path that begins with /",
                     b->drill_dir);
}

static void
warn_if_set(struct config *out, const char *const options[], size_t n)
{
    char name[48];

    for (size_t i = 0; i < n; i++) {
        (void)snprintf(name, sizeof name, "PGBACKREST_%s", options[i]);
        if (config_env_has(name)) {
            config_warn(out,
                        "%s is ignored, because Hawser sets this option itself when HA_BACKUP is "
                        "set. You can remove the variable",
                        name);
        }
    }
}

/* A refusal would stop a cluster that has run with them so far. */
static void
warn_of_ignored_options(struct config *out)
{
    static const char *const IGNORED[] = {"STANZA",
                                          "REPO1_PATH",
                                          "REPO1_S3_BUCKET",
                                          "PG1_PATH",
                                          "PG1_PORT",
                                          "PG1_USER",
                                          "PG1_SOCKET_PATH",
                                          "LOCK_PATH",
                                          "TYPE",
                                          "FORCE",
                                          "LINK_ALL",
                                          "LINK_MAP",
                                          "TABLESPACE_MAP",
                                          "DB_INCLUDE",
                                          "DB_EXCLUDE"};
    static const char *const OF_SFTP[] = {"REPO1_SFTP_HOST",
                                          "REPO1_SFTP_HOST_PORT",
                                          "REPO1_SFTP_HOST_USER",
                                          "REPO1_SFTP_HOST_KEY_CHECK_TYPE",
                                          "REPO1_SFTP_HOST_KEY_HASH_TYPE",
                                          "REPO1_SFTP_KNOWN_HOST"};

    warn_if_set(out, IGNORED, HA_COUNT_OF(IGNORED));
    if (text_begins(out->backup.repository, SFTP_SCHEME)) {
        warn_if_set(out, OF_SFTP, HA_COUNT_OF(OF_SFTP));
    }
    if (config_env_has("PGBACKREST_REPO1_RETENTION_FULL") && config_env("HA_BACKUP_KEEP") == NULL) {
        config_warn(out,
                    "Hawser keeps at least 2 full backups, even if PGBACKREST_REPO1_RETENTION_FULL "
                    "is 1. To keep only one, also set HA_BACKUP_KEEP=1");
    }
}

static bool
has_option(unsigned repository, const char *option, const char *values)
{
    char name[48];

    (void)snprintf(name, sizeof name, "PGBACKREST_REPO%u_%s", repository, option);
    const char *value = config_env_foreign(name);

    return value != NULL && (values == NULL || names_contain(values, value));
}

static bool
is_encrypted(unsigned repository)
{
    return has_option(repository, "CIPHER_PASS", NULL) &&
           !has_option(repository, "CIPHER_TYPE", "none");
}

/* Only habackup can see whether a cluster already has unencrypted backups, which must continue. So
 * a missing passphrase is an error only with an explicit `on`. */
static int
check_encryption(struct config *out, struct err *err)
{
    struct config_backup *b = &out->backup;

    if (b->is_encryption_on && !is_encrypted(1)) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_BACKUP_ENCRYPTION=on, but the backups have no passphrase, or their "
                       "cipher type is none. " BACKUP_PASSPHRASE_CHOICES,
                       "PGBACKREST_REPO1_CIPHER_PASS");
    }
    if (!b->is_encryption_on && config_env("HA_BACKUP_ENCRYPTION") != NULL) {
        return HA_OK;
    }
    for (unsigned n = 1; n <= BACKUP_REPOSITORIES_MAX; n++) {
        const bool is_remote =
            (n == 1 && b->repository[0] != '/') || has_option(n, "TYPE", BACKUP_REMOTE_TYPES);

        if (is_encrypted(1) && (has_option(n, "PATH", NULL) || has_option(n, "TYPE", NULL)) &&
            !has_option(n, "CIPHER_PASS", NULL) && !has_option(n, "CIPHER_TYPE", NULL)) {
            b->last_heir = n;
        } else if (is_remote && !is_encrypted(n)) {
            (void)snprintf(b->missing_passphrase,
                           sizeof b->missing_passphrase,
                           "PGBACKREST_REPO%u_CIPHER_PASS",
                           n);
            config_warn(out,
                        "The remote backups have no passphrase. " BACKUP_PASSPHRASE_CHOICES,
                        b->missing_passphrase);
            break;
        }
    }
    return HA_OK;
}

int
config_read_backup(struct config *out, struct err *err)
{
    struct config_backup *b = &out->backup;

    if (read_repository("HA_BACKUP", b->repository, err) != HA_OK ||
        read_restore(b, err) != HA_OK) {
        return HA_EINVAL;
    }
    if ((b->repository[0] != '\0' || b->restore_from[0] != '\0') &&
        (b->program[0] == '\0' || out->guardian[0] == '\0' || !config_env_finds("pgbackrest"))) {
        return err_set(err,
                       HA_EINVAL,
                       "backups and restores (HA_BACKUP, HA_RESTORE_FROM) need the programs "
                       "pgbackrest and habackup, but one is missing. Install pgbackrest in PATH, "
                       "and habackup next to haguard");
    }
    if (b->repository[0] != '\0') {
        warn_of_ignored_options(out);
        TRY(check_encryption(out, err));
    }
    return check_places(out, err);
}
