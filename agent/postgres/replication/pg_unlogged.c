/*
 * One round runs at a time. It searches the files in the thread pool, and then runs a job if there
 * is anything to ask. A round that is overtaken ends after its current statement. It is not cut
 * off, because the server would still commit that statement, unnoticed by the next round.
 */
#include "agent/postgres/replication/pg_unlogged.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/common/pg_task.h"
#include "agent/postgres/replication/pg_lean.h"
#include "agent/postgres/replication/pg_unlogged_job.h"

#define EVERY_MS 10000
#define REST_FACTOR 200 /* the pause grows by so many times what a survey took */
#define REVERT_MS 1000  /* after a start or a promotion, clients that have waited go first */
#define DOUBLINGS_MAX 8
#define SHOWN_S 3600

struct pg_unlogged {
    struct pg_task task;
    struct unlogged_round round; /* of the task or the job, while one runs, */
    bool has_rows;               /* and so is this */
    uint64_t began_ms;

    struct unlogged_wish wish;
    uint64_t wished_ms;
    uint64_t survey_at_ms; /* 0 = immediately */
    bool may_have_marks;
    uint64_t revert_at_ms; /* 0 = this server has not been seen as a primary yet */
    unsigned n_failures;   /* of rounds that revert, in a row */
    bool was_reset;        /* the server has been in recovery, and the loss is not reported yet */
};

static void step(struct postgres *pg);

static uint64_t
now_ms(const struct postgres *pg)
{
    return uv_now(pg->config.loop);
}

/* ---- the files ---- */

/* Only unlogged relations have an init fork, and that of a table is empty. */
static bool
is_table_with_pages(int dir, const char *name, size_t n_digits)
{
    char main_fork[16];
    struct stat st;

    if (fstatat(dir, name, &st, 0) != 0 || st.st_size != 0) {
        return false;
    }
    (void)snprintf(main_fork, sizeof main_fork, "%.*s", (int)n_digits, name);
    return fstatat(dir, main_fork, &st, 0) == 0 && st.st_size != 0;
}

/* The files of relations lie `depth` directories below. NOLINTNEXTLINE(misc-no-recursion) */
static void
search(struct pg_unlogged *u, const char *parent, const char *name, unsigned depth)
{
    char path[2 * PG_PATH_MAX];
    bool is_found = false;

    (void)snprintf(path, sizeof path, "%s/%s", parent, name);
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return;
    }
    for (const struct dirent *e; !(is_found && u->has_rows) && (e = readdir(dir)) != NULL;) {
        const size_t n_digits = strspn(e->d_name, "0123456789");

        if (depth > 0 && e->d_name[0] != '.') {
            search(u, path, e->d_name, depth - 1);
        } else if (strcmp(e->d_name + n_digits, "_init") == 0) {
            is_found = true;
            u->has_rows = u->has_rows || is_table_with_pages(dirfd(dir), e->d_name, n_digits);
        }
    }
    (void)closedir(dir);
    if (is_found) {
        pg_text_add(&u->round.databases, "%lu,", strtoul(name, NULL, 10));
    }
}

static void
search_all(struct postgres *pg)
{
    pg->unlogged->has_rows = false;
    search(pg->unlogged, pg->config.pgdata, "base", 1);
    search(pg->unlogged, pg->config.pgdata, "pg_tblspc", 3);
}

/* ---- the end of a round ---- */

static void
report(struct postgres *pg, bool has_rows, const struct unlogged_facts *facts)
{
    const struct unlogged_facts *old = &pg->facts.unlogged;
    struct pg_facts f;

    if (pg->facts.has_unlogged_rows != has_rows || old->bytes != facts->bytes ||
        old->answered != facts->answered || strcmp(old->stranded, facts->stranded) != 0 ||
        old->emptied_s != facts->emptied_s || strcmp(old->emptied, facts->emptied) != 0) {
        memcpy(&f, &pg->facts, sizeof f);
        f.has_unlogged_rows = has_rows;
        f.unlogged = *facts;
        pg_report_take(pg, &f);
        pg_report_tell(pg);
    }
}

static void
take_findings(struct postgres *pg)
{
    struct pg_unlogged *u = pg->unlogged;
    struct unlogged_facts facts = pg->facts.unlogged;

    if (u->was_reset && u->round.found[0] != '\0') {
        memcpy(facts.emptied, u->round.found, sizeof facts.emptied);
        facts.emptied_s = (uint64_t)time(NULL);
        pg_log(pg,
               LOG_LEVEL_WARN,
               "unlogged_emptied",
               "PostgreSQL has reset these unlogged tables or sequences after a crash or a change "
               "of the primary, so any rows that they had are lost: %s",
               facts.emptied);
    }
    u->was_reset = false;
    facts.bytes = u->round.bytes;
    memcpy(facts.stranded, u->round.stranded, sizeof facts.stranded);
    if (u->round.kind == UNLOGGED_CONVERT) {
        facts.answered = u->wish.id;
    } else if (u->survey_at_ms != 0) {
        u->survey_at_ms += (now_ms(pg) - u->began_ms) * REST_FACTOR;
    }
    report(pg, u->has_rows, &facts);
}

