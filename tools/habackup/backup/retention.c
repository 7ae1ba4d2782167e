#include "tools/habackup/backup/retention.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "agent/config/variable.h"
#include "base/backup_passphrase.h"
#include "tools/habackup/backup/repository.h"

#define DAY_S 86400
#define KEEP "HA_BACKUP_KEEP"

#define FIELD(member) .field = {.size = 0}
#define GATEWAY_FIELD(member) .gateway_field = {.size = 0}
#define THEN(function) .then = NULL
#define BY(function) .by = NULL
static const struct config_variable ROWS[] = {
#include "agent/config/variables.def"
    {.name = NULL},
};

static void
set(long n, bool is_days)
{
    char number[24];

    (void)snprintf(number, sizeof number, "%ld", n);
    repository_set_option("RETENTION_FULL", number);
    repository_set_option("RETENTION_FULL_TYPE", is_days ? "time" : "count");
}

/* A restore to the beginning of those days needs one full backup from before them. */
static long
count_needed_fulls(const struct catalog *c, long days)
{
    long n = 0;

    for (size_t i = c->n_backups; i-- > 0;) {
        const bool is_full = strcmp(c->backups[i].type, "full") == 0;

        n += is_full;
        if (is_full && (time(NULL) - c->backups[i].stop_s) / DAY_S >= days) {
            break;
        }
    }
    return n;
}

/* The default has days and a least number of full backups, with a space between them. pgBackRest
 * takes only one of the two, so both become the number that satisfies them now. */
int
retention_set(const char *keep, const struct catalog *c, struct err *err)
{
    static bool is_set_here[BACKUP_REPOSITORIES_MAX + 1];
    const unsigned repository = repository_number();
    const char *own = repository_option("RETENTION_FULL");
    const bool is_own_days = strcmp(repository_option("RETENTION_FULL_TYPE"), "time") == 0;
    const bool is_days = strchr(keep, 'd') != NULL;
    const long n = strtol(keep, NULL, 10);
    const char *usual = variable_find(ROWS, KEEP, strlen(KEEP))->otherwise;
    const long needed = count_needed_fulls(c, strtol(usual, NULL, 10));
    const long least = strtol(usual + strcspn(usual, " "), NULL, 10);

    if (own[0] == '\0' || is_set_here[repository]) {
        is_set_here[repository] = true;
        set(keep[0] != '\0' ? n : needed > least ? needed : least, is_days);
    } else if (repository == 1 && keep[0] == '\0' && !is_own_days && strcmp(own, "1") == 0) {
        /* 0.1.0 ignored the option, so a forgotten one must not expire a backup that was kept. */
        set(least, false);
    } else if (repository == 1 && keep[0] != '\0' &&
               (strtol(own, NULL, 10) != n || is_own_days != is_days)) {
        return err_set(
            err,
            HA_EINVAL,
            "the backup succeeded, but old backups are not deleted, because HA_BACKUP_KEEP and "
            "PGBACKREST_REPO1_RETENTION_FULL differ; remove one of the two settings");
    }
    return HA_OK;
}
