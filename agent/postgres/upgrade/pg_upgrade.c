#include "agent/postgres/upgrade/pg_upgrade.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/upgrade/upgrade_dirs.h"
#include "base/require.h"
#include "store/document/document.h"
#include "store/state/upgrade.h"

#define REPORT_MAX 8192
#define REPORT_LINE_MAX 400
#define NOTE "note: "
#define PROBLEM "problem: "

struct pg_upgrade {
    struct upgrade_order order; /* of the job that runs */
    struct pg_child *child;
    bool is_awaited;            /* by pg_close.c */
    struct upgrade_facts facts; /* as they are told next */
    char report[REPORT_MAX];
    uint64_t reported; /* the number of the attempt that the report is about; 0 = not known */
};

/* The word for the program, and the stages before and after it; STAGE_NONE = it is not changed. */
static const struct {
    const char *word;
    uint8_t before;
    uint8_t after;
} JOBS[JOB_COUNT] = {
    [JOB_PREPARE] = {"prepare", STAGE_PREPARING, STAGE_PREPARED},
    [JOB_CONVERT] = {"convert", STAGE_CONVERTING, STAGE_CONVERTED},
    /* Data that are half removed must not pass for converted ones. */
    [JOB_DISCARD] = {"discard", STAGE_CONVERTING, STAGE_NONE},
    [JOB_TEND] = {"tend", STAGE_NONE, STAGE_NONE},
    [JOB_REMOVE_OLD] = {"remove-old", STAGE_NONE, STAGE_NONE},
};

/* The names of databases are anybody's, and a cut may split a character. */
static void
copy_printable(char *out, size_t size, const char *text)
{
    (void)snprintf(out, size, "%s", text);
    const bool is_printable = document_text_is_printable(out);

    for (char *at = out; !is_printable && *at != 0; at++) {
        if (*at < ' ' || *at > '~') {
            *at = '?';
        }
    }
}

static void
on_line(void *data, const char *line)
{
    struct postgres *pg = data;
    struct pg_upgrade *u = pg->upgrade;
    const bool is_problem = strncmp(line, PROBLEM, strlen(PROBLEM)) == 0;
    const bool is_reported = is_problem || strncmp(line, NOTE, strlen(NOTE)) == 0;
    const size_t len = strlen(u->report);
    char text[REPORT_LINE_MAX];

    copy_printable(text, sizeof text, line);
    pg_log(pg, is_reported ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, "upgrade_job", "%s", text);
    if (is_problem && u->facts.why[0] == 0) {
        copy_printable(u->facts.why, sizeof u->facts.why, line + strlen(PROBLEM));
    }
    if (is_reported && strstr(u->report, text) == NULL && len + strlen(text) + 1 < REPORT_MAX) {
        (void)snprintf(u->report + len, REPORT_MAX - len, "%s\n", text);
    }
}

static void
tell(struct postgres *pg)
{
    struct pg_upgrade *u = pg->upgrade;
    const struct upgrade_facts facts = u->facts;

    if (pg->closing.is_begun) {
        pg_close_step(pg);
        return;
    }
    u->order.job = JOB_NONE;
    pg->config.callbacks.on_upgrade(pg->config.callbacks.data, &facts);
}

static void
note_failure(struct postgres *pg, int rc, const struct err *err)
{
    char line[sizeof PROBLEM + sizeof err->text];

    (void)snprintf(line, sizeof line, PROBLEM "%s", err->text);
    if (pg->upgrade->facts.why[0] == 0) { /* else the program has said why */
        on_line(pg, line);
    }
    pg->upgrade->facts.rc = rc;
}

static void
end(struct postgres *pg, int rc, struct err *err)
{
    struct pg_upgrade *u = pg->upgrade;
    const uint8_t job = u->order.job;
    const bool has_changed_data = job == JOB_MOVE || job == JOB_SET_ASIDE ||
                                  (job == JOB_DISCARD && u->facts.disk.stage >= STAGE_CONVERTING);
    struct upgrade_disk disk;

    if (rc != HA_OK) {
        note_failure(pg, rc, err);
    }
    rc = upgrade_dirs_read(pg, &disk, err);
    if (rc == HA_OK) {
        u->facts.disk = disk;
    } else { /* nothing is started on a guess */
        note_failure(pg, rc, err);
        u->facts.disk.stage = job == JOB_CONVERT ? STAGE_CONVERTING : u->facts.disk.stage;
    }
    /* Data of another version are for the agent that starts next. */
    if (has_changed_data && pg->tool.child == NULL &&
        (u->facts.disk.data_major == 0 || u->facts.disk.data_major == pg->paths.major)) {
        pg_data_look(pg, tell);
    } else {
        tell(pg);
    }
}

static void
on_gone(void *data, int status)
{
    struct postgres *pg = data;
    struct pg_upgrade *u = pg->upgrade;
    const uint8_t job = u->order.job;
    struct pg_side_paths p;
    struct err err = {0};
    int rc = HA_OK;

    u->child = NULL;
    if (u->is_awaited) {
        pg_close_release(pg);
        return;
    }
    upgrade_dirs_paths(pg, &p);
    if (status != 0) {
        rc = err_set(&err, HA_EFAILED, "the step \"%s\" ended with %d", JOBS[job].word, status);
    } else if (JOBS[job].after != STAGE_NONE) {
        rc = upgrade_dirs_mark(pg, u->order.number, JOBS[job].after, &err);
    } else if (job == JOB_DISCARD || job == JOB_REMOVE_OLD) {
        rc = upgrade_dirs_remove(job == JOB_DISCARD ? p.fresh : p.old, &err);
    }
    end(pg, rc, &err);
}