static void
on_round_done(struct postgres *pg, int rc, const char *text)
{
    struct pg_unlogged *u = pg->unlogged;

    (void)text;
    if (rc != HA_OK || u->round.is_overtaken) {
        u->survey_at_ms = 0;
    } else if (u->round.kind != UNLOGGED_REVERT) {
        take_findings(pg);
    } else {
        u->may_have_marks = u->round.stranded[0] != '\0';
        u->n_failures = u->may_have_marks ? u->n_failures + (u->n_failures < DOUBLINGS_MAX) : 0;
        u->revert_at_ms = now_ms(pg) + ((uint64_t)REVERT_MS << u->n_failures);
        u->survey_at_ms = u->round.found[0] != '\0' ? 0 : u->survey_at_ms;
    }
    step(pg);
}

/* ---- its beginning ---- */

static int
lend_round(struct pg_job *job, void *out)
{
    *(struct unlogged_round **)out = &job->pg->unlogged->round;
    return HA_OK;
}

static int
run_round(struct pg_job *job)
{
    struct unlogged_round *round = NULL;

    TRY(pg_job_on_loop(job, lend_round, (void *)&round));
    return pg_unlogged_job_run(job, round);
}

static void
on_searched(struct postgres *pg)
{
    struct pg_unlogged *u = pg->unlogged;

    if (u->round.databases.len == 0 || u->round.is_overtaken) {
        on_round_done(pg, HA_OK, "");
    } else {
        u->may_have_marks |= u->round.kind == UNLOGGED_CONVERT;
        pg_job_start(pg, PG_JOB_UNLOGGED, "", run_round, on_round_done);
    }
}

static void
begin(struct postgres *pg, enum unlogged_kind kind)
{
    struct pg_unlogged *u = pg->unlogged;

    pg_text_free(&u->round.databases);
    u->round = (struct unlogged_round){
        .kind = kind,
        .most_bytes = kind == UNLOGGED_CONVERT ? u->wish.most_bytes : UNLOGGED_BYTES_MAX,
        .until_ms = u->wished_ms + u->wish.most_ms,
    };
    u->began_ms = now_ms(pg);
    if (kind == UNLOGGED_REVERT) {
        pg_job_start(pg, PG_JOB_UNLOGGED, "", run_round, on_round_done);
    } else {
        pg_task_start(pg, &u->task);
    }
}

static bool
is_primary(const struct postgres *pg)
{
    return pg->facts.run == PG_RUN_UP && !pg->facts.is_in_recovery && !pg->closing.is_begun;
}

static bool
is_busy(const struct postgres *pg)
{
    return pg_task_is_running(&pg->unlogged->task) || pg->jobs[PG_JOB_UNLOGGED] != NULL;
}

/* After a promotion the survey comes first, so it finds only tables that were not converted. */
static void
step(struct postgres *pg)
{
    struct pg_unlogged *u = pg->unlogged;

    if (!is_primary(pg) || pg->look.is_refused || is_busy(pg)) {
        return;
    }
    if (u->revert_at_ms == 0) {
        u->revert_at_ms = now_ms(pg) + REVERT_MS;
    }
    if (u->wish.id != 0) {
        if (pg->facts.unlogged.answered != u->wish.id) {
            begin(pg, UNLOGGED_CONVERT);
        }
    } else if (now_ms(pg) >= u->survey_at_ms) {
        u->survey_at_ms = now_ms(pg) + EVERY_MS;
        begin(pg, UNLOGGED_SURVEY);
    } else if (u->may_have_marks && now_ms(pg) >= u->revert_at_ms && !pg_lean_is_short(pg)) {
        begin(pg, UNLOGGED_REVERT);
    }
}

void
pg_unlogged_on_look(struct postgres *pg)
{
    struct unlogged_facts facts = pg->facts.unlogged;

    if ((uint64_t)time(NULL) >= facts.emptied_s + SHOWN_S) {
        facts.emptied[0] = '\0';
    }
    if (pg->facts.is_in_recovery) {
        facts.bytes = 0;
        facts.stranded[0] = '\0';
    }
    report(pg, pg->facts.has_unlogged_rows && !pg->facts.is_in_recovery, &facts);
    step(pg);
}

void
pg_unlogged_set_wish(struct postgres *pg, const struct unlogged_wish *wish)
{
    struct pg_unlogged *u = pg->unlogged;

    u->wish = *wish;
    u->wished_ms = uv_hrtime() / 1000000;
    u->round.is_overtaken = true;
    u->survey_at_ms = 0;
    step(pg);
}

void
pg_unlogged_look_afresh(struct postgres *pg)
{
    pg->unlogged->survey_at_ms = 0;
}

bool
pg_unlogged_is_looking(struct postgres *pg)
{
    const struct pg_unlogged *u = pg->unlogged;

    step(pg);
    return is_primary(pg) && is_busy(pg) && u->wish.id == 0 &&
           (u->round.kind == UNLOGGED_SURVEY || u->survey_at_ms == 0);
}

void
pg_unlogged_open(struct postgres *pg)
{
    pg->unlogged = pg_parts_new_state(pg, sizeof *pg->unlogged);
    pg->unlogged->task = (struct pg_task){.run = search_all, .done = on_searched};
}

void
pg_unlogged_start(struct postgres *pg)
{
    struct pg_unlogged *u = pg->unlogged;

    u->was_reset |= pg->facts.is_in_recovery || !pg->facts.is_shut_down;
    u->may_have_marks = true;
    u->survey_at_ms = u->revert_at_ms = 0;
    u->n_failures = 0;
}

void
pg_unlogged_stop(struct postgres *pg)
{
    pg->unlogged->round.is_overtaken = true;
    pg_job_cancel(pg, PG_JOB_UNLOGGED);
}

void
pg_unlogged_free(struct postgres *pg)
{
    if (pg->unlogged != NULL) {
        pg_text_free(&pg->unlogged->round.databases);
    }
}
