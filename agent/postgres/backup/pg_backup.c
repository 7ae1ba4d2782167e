#include "agent/postgres/backup/pg_backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/postgres/backup/pg_source.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"

#define SAYS "habackup: "
#define ORIGIN_FILE "hawser.restored"
#define WAL_MAX_AGE_S 300
#define RESTORE_PAUSE_MS 30000 /* each attempt may download everything */
#define COMMON_ARGS 7

struct pg_backup {
    struct pg_backup_wish wish;
    char cluster[17]; /* "" = not known yet */
    bool has_cloned;
    uint64_t restore_at_ms;
    char restore_failure[HA_ERR_TEXT_MAX]; /* of the last attempt */
    char data[PG_PATH_MAX];
    char said[HA_ERR_TEXT_MAX];
    void (*done)(struct postgres *pg);
};

/* ---- the archive ---- */

bool
pg_backup_owns(const char *name)
{
    return strcasecmp(name, "archive_mode") == 0 || strcasecmp(name, "archive_command") == 0 ||
           strcasecmp(name, "archive_library") == 0;
}

int
pg_backup_check(const struct postgres *pg, struct err *err)
{
    for (size_t i = 0; pg->config.backup_repository[0] != '\0' && i < pg->user_conf->n; i++) {
        if (pg_backup_owns(pg->user_conf->settings[i].name)) {
            return err_set(
                err,
                HA_EINVAL,
                "HA_BACKUP: POSTGRESQL_CONF or its file sets %s; allowed: one of the two",
                pg->user_conf->settings[i].name);
        }
    }
    return HA_OK;
}

/* It limits what is lost with the whole cluster. */
void
pg_backup_add_defaults(const struct postgres *pg, struct pg_text *text)
{
    if (pg->config.backup_repository[0] != '\0') {
        pg_text_add(text, "archive_timeout = 60s\n");
    }
}

/* With an empty command PostgreSQL keeps the WAL. pgBackRest looks for its name in the command. */
void
pg_backup_add_settings(const struct postgres *pg, struct pg_text *text)
{
    struct pg_text command = {0};

    if (pg->config.backup_repository[0] == '\0') {
        return;
    }
    if (pg->backup->cluster[0] != '\0') {
        pg_text_add(&command,
                    "'%s' --repository=%s --cluster=%s archive-push %%p # runs pgbackrest",
                    pg->config.backup_program,
                    pg->config.backup_repository,
                    pg->backup->cluster);
    }
    pg_text_add(text, "archive_mode = on\narchive_command = ");
    pg_text_add_conf(text, command.data == NULL ? "" : command.data);
    pg_text_add(text, "\n");
    text->has_failed |= command.has_failed;
    pg_text_free(&command);
}

void
pg_backup_set(struct postgres *pg, const struct pg_backup_wish *wish)
{
    struct pg_backup *b = pg->backup;
    const bool is_new = wish->cluster_id != b->wish.cluster_id && wish->cluster_id != 0;

    b->wish = *wish;
    if (is_new) {
        (void)snprintf(
            b->cluster, sizeof b->cluster, "%016llx", (unsigned long long)wish->cluster_id);
    }
    if (is_new && pg->config.backup_repository[0] != '\0' && pg_postmaster_is_real(pg)) {
        pg_owned_put_back(pg);
    }
}

const char *
pg_backup_pgdata(const struct postgres *pg)
{
    return pg->config.pgdata;
}

uint32_t
pg_backup_wal_max_age_s(const struct postgres *pg)
{
    return pg->backup->wish.wal_max_age_s != 0 ? pg->backup->wish.wal_max_age_s : WAL_MAX_AGE_S;
}

/* ---- data from the repository ---- */

static void
on_line(struct postgres *pg, const char *line)
{
    if (strncmp(line, SAYS, strlen(SAYS)) == 0) {
        (void)snprintf(pg->backup->said, sizeof pg->backup->said, "%s", line + strlen(SAYS));
    } else {
        pg_source_progress(pg, line);
    }
}

