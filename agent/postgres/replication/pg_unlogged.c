#include "agent/postgres/replication/pg_unlogged.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/common/pg_task.h"

#define EVERY_MS 10000
#define REST_FACTOR 200 /* the pause grows by so many times what a search took */

struct pg_unlogged {
    struct pg_task task;
    uint64_t at_ms;   /* of the next job; 0 = at once */
    bool is_found;    /* the job's, while it runs, */
    uint64_t took_ns; /* and this */
};

/* Only unlogged relations have an init fork, and that of a table is empty. */
static bool
is_table_with_pages(int dir, const char *name)
{
    const size_t len = strspn(name, "0123456789");
    char main_fork[16];
    struct stat st;

    if (strcmp(name + len, "_init") != 0 || fstatat(dir, name, &st, 0) != 0 || st.st_size != 0) {
        return false;
    }
    (void)snprintf(main_fork, sizeof main_fork, "%.*s", (int)len, name);
    return fstatat(dir, main_fork, &st, 0) == 0 && st.st_size != 0;
}

/* The files of relations lie `depth` directories below. NOLINTNEXTLINE(misc-no-recursion) */
static bool
search(const char *parent, const char *name, unsigned depth)
{
    char path[2 * PG_PATH_MAX];
    bool is_found = false;

    (void)snprintf(path, sizeof path, "%s/%s", parent, name);
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return false;
    }
    for (const struct dirent *e; !is_found && (e = readdir(dir)) != NULL;) {
        is_found = e->d_name[0] != '.' && (depth == 0 ? is_table_with_pages(dirfd(dir), e->d_name)
                                                      : search(path, e->d_name, depth - 1));
    }
    (void)closedir(dir);
    return is_found;
}

static void
job_run(struct postgres *pg)
{
    const uint64_t began_ns = uv_hrtime();

    pg->unlogged->is_found =
        search(pg->config.pgdata, "base", 1) || search(pg->config.pgdata, "pg_tblspc", 3);
    pg->unlogged->took_ns = uv_hrtime() - began_ns;
}

static void
report(struct postgres *pg, bool has_rows)
{
    struct pg_facts f;

    if (pg->facts.has_unlogged_rows != has_rows) {
        memcpy(&f, &pg->facts, sizeof f);
        f.has_unlogged_rows = has_rows;
        pg_report_take(pg, &f);
        pg_report_tell(pg);
    }
}

static void
job_done(struct postgres *pg)
{
    struct pg_unlogged *u = pg->unlogged;

    u->at_ms += u->at_ms == 0 ? 0 : u->took_ns * REST_FACTOR / 1000000;
    report(pg, u->is_found);
}

void
pg_unlogged_on_look(struct postgres *pg)
{
    struct pg_unlogged *u = pg->unlogged;
    const uint64_t now = uv_now(pg->config.loop);

    if (pg->facts.is_in_recovery) {
        report(pg, false);
    } else if (!pg_task_is_running(&u->task) && now >= u->at_ms) {
        u->at_ms = now + EVERY_MS;
        pg_task_start(pg, &u->task);
    }
}

void
pg_unlogged_look_afresh(struct postgres *pg)
{
    pg->unlogged->at_ms = 0;
}

bool
pg_unlogged_is_looking(struct postgres *pg)
{
    if (pg->facts.run != PG_RUN_UP || pg->facts.is_in_recovery) {
        return false;
    }
    pg_unlogged_on_look(pg);
    return pg_task_is_running(&pg->unlogged->task);
}

void
pg_unlogged_open(struct postgres *pg)
{
    pg->unlogged = pg_parts_new_state(pg, sizeof *pg->unlogged);
    pg->unlogged->task = (struct pg_task){.run = job_run, .done = job_done};
}
