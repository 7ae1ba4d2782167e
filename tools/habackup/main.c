/*
 * habackup - what the agent and PostgreSQL run for backups: docs/guide/backup-and-recovery.md.
 */
#include <getopt.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/backup_passphrase.h"
#include "base/command_name.h"
#include "base/lsn.h"
#include "base/system/timestamp.h"
#include "base/try.h"
#include "tools/habackup/backup/backup.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/backup/trial.h"
#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/bootstrap/restore.h"
#include "tools/habackup/catalog/check.h"
#include "tools/habackup/catalog/clusters.h"
#include "tools/habackup/catalog/earlier.h"
#include "tools/habackup/health/drill.h"
#include "tools/habackup/wal/diverged.h"
#include "tools/habackup/wal/keep.h"

#define NICENESS 10 /* clients come first */
#define EXIT_USAGE 2

static struct catalog catalog;

/* A full repository takes no history file. The check says whether one is missing. */
static int
verify(const struct task *task, struct err *said)
{
    (void)!driver_push_history(task, said);
    return repository_each(task, backup_verify, said);
}

static int
refuse_new_plain(const struct task *task, struct err *said)
{
    char name[40];

    if (!repository_is_remote() || repository_is_encrypted()) {
        return HA_OK;
    }
    catalog_free(&catalog);
    const int rc = driver_list(task, &catalog, said);

    if (rc == HA_OK || (catalog.status != CATALOG_MISSING && catalog.status != CATALOG_REMAINS)) {
        return rc;
    }
    (void)snprintf(name, sizeof name, "PGBACKREST_REPO%u_CIPHER_PASS", repository_number());
    return err_set(said,
                   HA_EREFUSED,
                   "remote backups are encrypted by default. " BACKUP_PASSPHRASE_CHOICES,
                   name);
}

/* Without a passphrase, a remote repository only continues the backups that it has of this cluster.
 * pgBackRest archives no WAL either before the first backup has created the stanza. */
static int
back_up_if_known(const struct task *task, struct err *said)
{
    TRY(repository_each(task, refuse_new_plain, said));
    return backup_make(task, said);
}

static int
push(const struct task *task, struct err *said)
{
    TRY(backup_push(task, said));
    exit(0); /* without a line in the server's log */
}

/* One line of JSON for each backup. */
static int
list_one(const struct task *task, struct err *said)
{
    catalog_free(&catalog);
    if (driver_list(task, &catalog, said) != HA_OK) {
        return said->code;
    }
    for (size_t i = 0; i < catalog.n_backups; i++) {
        const struct catalog_backup *b = &catalog.backups[i];
        char ended[TIMESTAMP_MAX];
        char lsn[LSN_TEXT_MAX];

        timestamp_format(b->stop_s, ended);
        lsn_format(b->stop_lsn, lsn);
        /* clang-format off */
        json_t *o = json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:s, s:I, s:I, s:b, s:b, s:i}",
                              "label", b->label, "type", b->type, "ended", ended,
                              "seconds", (json_int_t)(b->stop_s - b->start_s),
                              "major", (json_int_t)b->major, "timeline", (json_int_t)b->timeline,
                              "lsn", lsn, "data_bytes", (json_int_t)b->data_bytes,
                              "stored_bytes", (json_int_t)b->stored_bytes,
                              "has_bad_pages", b->has_bad_pages, "is_encrypted", b->is_encrypted,
                              "repository", (int)repository_number());
        /* clang-format on */

        (void)json_dumpf(o, stdout, JSON_COMPACT);
        (void)putchar('\n');
        json_decref(o);
    }
    return err_set(said, HA_OK, "%zu backups of cluster %s", catalog.n_backups, catalog.cluster);
}

static int
list(const struct task *task, struct err *said)
{
    return repository_each(task, list_one, said);
}

static int
drill(const struct task *task, struct err *said)
{
    return repository_each(task, drill_run, said);
}

static int
drill_if_room(const struct task *task, struct err *said)
{
    const int rc = drill(task, said);

    return rc == HA_ENOSPC ? BACKUP_SUSPECT : rc;
}

static int
clean(const struct task *task, struct err *said)
{
    recovery_empty(task->into);
    return err_set(said, HA_OK, "%s is empty", task->into);
}

static int
fetch(const struct task *task, struct err *said)
{
    (void)said;
    exit(driver_fetch(task));
}