/* It has the volume's locks, like a server: no later agent starts one while any of it is left. */
static int
spawn(struct postgres *pg, const char *const argv[], struct err *err)
{
    const struct postgres_config *c = &pg->config;
    const bool has_guardian = c->guardian[0] != 0;
    char **env = pg_child_server_env(c->server_env, pg->paths.os_home, err);
    struct pg_guarded guarded;
    struct pg_child_spec spec = {.loop = c->loop,
                                 .argv = pg_guarded_argv(pg, argv, false, &guarded),
                                 .env = env,
                                 .uid = c->uid,
                                 .gid = c->gid,
                                 .is_guardian = has_guardian,
                                 .quit_signal = has_guardian ? SIGQUIT : SIGTERM,
                                 .n_keep_fds = c->n_inherit_fds,
                                 .data = pg,
                                 .on_line = on_line,
                                 .on_gone = on_gone};

    memcpy(spec.keep_fds, c->inherit_fds, sizeof spec.keep_fds);
    const int rc = env == NULL ? HA_ENOMEM : pg_child_start(&spec, &pg->upgrade->child, err);

    free(env);
    return rc;
}

/* The arguments are those that upgrade-job describes. */
static int
start_program(struct postgres *pg, struct err *err)
{
    const struct postgres_config *c = &pg->config;
    const struct upgrade_order *order = &pg->upgrade->order;
    const char *mode = upgrade_mode_text(order->plan.mode);
    const bool is_check = order->job == JOB_PREPARE && order->plan.goal == UPGRADE_GOAL_CHECK;
    struct pg_text libraries = {0};
    struct pg_side_paths p;
    char new_bin[64];
    char port[8];

    if (c->upgrade_program == NULL || c->upgrade_program[0] == 0) {
        return err_set(err, HA_ENOTFOUND, "the program upgrade-job is not installed with haagent");
    }
    upgrade_dirs_paths(pg, &p);
    (void)snprintf(new_bin, sizeof new_bin, "/usr/lib/postgresql/%u/bin", order->plan.to);
    (void)snprintf(port, sizeof port, "%u", c->port);
    pg_adopt_add_libraries(pg, &libraries);
    if (libraries.has_failed || libraries.data == NULL) {
        pg_text_free(&libraries);
        return err_set(err, HA_ENOMEM, "upgrade: %s", err_code_text(HA_ENOMEM));
    }
    const char *others = libraries.data + strlen(c->fence_library); /* which is the first */
    const char *const argv[] = {"/bin/sh",
                                c->upgrade_program,
                                is_check ? "check" : JOBS[order->job].word,
                                pg->paths.bin_dir,
                                new_bin,
                                c->pgdata,
                                order->job == JOB_REMOVE_OLD ? p.old_data : p.fresh_data,
                                mode,
                                c->superuser,
                                c->run_dir,
                                port,
                                others + strspn(others, ", "),
                                pg->owned->config_option,
                                NULL};
    const int rc = spawn(pg, argv, err);

    pg_text_free(&libraries);
    return rc;
}

static int
begin(struct postgres *pg, struct err *err)
{
    struct pg_upgrade *u = pg->upgrade;
    const uint8_t job = u->order.job;
    int rc = HA_OK;

    if (job == JOB_MOVE) {
        return upgrade_dirs_move(pg, u->order.number, err);
    }
    if (job == JOB_SET_ASIDE) {
        return upgrade_dirs_set_aside(pg, u->order.number, err);
    }
    if (job == JOB_PREPARE) {
        u->report[0] = 0;
        u->reported = u->order.number;
        rc = upgrade_dirs_check_free(pg, err);
    }
    if (rc == HA_OK && JOBS[job].before != STAGE_NONE &&
        (job != JOB_DISCARD || u->facts.disk.stage == STAGE_CONVERTED)) {
        rc = upgrade_dirs_mark(pg, u->order.number, JOBS[job].before, err);
    }
    return rc == HA_OK ? start_program(pg, err) : rc;
}

void
pg_upgrade_order(struct postgres *pg, const struct upgrade_order *order)
{
    struct pg_upgrade *u = pg->upgrade;
    struct err err = {0};

    if (order->job == JOB_NONE) {
        if (u->child != NULL) {
            pg_child_kill(u->child);
        }
        return;
    }
    REQUIRE(u->order.job == JOB_NONE, "one job at a time");
    u->order = *order;
    u->facts = (struct upgrade_facts){.disk = u->facts.disk, .job = order->job};
    const int rc = begin(pg, &err);

    if (u->child == NULL) {
        end(pg, rc, &err);
    }
}

struct upgrade_disk
pg_upgrade_disk(const struct postgres *pg)
{
    return pg->upgrade->facts.disk;
}

const char *
pg_upgrade_report(const struct postgres *pg, uint64_t *number)
{
    *number = pg->upgrade->reported;
    return pg->upgrade->report;
}

int
pg_upgrade_open(struct postgres *pg, struct err *err)
{
    pg->upgrade = pg_parts_new_state(pg, sizeof *pg->upgrade);
    return upgrade_dirs_read(pg, &pg->upgrade->facts.disk, err);
}

void
pg_upgrade_close(struct postgres *pg)
{
    if (pg->upgrade->child != NULL) {
        pg->upgrade->is_awaited = true;
        pg_close_hold(pg);
        pg_child_kill(pg->upgrade->child);
    }
}
