#include "agent/postgres/backup/pg_backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/postgres/access/pg_carried.h"
#include "agent/postgres/backup/pg_source.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/path.h"
#include "base/phase.h"
#include "base/system/clock.h"
#include "base/text.h"

#define SAYS "habackup: "
#define NEEDS_MAJOR "{\"major\":"
#define ORIGIN_FILE "hawser.restored"
#define WAL_MAX_AGE_S 300
#define RESTORE_PAUSE_MS 30000 /* each attempt may download everything */
#define COMMON_ARGS 7

struct pg_backup {
    struct pg_backup_wish wish;
    char cluster[17]; /* "" = not known yet */
    bool has_cloned;
    int64_t restore_at_ms;
    char restore_failure[HA_ERR_TEXT_MAX]; /* of the last attempt */
    char restore_phase[PHASE_MAX];         /* "" = habackup has reported none yet */
    uint8_t needed_major;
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
            return err_set(err,
                           HA_EINVAL,
                           "HA_BACKUP manages WAL archiving, but POSTGRESQL_CONF or "
                           "POSTGRESQL_CONF_FILE sets %s. Remove that setting, or unset HA_BACKUP",
                           pg->user_conf->settings[i].name);
        }
    }
    return HA_OK;
}

/* It limits what is lost with the whole cluster. */
/* While archiving fails, the time limit would only pile up segments that are nearly empty. */
void
pg_backup_add_defaults(const struct postgres *pg, struct pg_text *text)
{
    if (pg->config.backup_repository[0] != '\0' && pg->facts.archiver_fails_at[0] == '\0') {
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
                    "'%s' --repository=%s --cluster=%s --fault='%s/" PG_BACKUP_FAULT_FILE
                    "' archive-push %%p # runs pgbackrest",
                    pg->config.backup_program,
                    pg->config.backup_repository,
                    pg->backup->cluster,
                    pg->config.run_dir);
    }
    pg_text_add(text, "archive_mode = on\narchive_command = ");
    pg_text_add_conf(text, command.data == NULL ? "" : command.data);
    pg_text_add(text, "\n");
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