static const struct verb {
    const char *name;
    int n_arguments;
    bool is_nice;
    int (*run)(const struct task *task, struct err *said);
    bool needs_repository;
} VERBS[] = {
    {"archive-push", 1, false, push, true},
    {"archive-get", 2, false, driver_archive_get, true},
    {"fetch", 2, false, fetch, true},
    {"serve", 0, true, driver_serve, true},
    {"backup", 1, true, backup_make, true},
    {"backup-if-known", 1, true, back_up_if_known, true},
    {"verify", 0, true, verify, true},
    {"drill", 0, true, drill, true},
    {"drill-if-room", 0, true, drill_if_room, true},
    {"open", 1, true, restore_open, true},
    {"clean", 0, true, clean, false},
    {"list", 0, false, list, true},
    {"clusters", 0, false, clusters_print, true},
    {"earlier", 0, false, earlier_find, true},
    {"check", 0, false, check_target, true},
    {"restore", 0, false, restore_primary, true},
    {"clone", 0, false, restore_standby, true},
    {"diverged-archive", 0, true, diverged_archive, true},
    {"diverged-keep", 3, false, keep_diverged, false},
    {"diverged-show", 1, false, diverged_show, false},
    {"diverged-discard", 1, false, diverged_discard, false},
    {"diverged-open", 1, true, diverged_open, false},
    {"try", 2, false, trial_run, true},
};

/* NULL for a wrong command line. */
static const struct verb *
parse(int argc, char **argv, struct task *t)
{
    /* clang-format off */
    const struct {
        const char *name;
        const char **value;
    } rows[] = {
        {"repository", &t->repository}, {"cluster", &t->cluster}, {"run-dir", &t->run_dir},
        {"bin-dir", &t->bin_dir}, {"pgdata", &t->pgdata}, {"port", &t->port}, {"user", &t->user},
        {"database", &t->database}, {"timeline", &t->timeline}, {"lsn", &t->lsn},
        {"keep", &t->keep}, {"into", &t->into}, {"target", &t->target}, {"sql", &t->sql},
        {"conninfo", &t->conninfo}, {"primary", &t->primary}, {"listen", &t->listen},
        {"primary-pgdata", &t->primary_pgdata}, {"primary-run-dir", &t->primary_run_dir},
        {"tls-port", &t->tls_port}, {"cases", &t->cases}, {"sysid", &t->sysid},
        {"history", &t->history}, {"limit", &t->limit}, {"only", &t->only},
        {"spare", &t->spare}, {"chosen", &t->chosen}, {"since", &t->since},
        {"doubted", &t->doubted}, {"dropped", &t->dropped}, {"fault", &t->fault},
        {"old-data", &t->old_data}, {"as-of", &t->as_of}, {"plain", &t->plain},
        {"room", &t->room},
        {"stack", &t->stack},
    };
    /* clang-format on */
    struct option options[HA_COUNT_OF(rows) + 1] = {{0}};
    int index = 0;
    int key;

    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        options[i] = (struct option){.name = rows[i].name, .has_arg = required_argument};
        *rows[i].value = "";
    }
    while ((key = getopt_long(argc, argv, "+", options, &index)) == 0) {
        *rows[index].value = optarg;
    }
    for (size_t i = 0; key == -1 && optind < argc && i < HA_COUNT_OF(VERBS); i++) {
        if (strcmp(VERBS[i].name, argv[optind]) == 0 && optind + 1 + VERBS[i].n_arguments == argc) {
            t->arguments = argv + optind + 1;
            return &VERBS[i];
        }
    }
    return NULL;
}

int
main(int argc, char **argv)
{
    struct task task = {0};
    struct err said = {0};
    const struct verb *verb = parse(argc, argv, &task);

    if (verb == NULL) {
        named_fputs(
            "usage: habackup --repository=REPOSITORY [--cluster=ID] list\n"
            "       habackup --repository=REPOSITORY --cluster=ID archive-get NAME PATH\n"
            "The other commands are internal. To manage backups, see hactl backups --help.\n",
            stderr);
        return EXIT_USAGE;
    }
    command_name_set(getenv("HAWSER_COMMAND"));
    (void)umask(077);
    if (verb->is_nice) {
        (void)setpriority(PRIO_PROCESS, 0, NICENESS);
    }
    int rc = verb->needs_repository ? driver_open(&task, &said) : HA_OK;

    rc = rc == HA_OK ? verb->run(&task, &said) : rc;
    if (rc != HA_OK) {
        repository_explain(&said);
    }
    (void)fflush(stdout);
    (void)fprintf(stderr, "habackup: %s\n", said.text);
    return rc >= HA_OK ? rc : 1;
}