/* The first COMMON_ARGS of `argv` are filled here. */
static void
run(struct postgres *pg, const char *argv[], void (*ended)(struct postgres *pg, int status))
{
    const char *const common[COMMON_ARGS] = {pg->config.backup_program,
                                             "--run-dir",
                                             pg->config.run_dir,
                                             "--bin-dir",
                                             pg->paths.bin_dir,
                                             "--into",
                                             pg->backup->data};
    struct err err = {0};

    memcpy(argv, common, sizeof common);
    (void)snprintf(pg->backup->said, sizeof pg->backup->said, "habackup was killed");
    if (pg_dirs_prepare(pg, &err) != HA_OK ||
        pg_tool_run_as_server(pg, argv, ended, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    } else {
        pg_tool_listen(pg, on_line);
    }
}

/* The file goes with the data, so whichever member is the first primary can report it. */
static void
on_restored(struct postgres *pg, int status)
{
    struct pg_backup *b = pg->backup;
    char path[PG_PATH_MAX + 32];
    struct pg_text origin = {0};
    struct err err = {0};

    pg_source_progress_end(pg);
    (void)snprintf(b->restore_failure, sizeof b->restore_failure, "%s", status == 0 ? "" : b->said);
    if (status != 0) {
        b->restore_at_ms = uv_now(pg->config.loop) + RESTORE_PAUSE_MS;
        pg_log(pg, LOG_LEVEL_ERROR, "restore_failed", "%s", b->said);
        pg_op_finish(pg, HA_EFAILED, "restore: %s", b->said);
        return;
    }
    pg_log(pg, LOG_LEVEL_INFO, "restore", "restored %s", b->said);
    (void)snprintf(path, sizeof path, "%s/" ORIGIN_FILE, b->data);
    pg_text_add(&origin, "%s %s\n", b->cluster, b->said);
    if (pg_file_write(pg, path, &origin, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    } else {
        b->done(pg);
    }
}

static void
restore_now(struct postgres *pg)
{
    const struct postgres_config *c = &pg->config;
    /* clang-format off */
    const char *argv[] = {[COMMON_ARGS] = "--repository", c->restore_from,
                          "--cluster", c->restore_cluster, "--target", c->restore_to,
                          "--timeline", c->restore_timeline, "--user", c->superuser, "restore", NULL};
    /* clang-format on */

    pg_log(pg, LOG_LEVEL_INFO, "restore", "restoring %s to %s", c->restore_from, c->restore_to);
    run(pg, argv, on_restored);
}

void
pg_backup_restore(struct postgres *pg, const char *data, void (*done)(struct postgres *pg))
{
    struct pg_backup *b = pg->backup;
    const uint64_t now = uv_now(pg->config.loop);

    (void)snprintf(b->data, sizeof b->data, "%s", data);
    b->done = done;
    pg_op_step_after(
        pg, now < b->restore_at_ms ? (unsigned)(b->restore_at_ms - now) : 0, restore_now);
}

const char *
pg_backup_restore_failure(const struct postgres *pg)
{
    return pg->backup->restore_failure;
}

bool
pg_backup_origin(const struct postgres *pg, char *out, size_t size)
{
    const size_t len = strlen(pg->backup->cluster);
    char path[PG_PATH_MAX + 32];
    char *text = NULL;

    (void)snprintf(path, sizeof path, "%s/" ORIGIN_FILE, pg->config.pgdata);
    const bool is_ours = pg_file_read(path, &text, NULL) == HA_OK &&
                         strncmp(text, pg->backup->cluster, len) == 0 && text[len] == ' ';

    if (is_ours) {
        (void)snprintf(out, size, "%.*s", (int)strcspn(text + len + 1, "\n"), text + len + 1);
    }
    free(text);
    return is_ours;
}

/* Recovery ends at the first record behind the goal, and only the canary is sure to write one. */
bool
pg_backup_may_clone(const struct postgres *pg)
{
    return pg->backup->wish.is_clone_source && !pg->backup->has_cloned && pg->config.sick_ms != 0;
}

static void
on_cloned(struct postgres *pg, int status)
{
    pg_source_progress_end(pg);
    if (status != 0) {
        pg_op_finish(pg, HA_EFAILED, "%s; pg_basebackup is next", pg->backup->said);
        return;
    }
    pg_log(pg, LOG_LEVEL_INFO, "clone", "copied from the repository: %s", pg->backup->said);
    pg->backup->done(pg);
}

void
pg_backup_clone(struct postgres *pg,
                const char *data,
                const struct pg_backup_goal *goal,
                void (*done)(struct postgres *pg))
{
    struct pg_backup *b = pg->backup;
    struct pg_text info = {0};

    pg_source_conninfo(pg, NULL, &info);
    REQUIRE(!info.has_failed, "there is memory");
    /* clang-format off */
    const char *argv[] = {[COMMON_ARGS] = "--repository", pg->config.backup_repository,
                          "--cluster", b->cluster, "--timeline", goal->timeline,
                          "--lsn", goal->lsn, "--conninfo", info.data, "clone", NULL};
    /* clang-format on */

    (void)snprintf(b->data, sizeof b->data, "%s", data);
    b->done = done;
    b->has_cloned = true;
    pg_log(pg, LOG_LEVEL_INFO, "clone", "copying the newest backup, then WAL from %s", pg->op.from);
    run(pg, argv, on_cloned);
    pg_text_free(&info);
}

/* ---- the part ---- */

void
pg_backup_on_look(struct postgres *pg)
{
    pg->backup->has_cloned = pg->backup->has_cloned && !pg->facts.is_streaming;
}

void
pg_backup_init(struct postgres *pg)
{
    pg->backup = pg_parts_new_state(pg, sizeof *pg->backup);
}
