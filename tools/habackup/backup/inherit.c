#include "tools/habackup/backup/inherit.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/backup_passphrase.h"
#include "base/path.h"
#include "tools/habackup/backup/cause.h"
#include "tools/habackup/backup/option.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/catalog/catalog.h"
#include "tools/habackup/process/process.h"

enum content { CONTENT_UNKNOWN, CONTENT_PLAIN, CONTENT_ENCRYPTED };

/* Of the chosen repository. Unknown also means empty. If that is a mistake, pgBackRest fails, and
 * writes nothing. */
static enum content
ask_repository(void)
{
    enum content content = CONTENT_UNKNOWN;
    struct err ignored = {0};
    char *info = NULL;

    if (process_run((const char *const[]){"pgbackrest", "info", "--output=json", NULL},
                    &info,
                    &ignored) != HA_OK) {
        free(info);
        return content;
    }
    json_t *stanzas = catalog_parse_info(info);

    for (size_t i = 0; i < json_array_size(stanzas) && content != CONTENT_PLAIN; i++) {
        const char *why = "";
        int code = CATALOG_MISSING;
        json_t *stanza = json_array_get(stanzas, i);

        (void)json_unpack(
            stanza, "{s:[{s:{s:i,s:s}}]}", "repo", "status", "code", &code, "message", &why);
        if (code == CATALOG_OK || code == CATALOG_NO_BACKUP) {
            content = CONTENT_PLAIN;
        } else if (cause_of(why, false) == CAUSE_NO_PASSPHRASE) {
            content = CONTENT_ENCRYPTED;
        }
    }
    json_decref(stanzas);
    free(info);
    return content;
}

/* The archive command runs for each segment, so the answer is kept in the run directory, as a link
 * to the repository's path. The agent reports the link of an unencrypted one. */
static enum content
content_of_repository(const struct task *task)
{
    const char *slash = strrchr(task->fault, '/');
    const int len = slash != NULL ? (int)(slash - task->fault) : (int)strlen(task->run_dir);
    const char *dir = slash != NULL ? task->fault : task->run_dir;
    char links[CONTENT_ENCRYPTED + 1][TASK_PATH_MAX];
    char place[TASK_PATH_MAX];

    (void)PATH_FORMAT(place, "%s:%s", repository_option("TYPE"), repository_option("PATH"));
    for (enum content c = CONTENT_PLAIN; len > 0 && c <= CONTENT_ENCRYPTED; c++) {
        char known[TASK_PATH_MAX] = "";

        (void)PATH_FORMAT(links[c],
                          c == CONTENT_PLAIN ? "%.*s/" BACKUP_PLAIN_LINK
                                             : "%.*s/repository-%u-encrypted",
                          len,
                          dir,
                          repository_number());
        if (readlink(links[c], known, sizeof known - 1) > 0 && strcmp(known, place) == 0) {
            return c;
        }
        (void)unlink(links[c]);
    }
    const enum content content = ask_repository();

    if (len > 0 && content != CONTENT_UNKNOWN) {
        (void)!symlink(place, links[content]);
    }
    return content;
}

/* The type `none` spares the programs that this one starts the same question. */
static void
inherit(const struct task *task)
{
    if (repository_option("CIPHER_PASS")[0] != '\0' ||
        repository_option("CIPHER_TYPE")[0] != '\0') {
        return;
    }
    const bool is_plain = content_of_repository(task) == CONTENT_PLAIN;

    repository_set_option("CIPHER_TYPE", is_plain ? "none" : option_get("REPO1_CIPHER_TYPE"));
    repository_set_option("CIPHER_PASS", is_plain ? "" : option_get("REPO1_CIPHER_PASS"));
}

void
inherit_passphrase(const struct task *task)
{
    if (option_get("REPO1_CIPHER_PASS")[0] != '\0' &&
        strcmp(option_get("REPO1_CIPHER_TYPE"), "none") != 0) {
        repository_visit_further(task, inherit);
    }
}
