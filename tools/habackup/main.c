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

#include "agent/postgres/wal/pg_wal.h"
#include "base/lsn.h"
#include "base/system/timestamp.h"
#include "tools/habackup/diverged.h"
#include "tools/habackup/driver.h"
#include "tools/habackup/keep.h"
#include "tools/habackup/recovery.h"
#include "tools/habackup/repository.h"
#include "tools/habackup/restore.h"
#include "tools/habackup/trial.h"

#define NICENESS 10 /* clients come first */
#define EXIT_USAGE 2
#define EXIT_SUSPECT 3 /* the backup was made, and is no proof of good data */

static struct catalog catalog;

/* NULL with `err`. */
static const struct catalog_backup *
read_newest(const struct task *task, struct err *err)
{
    const uint32_t timeline = (uint32_t)strtoul(task->timeline, NULL, 10);

    catalog_free(&catalog);
    if (driver_list(task, &catalog, err) != HA_OK) {
        return NULL;
    }
    if (catalog.n_backups > 0 &&
        driver_list_archive(&catalog, &catalog.backups[catalog.n_backups - 1], timeline, err) !=
            HA_OK) {
        return NULL;
    }
    const struct catalog_backup *newest = catalog_choose(&catalog, CATALOG_LATEST);

    if (newest == NULL) {
        (void)err_set(err, HA_ENOTFOUND, "no backup leads to the present timeline");
        return NULL;
    }
    if (newest->has_bad_pages) {
        (void)err_set(err, HA_ECORRUPT, "%s has pages with wrong checksums", newest->label);
        return NULL;
    }
    return newest;
}

static int
back_up_into_one(const struct task *task, struct err *said)
{
    const char *type = task->arguments[0];
    const bool is_first = strcmp(type, "init") == 0;
    struct err contradiction = {0};
    const bool may_expire = repository_set_retention(task->keep, &contradiction) == HA_OK;

    if (driver_backup(task, is_first ? "full" : type, said) != HA_OK) {
        return said->code;
    }
    const struct catalog_backup *b = read_newest(task, said);

    if (b != NULL && !may_expire) {
        *said = contradiction;
        return EXIT_SUSPECT;
    }
    /* A damaged backup must not take the place of a good one. */
    if (b == NULL || driver_expire(said) != HA_OK) {
        return EXIT_SUSPECT;
    }
    const struct catalog_backup *before = catalog_choose(
        &catalog, (struct catalog_target){.before_s = INT64_MAX, .lsn = b->start_lsn});
    /* A first backup continues nothing: the cluster may have followed another site meanwhile. */
    const struct catalog_walk walk =
        catalog_walk(&catalog, before != NULL && !is_first ? before : b, 0);

    if (walk.has_hole) {
        (void)err_set(said,
                      HA_OK,
                      "%s is good, but %s it the archive lacks %s",
                      b->label,
                      walk.end_lsn < b->stop_lsn ? "before" : "after",
                      walk.missing);
        return EXIT_SUSPECT;
    }
    return err_set(said,
                   HA_OK,
                   "%s (%s), %llu MB of data, %llu MB stored",
                   b->label,
                   b->type,
                   (unsigned long long)(b->data_bytes >> 20),
                   (unsigned long long)(b->stored_bytes >> 20));
}

static int
back_up(const struct task *task, struct err *said)
{
    if ((strcmp(task->arguments[0], "init") == 0 && driver_prepare(task, said) != HA_OK) ||
        driver_push_history(task, said) != HA_OK) {
        return said->code;
    }
    return repository_each(task, back_up_into_one, said);
}

/* A hole that a later backup has passed is history: it is named, and is no failure any more. */
static int
verify_one(const struct task *task, struct err *said)
{
    char older[2 * CATALOG_NAME_MAX] = "";
    char since[TIMESTAMP_MAX];
    uint64_t until_lsn = 0;
    const struct catalog_backup *newest = read_newest(task, said);

    if (newest == NULL) {
        return said->code;
    }
    (void)pg_lsn_parse(task->lsn, &until_lsn);
    for (const struct catalog_backup *b = catalog.backups; b <= newest; b++) {
        if (!catalog_is_ancestor(&catalog, b)) {
            continue;
        }
        const struct catalog_walk walk = catalog_walk(&catalog, b, until_lsn);

        if (walk.has_hole) {
            (void)snprintf(older, sizeof older, "; before that the archive lacks %s", walk.missing);
        }
        if (walk.has_hole && b == newest) {
            return err_set(said, HA_ENOTFOUND, "the archive lacks %s", walk.missing);
        }
        if (!walk.has_hole) {
            timestamp_format(b->stop_s + 1, since);
            return driver_verify(said) != HA_OK
                       ? said->code
                       : err_set(said,
                                 HA_OK,
                                 "all checksums match; no hole in %llu segments from timeline %u "
                                 "to %u, since %s%s",
                                 (unsigned long long)walk.n_segments,
                                 (unsigned)b->timeline,
                                 (unsigned)catalog.history[0].timeline,
                                 since,
                                 older);
        }
    }
    return err_set(said, HA_ENOTFOUND, "there is no backup");
}

static int
verify(const struct task *task, struct err *said)
{
    return driver_push_history(task, said) == HA_OK ? repository_each(task, verify_one, said)
                                                    : said->code;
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
        json_t *o = json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:s, s:I, s:I, s:b, s:i}",
                              "label", b->label, "type", b->type, "ended", ended,
                              "seconds", (json_int_t)(b->stop_s - b->start_s),
                              "major", (json_int_t)b->major, "timeline", (json_int_t)b->timeline,
                              "lsn", lsn, "data_bytes", (json_int_t)b->data_bytes,
                              "stored_bytes", (json_int_t)b->stored_bytes,
                              "has_bad_pages", b->has_bad_pages,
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
    return repository_each(task, restore_drill, said);
}

static int
drill_if_room(const struct task *task, struct err *said)
{
    struct task unasked = *task;

    unasked.is_unasked = true;
    const int rc = drill(&unasked, said);

    return rc == HA_ENOSPC ? EXIT_SUSPECT : rc;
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
    {"archive-push", 1, false, driver_archive_push, true},
    {"archive-get", 2, false, driver_archive_get, true},
    {"fetch", 2, false, fetch, true},
    {"serve", 0, true, driver_serve, true},
    {"backup", 1, true, back_up, true},
    {"verify", 0, true, verify, true},
    {"drill", 0, true, drill, true},
    {"drill-if-room", 0, true, drill_if_room, true},
    {"open", 1, true, restore_open, true},
    {"clean", 0, true, clean, false},
    {"list", 0, false, list, true},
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
        {"history", &t->history}, {"limit", &t->limit},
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
        (void)fputs("usage: habackup --repository=REPOSITORY [--cluster=ID] list\n"
                    "       habackup --repository=REPOSITORY --cluster=ID archive-get NAME PATH\n"
                    "All other uses are the agent's: see hactl backups --help.\n",
                    stderr);
        return EXIT_USAGE;
    }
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