const struct pg_backup_wish *
pg_backup_wish(const struct postgres *pg)
{
    return &pg->backup->wish;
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

/* One run of habackup. */
struct fetch {
    struct pg_backup state; /* as it was before the run */
    char said[HA_ERR_TEXT_MAX];
    uint8_t major; /* that it needs instead of this agent's */
};

static int
read_state(struct pg_job *job, void *data)
{
    struct fetch *fetch = data;

    fetch->state = *job->pg->backup;
    return pg_dirs_prepare(job->pg, &job->err);
}

static bool
on_line(struct pg_job *job, void *data, const char *line)
{
    struct fetch *fetch = data;

    if (strncmp(line, SAYS, strlen(SAYS)) == 0) {
        (void)snprintf(fetch->said, sizeof fetch->said, "%s", line + strlen(SAYS));
    } else if (text_begins(line, NEEDS_MAJOR)) {
        fetch->major = (uint8_t)strtoul(line + strlen(NEEDS_MAJOR), NULL, 10);
    } else {
        if (text_begins(line, PHASE_LINE)) {
            (void)text_copy(job->pg->backup->restore_phase, PHASE_MAX, line + strlen(PHASE_LINE));
        }
        pg_job_take_progress(job, line);
    }
    return true;
}

/* The first COMMON_ARGS of `argv` are filled here. */
static int
run(struct pg_job *job, const char *argv[], const char *data, struct fetch *fetch)
{
    const struct postgres *pg = job->pg;
    const char *const common[COMMON_ARGS] = {pg->config.backup_program,
                                             "--run-dir",
                                             pg->config.run_dir,
                                             "--bin-dir",
                                             pg->paths.bin_dir,
                                             "--into",
                                             data};

    memcpy(argv, common, sizeof common);
    (void)snprintf(fetch->said, sizeof fetch->said, "habackup was killed");
    fetch->major = 0;
    return pg_job_run(job,
                      &(struct pg_program){
                          .argv = argv, .env = PG_ENV_SERVER, .on_line = on_line, .data = fetch});
}

static int
note_restore(struct pg_job *job, void *data)
{
    struct pg_backup *b = job->pg->backup;
    struct fetch *fetch = data;

    b->restore_failure[0] = '\0';
    b->needed_major = fetch->major;
    (void)text_copy(b->restore_phase, PHASE_MAX, job->status == 0 ? PHASE_FINISHING : "");
    if (job->status != 0) {
        memcpy(b->restore_failure, fetch->said, sizeof b->restore_failure);
        b->restore_at_ms = clock_ms() + RESTORE_PAUSE_MS;
        if (fetch->major == 0) {
            pg_log(job->pg, LOG_LEVEL_ERROR, "restore_failed", "%s", fetch->said);
        }
        return err_set(&job->err, HA_EFAILED, "the restore failed: %s", fetch->said);
    }
    pg_log(job->pg, LOG_LEVEL_INFO, "restore", "restored %s", fetch->said);
    fetch->state = *b; /* the cluster's id may have become known meanwhile */
    return HA_OK;
}

int
pg_backup_restore(struct pg_job *job, const char *data)
{
    const struct postgres_config *c = &job->pg->config;
    /* clang-format off */
    const char *argv[] = {[COMMON_ARGS] = "--repository", c->restore_from,
                          "--cluster", c->restore_cluster, "--target", c->restore_to,
                          "--timeline", c->restore_timeline, "--as-of", c->restore_as_of,
                          "--stack", c->stack, "--user", c->superuser, "restore", NULL};
    /* clang-format on */
    struct pg_text origin = {0};
    struct fetch fetch;

    TRY(pg_job_on_loop(job, read_state, &fetch));
    const int64_t pause_ms = fetch.state.restore_at_ms - clock_ms();

    TRY(pg_job_pause(job, pause_ms > 0 ? (unsigned)pause_ms : 0));
    pg_log(job->pg,
           LOG_LEVEL_INFO,
           "restore",
           "restoring from the backup repository %s, with the target %s",
           c->restore_from,
           c->restore_to);
    TRY(run(job, argv, data, &fetch));
    TRY(pg_job_on_loop(job, note_restore, &fetch));
    TRY(pg_carried_mark_restored(job->pg, data, &job->err));
    /* The file goes with the data, so whichever member is the first primary can report it. */
    pg_text_add(&origin, "%s %s\n", fetch.state.cluster, fetch.said);
    return pg_file_write(job->pg, pg_job_format(job, "%s/" ORIGIN_FILE, data), &origin, &job->err);
}

const char *
pg_backup_restore_failure(const struct postgres *pg)
{
    return pg->backup->restore_failure;
}

const char *
pg_backup_restore_phase(const struct postgres *pg)
{
    return pg->backup->restore_phase[0] != '\0' ? pg->backup->restore_phase : PHASE_PREPARING;
}

uint8_t
pg_backup_needed_major(const struct postgres *pg)
{
    return pg->backup->needed_major;
}

bool
pg_backup_origin(const struct postgres *pg, char *out, size_t size)
{
    const size_t len = strlen(pg->backup->cluster);
    char path[PG_PATH_MAX + 32];
    char *text = NULL;

    (void)PATH_FORMAT(path, "%s/" ORIGIN_FILE, pg->config.pgdata);
    const bool is_ours = pg_file_read(path, &text, NULL) == HA_OK &&
                         strncmp(text, pg->backup->cluster, len) == 0 && text[len] == ' ';

    if (is_ours) {
        (void)snprintf(out, size, "%.*s", (int)strcspn(text + len + 1, "\n"), text + len + 1);
    }
    free(text);
    return is_ours;
}

/* Recovery ends at the first record behind the goal, and only the canary is sure to write one. */
static int
claim_clone(struct pg_job *job, void *data)
{
    struct pg_backup *b = job->pg->backup;

    (void)data;
    if (!b->wish.is_clone_source || b->has_cloned || job->pg->config.sick_ms == 0) {
        return HA_EREFUSED;
    }
    b->has_cloned = true;
    return HA_OK;
}

bool
pg_backup_claim_clone(struct pg_job *job)
{
    return pg_job_on_loop(job, claim_clone, NULL) == HA_OK;
}

int
pg_backup_clone(struct pg_job *job, const char *data, const struct pg_source *source)
{
    struct fetch fetch;

    TRY(pg_job_on_loop(job, read_state, &fetch));
    /* clang-format off */
    const char *argv[] = {[COMMON_ARGS] = "--repository", job->pg->config.backup_repository,
                          "--cluster", fetch.state.cluster,
                          "--timeline", pg_job_format(job, "%u", source->timeline),
                          "--lsn", source->lsn, "--conninfo", pg_source_receiver_conninfo(job),
                          "clone", NULL};
    /* clang-format on */

    pg_log(job->pg,
           LOG_LEVEL_INFO,
           "clone",
           "copying the newest backup from the repository, then the remaining WAL from %s",
           job->from);
    TRY(run(job, argv, data, &fetch));
    if (job->status != 0) {
        return err_set(&job->err,
                       HA_EFAILED,
                       "%s; the next attempt uses pg_basebackup instead of the backup repository",
                       fetch.said);
    }
    pg_log(job->pg, LOG_LEVEL_INFO, "clone", "copied from the repository: %s", fetch.said);
    return HA_OK;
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
