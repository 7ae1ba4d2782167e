#include "tools/habackup/wal/diverged.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/path.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/bootstrap/reading.h"
#include "tools/habackup/process/process.h"
#include "tools/habackup/sql/live.h"
#include "tools/habackup/sql/session.h"
#include "tools/habackup/wal/cases.h"

#define RELATIONS_SHOWN_MAX 200

/* To be released; NULL with `err`. */
static json_t *
read_summary(const struct task *task, struct err *err)
{
    json_t *summary = cases_read(task, task->arguments[0], "summary");

    if (summary == NULL) {
        (void)err_set(
            err,
            HA_ENOTFOUND,
            "this member has no saved commits with the ID %s; to list the IDs, run: hactl diverged",
            task->arguments[0]);
    }
    return summary;
}

static void
print_row(json_t *take_row)
{
    if (take_row != NULL) {
        (void)json_dumpf(take_row, stdout, JSON_COMPACT);
        (void)putchar('\n');
    }
    json_decref(take_row);
}

/* ---- show ---- */

/* Names all relations of the database of `first`, which is "TABLESPACE/DATABASE/FILENODE". */
static void
name_relations(const struct task *task, json_t *relations, const char *first, json_t *names)
{
    const unsigned long oid = strtoul(first + strcspn(first, "/") + 1, NULL, 10);
    char *sql = NULL;
    size_t len = 0;
    char question[96];
    FILE *to = MUST(open_memstream(&sql, &len));

    (void)fputs("SELECT json_object_agg(r, concat(quote_ident(current_database()), '.',"
                " pg_filenode_relation(split_part(r, '/', 1)::oid, split_part(r, '/', 3)::oid)))"
                " FROM unnest('{0/0/0",
                to);
    for (void *i = json_object_iter(relations); i != NULL;
         i = json_object_iter_next(relations, i)) {
        const char *key = json_object_iter_key(i);

        if (key[strspn(key, "0123456789/")] == '\0' &&
            strtoul(key + strcspn(key, "/") + 1, NULL, 10) == oid) {
            (void)fprintf(to, ",%s", key);
            (void)json_object_set_new(names, key, json_null());
        }
    }
    (void)fputs("}'::text[]) r WHERE pg_filenode_relation(split_part(r, '/', 1)::oid,"
                " split_part(r, '/', 3)::oid) IS NOT NULL",
                to);
    (void)fclose(to);
    (void)snprintf(
        question, sizeof question, "SELECT datname FROM pg_database WHERE oid = %lu", oid);
    char *database = oid == 0 ? strdup("postgres") : live_ask(task, "postgres", question);
    char *answer = database == NULL ? NULL : live_ask(task, database, sql);
    json_t *found = answer == NULL ? NULL : json_loads(answer, 0, NULL);

    (void)json_object_update(names, found);
    json_decref(found);
    free(answer);
    free(database);
    free(sql);
}

/* The cluster may have given the file of a relation that was made beyond the fork to another. */
static void
print_relations(const struct task *task, json_t *list)
{
    json_t *relations = json_object_get(list, "relations");
    json_t *names = json_object();
    void *i = json_object_iter(relations);

    for (size_t n = 0; i != NULL && n < RELATIONS_SHOWN_MAX; n++) {
        const char *key = json_object_iter_key(i);
        const bool is_new = json_object_get(json_object_get(list, "created"), key) != NULL;

        if (!is_new && json_object_get(names, key) == NULL) {
            name_relations(task, relations, key, names);
        }
        /* clang-format off */
        print_row(json_pack("{s:s, s:O?, s:b, s:O}", "relation", key,
                            "name", is_new ? NULL : json_object_get(names, key), "is_new", is_new,
                            "commits", json_object_iter_value(i)));
        /* clang-format on */
        i = json_object_iter_next(relations, i);
    }
    json_decref(names);
}

int
diverged_show(const struct task *task, struct err *said)
{
    json_t *list = cases_read(task, task->arguments[0], "transactions");
    const json_t *transactions = json_object_get(list, "transactions");

    if (list == NULL) {
        return err_set(said,
                       HA_ENOTFOUND,
                       "the saved commits with the ID %s cannot be listed, because their list is "
                       "missing. To see whether they were saved, run: hactl diverged",
                       task->arguments[0]);
    }
    print_relations(task, list);
    for (size_t i = 0; i < json_array_size(transactions); i++) {
        print_row(json_incref(json_array_get(transactions, i)));
    }
    json_decref(list);
    return err_set(said, HA_OK, "%s/%s", task->cases, task->arguments[0]);
}

