#include "tools/habackup/catalog/earlier.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/encrypted_folder.h"
#include "base/try.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/plain.h"
#include "tools/habackup/backup/repository.h"

#define ID_DIGITS 16

static struct catalog catalog;
static struct catalog_name latest;
static int64_t latest_s;

/* Stanzas with other names belong to other programs. */
static bool
begins_with_id(const char *text)
{
    return strspn(text, "0123456789abcdef") == ID_DIGITS && strcspn(text, "\n") == ID_DIGITS;
}

/* A backup without a name, as all are before 0.6.0, could be one of any cluster. */
static int
judge_cluster(const struct task *task, const char *cluster, struct err *err)
{
    struct task one = *task;

    one.cluster = cluster;
    one.target = "latest"; /* as a restore does, it reads unencrypted backups too */
    option_set("STANZA", "%s", cluster);
    catalog_free(&catalog);
    const int rc = driver_list(&one, &catalog, err);

    if (rc != HA_OK || catalog.n_backups == 0) {
        return catalog.status == CATALOG_MISSING || catalog.status == CATALOG_REMAINS ? HA_OK : rc;
    }
    const int64_t stop_s = catalog.backups[catalog.n_backups - 1].stop_s;

    if ((catalog.stack[0] == '\0' || strcmp(catalog.stack, task->stack) == 0) &&
        stop_s > latest_s) {
        (void)snprintf(latest.text, sizeof latest.text, "%s", cluster);
        latest_s = stop_s;
    }
    return HA_OK;
}

static int
search_part(const struct task *task, bool is_plain, struct err *err)
{
    struct catalog_name *names = NULL;
    char *info = NULL;

    catalog_free(&catalog);
    plain_use(is_plain);
    int rc = driver_list_all(&catalog, &info, err);

    plain_use(false);
    if (rc != HA_OK) {
        return rc;
    }
    const size_t n = catalog_clusters(info, &names);

    /* pgBackRest succeeds for a repository that it cannot read, and prints the reason. */
    if (n == 0 && catalog_read_backups(&catalog, info, "", err) != HA_OK &&
        catalog.status != CATALOG_MISSING) {
        rc = err->code;
    }
    for (size_t i = 0; i < n; i++) {
        struct err why = {0};

        if (begins_with_id(names[i].text) && judge_cluster(task, names[i].text, &why) != HA_OK) {
            rc = err_set(err, why.code, "cluster %s: %s", names[i].text, why.text);
        }
    }
    free(names);
    free(info);
    return rc;
}

/* A cluster whose encryption was turned on later may have all its backups in that folder. */
static int
search_encrypted_folder(struct err *err)
{
    char *names = NULL;
    int rc = HA_OK;

    option_set("STANZA", "%s", "");
    TRY(driver_list_files(ENCRYPTED_FOLDER "/backup", &names, err));
    for (const char *line = names; *line != '\0'; line += strspn(line, "\n")) {
        if (begins_with_id(line)) {
            rc = err_set(err,
                         HA_EREFUSED,
                         "the folder " ENCRYPTED_FOLDER " has encrypted backups of the cluster "
                         "%.16s",
                         line);
        }
        line += strcspn(line, "\n");
    }
    free(names);
    return rc;
}

static int
search_repository(const struct task *task, struct err *said)
{
    TRY(search_part(task, false, said));
    if (repository_number() == 1) {
        TRY(plain_is_above() ? search_part(task, true, said) : search_encrypted_folder(said));
    }
    return err_set(said, HA_OK, "the repository was searched for earlier clusters");
}

int
earlier_find(const struct task *task, struct err *said)
{
    const int rc = repository_each(task, search_repository, said);

    if (latest_s != 0) {
        (void)printf("{\"earlier\": \"%s\"}\n", latest.text);
    }
    return rc;
}
