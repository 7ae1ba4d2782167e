#include "tools/habackup/health/drill.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/path.h"
#include "base/try.h"
#include "tools/habackup/backup/backup.h"
#include "tools/habackup/backup/driver.h"
#include "tools/habackup/backup/progress.h"
#include "tools/habackup/backup/repository.h"
#include "tools/habackup/bootstrap/partial.h"
#include "tools/habackup/bootstrap/restore.h"
#include "tools/habackup/bootstrap/room.h"
#include "tools/habackup/health/apps.h"

/* The operator's query may call anybody's functions, so it is not a superuser's. */
#define READER "hawser_drill"
static const char READER_SQL[] =
    "SET search_path = pg_catalog; CREATE ROLE " READER " LOGIN BYPASSRLS;"
    "ALTER ROLE " READER " SET statement_timeout = 0;"
    "DO $$DECLARE d name; BEGIN"
    " IF to_regrole('pg_read_all_data') IS NOT NULL THEN GRANT pg_read_all_data TO " READER
    "; END IF;"
    " FOR d IN SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 LOOP"
    "  EXECUTE format('GRANT CONNECT ON DATABASE %I TO " READER "', d); END LOOP; END$$";

static int
ask_own_question(const struct recovery *r, struct err *err)
{
    struct recovery as_reader = *r;
    struct task task = *r->task;
    char *answer = NULL;
    int rc = recovery_ask(r, "template1", READER_SQL, &answer, err);

    free(answer);
    answer = NULL;
    task.user = READER;
    as_reader.task = &task;
    as_reader.is_unprivileged = true;
    /* Neither answer nor error is shown: the status is open, and the data are not. */
    if (rc == HA_OK && recovery_ask(&as_reader, task.database, task.sql, &answer, err) != HA_OK) {
        rc = err_set(err,
                     HA_EFAILED,
                     "the check query in HA_BACKUP_DRILL_SQL failed; the error is in that member's "
                     "log. To read it, run: hactl log");
    } else if (rc == HA_OK && strcmp(answer, "t") != 0) {
        rc = err_set(
            err,
            HA_EFAILED,
            "the check query in HA_BACKUP_DRILL_SQL did not return true on the restored data. "
            "Check the query; if it is correct, the backup lacks data that you expect");
    }
    free(answer);
    return rc;
}

/* The operator's query runs in the turn that has its database. */
static int
check_copy(const struct plan *p, const struct recovery *r, struct err *err)
{
    bool has_question = r->task->sql[0] != '\0';
    uint32_t oid = 0;

    progress_begin_phase(PHASE_CHECKING);
    if (databases_left_out_bytes(&p->databases) != 0) {
        TRY(partial_find(r, r->task->database, &oid, err));
        const struct database *asked = databases_find(&p->databases, oid);

        has_question = has_question && (asked == NULL || !asked->is_left_out);
        TRY(partial_close_others(r, &p->databases, has_question ? oid : 0, err));
    }
    TRY(recovery_check(r, err));
    return has_question ? ask_own_question(r, err) : HA_OK;
}

/* Further repositories have the same schemas as the first. */
static int
run_turn(const struct task *task, struct plan *p, struct apps *apps, struct err *said)
{
    char data[TASK_PATH_MAX];
    struct recovery r = {.task = task, .data = data, .is_disposable = true};

    (void)PATH_FORMAT(data, "%s/data", task->into);
    TRY(room_check(task, plan_bytes(p), said));
    room_watch(task);
    int rc = restore_recover(p, &r, said);

    rc = rc == HA_OK ? restore_finish(p, &r, check_copy(p, &r, said), said) : rc;
    rc = room_end_watch(rc, said);
    if (rc == HA_OK && repository_number() == 1) {
        apps_try(apps, &r);
    }
    progress_begin_phase(PHASE_FINISHING);
    recovery_empty(task->into);
    return rc;
}

/* Chooses the database `first`, and the next ones that fit in `bytes`. Returns how many. */
static size_t
choose_turn(struct plan *p, size_t first, uint64_t bytes)
{
    size_t end = p->databases.n;

    databases_choose(&p->databases, first, end);
    while (end > first + 1 && plan_bytes(p) > bytes) {
        p->databases.at[--end].is_left_out = true;
    }
    return end - first;
}

/* `said` has the reason why the database `first` does not fit; the later ones are larger. */
static int
verify_instead(const struct task *task, const struct databases *all, size_t first, struct err *said)
{
    const struct err why = *said;
    char names[96] = "";

    if (backup_verify(task, said) != HA_OK) {
        return said->code;
    }
    for (size_t i = all->n; i-- > first;) {
        const size_t len = strlen(names);

        (void)snprintf(
            names + len, sizeof names - len, "%s%s", len == 0 ? "" : ", ", all->at[i].name);
    }
    return err_set(said,
                   HA_ENOSPC,
                   "%s; all backup checksums match, but %zu of %zu databases were not restored: %s",
                   why.text,
                   all->n - first,
                   all->n,
                   names);
}

int
drill_run(const struct task *task, struct err *said)
{
    static struct plan p;
    static char tablespaces[TASK_PATH_MAX];
    struct task of_archive = *task;
    struct apps apps = {0};
    size_t n_passed = 0;
    unsigned n_turns = 0;

    of_archive.timeline = ""; /* as a restore would find it, with no cluster left to ask */
    p.known_timeline = (uint32_t)strtoul(task->timeline, NULL, 10);
    (void)PATH_FORMAT(tablespaces, "%s/tablespaces", task->into);
    p.tablespaces = tablespaces;
    recovery_empty(task->into);
    TRY(plan_make(&of_archive, "latest", &p, said));
    TRY(driver_list_databases(&p.catalog, p.backup, &p.databases, said));
    uint64_t bytes = room_left(task) / 2; /* only a single database may take all the room */

    do {
        const size_t n = choose_turn(&p, n_passed, bytes);
        const int rc = run_turn(task, &p, &apps, said);

        if (rc == HA_OK) {
            n_passed += n;
            n_turns++;
        } else if (rc == HA_ENOSPC && n > 1) {
            bytes = plan_bytes(&p) / 2;
        } else if (rc == HA_ENOSPC) {
            apps_tell(&apps);
            return verify_instead(task, &p.databases, n_passed, said);
        } else {
            return rc;
        }
    } while (n_passed < p.databases.n);
    apps_tell(&apps);
    const struct err last = *said;

    return n_turns == 1 ? HA_OK : err_set(said, HA_OK, "%s, in %u batches", last.text, n_turns);
}