/* ---- discard ---- */

int
diverged_discard(const struct task *task, struct err *said)
{
    const char *id = task->arguments[0];
    json_t *summary = read_summary(task, said);
    char mark[32];

    if (summary == NULL) {
        return said->code;
    }
    (void)snprintf(mark, sizeof mark, "%s.discarded", id);
    const struct task waiting = cases_waiting(task);
    const bool may_go = json_is_true(json_object_get(summary, "is_saved")) ||
                        cases_write(task, ".", mark, summary, NULL) == HA_OK ||
                        cases_write(&waiting, ".", mark, summary, said) == HA_OK;

    json_decref(summary);
    if (!may_go) {
        return said->code;
    }
    cases_remove(task, id);
    cases_remove(&waiting, id);
    return err_set(said, HA_OK, "the saved commits with the ID %s were discarded", id);
}

/* ---- open ---- */

int
diverged_open(const struct task *task, struct err *said)
{
    char data[CASES_PATH_MAX];
    struct task reading = *task;
    struct recovery r = {.task = &reading, .data = data};
    json_t *summary = read_summary(task, said);

    if (summary == NULL) {
        return said->code;
    }
    reading.into = cases_path(task, task->arguments[0], "data", data);
    r.major = session_major_of(data);
    r.read_timeline = (uint32_t)cases_number(summary, "timeline");
    const bool is_saved = json_is_true(json_object_get(summary, "is_saved"));
    const char *why = cases_text(summary, is_saved ? "why_no_data" : "obstacle");
    const int rc = is_saved && r.major != 0
                       ? recovery_read(&r, said)
                       : err_set(said,
                                 HA_ENOTFOUND,
                                 "you cannot query the saved commits with the ID %s, because no "
                                 "copy of the database was saved with them: %s",
                                 task->arguments[0],
                                 why[0] != '\0' ? why : "only its WAL was saved");

    json_decref(summary);
    return rc == HA_OK ? reading_serve(&r, 0, said) : rc;
}

/* ---- archive ---- */

static int
is_wal_file(const struct dirent *e)
{
    return e->d_name[0] != '.';
}

/*
 * While the archive lacks the first segment of the cluster's next timeline, a standby that restores
 * from it would take the kept one instead, and replay it beyond the fork.
 */
static int
archive_case(const struct task *task, json_t *summary, void *data, struct err *err)
{
    const char *id = cases_text(summary, "id");
    const char *after = cases_text(summary, "archive_after");
    char dir[CASES_PATH_MAX];
    char path[2 * CASES_PATH_MAX];
    struct dirent **files = NULL;
    int rc = HA_OK;

    if (after[0] == '\0' || !json_is_true(json_object_get(summary, "is_saved")) ||
        json_is_true(json_object_get(summary, "is_archived")) || !driver_has(task, after)) {
        return HA_OK;
    }
    const int n = scandir(cases_path(task, id, "wal", dir), &files, is_wal_file, alphasort);

    if (n < 0) {
        return err_set(err, HA_EIO, "%s: %s", dir, strerror(errno));
    }
    for (int i = 0; i < n; i++) {
        (void)PATH_FORMAT(path, "%s/%s", dir, files[i]->d_name);
        rc = rc != HA_OK || driver_has(task, files[i]->d_name) ? rc : driver_push(path, err);
        free(files[i]);
    }
    free(files);
    if (rc != HA_OK) {
        return rc;
    }
    ++*(unsigned *)data;
    (void)json_object_set_new(summary, "is_archived", json_true());
    return cases_write(task, id, "summary", summary, err);
}

int
diverged_archive(const struct task *task, struct err *said)
{
    unsigned n = 0;

    return cases_each(task, archive_case, &n, said) != HA_OK
               ? said->code
               : err_set(said,
                         HA_OK,
                         "%u sets of commits that a failover left behind were copied to the backup "
                         "repository",
                         n);
}
