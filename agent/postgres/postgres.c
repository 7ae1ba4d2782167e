#include "agent/postgres/postgres.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/access/pg_access.h"
#include "agent/postgres/access/pg_carried.h"
#include "agent/postgres/access/pg_clear_text.h"
#include "agent/postgres/access/pg_hba.h"
#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/activity/pg_activity.h"
#include "agent/postgres/backup/pg_archive.h"
#include "agent/postgres/backup/pg_archiver.h"
#include "agent/postgres/backup/pg_backup.h"
#include "agent/postgres/bootstrap/pg_clone.h"
#include "agent/postgres/bootstrap/pg_diverged.h"
#include "agent/postgres/bootstrap/pg_initdb.h"
#include "agent/postgres/bootstrap/pg_rewind.h"
#include "agent/postgres/bootstrap/pg_survey.h"
#include "agent/postgres/bootstrap/pg_upkeep.h"
#include "agent/postgres/catalog/pg_catalog.h"
#include "agent/postgres/catalog/pg_collation.h"
#include "agent/postgres/catalog/pg_pooler.h"
#include "agent/postgres/catalog/pg_roles.h"
#include "agent/postgres/catalog/pg_statistics.h"
#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/datadir/pg_place.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/datadir/pg_swap_old.h"
#include "agent/postgres/health/pg_canary.h"
#include "agent/postgres/health/pg_damage.h"
#include "agent/postgres/health/pg_outlook.h"
#include "agent/postgres/health/pg_probe_host.h"
#include "agent/postgres/health/pg_recovery.h"
#include "agent/postgres/health/pg_restore.h"
#include "agent/postgres/health/pg_scrub.h"
#include "agent/postgres/health/pg_watch.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/process/pg_work.h"
#include "agent/postgres/replication/pg_lean.h"
#include "agent/postgres/replication/pg_logical.h"
#include "agent/postgres/replication/pg_mile.h"
#include "agent/postgres/replication/pg_prewarm.h"
#include "agent/postgres/replication/pg_slots.h"
#include "agent/postgres/replication/pg_sync.h"
#include "agent/postgres/replication/pg_trial.h"
#include "agent/postgres/replication/pg_unlogged.h"
#include "agent/postgres/server/pg_collector.h"
#include "agent/postgres/server/pg_find.h"
#include "agent/postgres/server/pg_notes.h"
#include "agent/postgres/server/pg_server.h"
#include "agent/postgres/server/pg_stop.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_fallback.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/settings/pg_refused.h"
#include "agent/postgres/settings/pg_running.h"
#include "agent/postgres/settings/pg_settings.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/site/pg_site.h"
#include "agent/postgres/upgrade/pg_upgrade.h"
#include "base/memory.h"

/* --- operations that are jobs --- */

static void
on_job_looked_at(struct postgres *pg)
{
    if (!pg_op_check_canceled(pg)) {
        pg_op_finish(pg, HA_OK, "%s", "");
    }
}

/* A job that was canceled may have swapped the data all the same. */
static void
on_job_done(struct postgres *pg, int rc, const char *text)
{
    if (rc == HA_OK || pg->op.is_canceled) {
        pg_data_look(pg, on_job_looked_at);
    } else {
        pg_op_finish(pg, rc, "%s", text);
    }
}

static int
begin_job(struct postgres *pg, struct err *err)
{
    if (pg->postmaster.child != NULL || pg->data.is_running) {
        return err_set(err, HA_EREFUSED, "PostgreSQL is still running");
    }
    pg_outlook_forget_server(pg);
    pg_job_start(pg, PG_JOB_DATA, pg->op.from, pg->op.kinds[pg->op.type].job, on_job_done);
    return HA_OK;
}

static int
begin_standby(struct postgres *pg, struct err *err)
{
    pg_outlook_forget_server(pg);
    return pg_server_start(pg, err);
}

static void
cancel_job(struct postgres *pg)
{
    pg_job_cancel(pg, PG_JOB_DATA);
}

/* clang-format off */

/* What happens in each operation. Adding one is a line here, and its number in pg_op.h. */
static const struct pg_op_kind OPERATIONS[PG_OP_COUNT] = {
    [PG_OP_NONE]          = {.cancel = pg_tool_cancel}, /* what one that failed has left */
    [PG_OP_INITDB]        = {.text = "initdb", .begin = begin_job, .job = pg_initdb, .cancel = cancel_job},
    [PG_OP_CLONE]         = {.text = "clone", .begin = begin_job, .job = pg_clone, .cancel = cancel_job},
    [PG_OP_REWIND]        = {.text = "rewind", .begin = begin_job, .job = pg_rewind, .cancel = cancel_job},
    [PG_OP_START_PRIMARY] = {.text = "start_primary", .begin = pg_server_start, .cancel = pg_tool_cancel, .on_look = pg_server_started_primary, .end = pg_refused_end},
    [PG_OP_START_STANDBY] = {.text = "start_standby", .begin = begin_standby, .cancel = pg_tool_cancel, .on_look = pg_server_started_standby, .end = pg_refused_end},
    [PG_OP_FOLLOW]        = {.text = "follow", .begin = pg_server_follow, .on_look = pg_server_followed},
    [PG_OP_PROMOTE]       = {.text = "promote", .begin = pg_server_promote, .on_look = pg_server_promoted},
    [PG_OP_CHECKPOINT]    = {.text = "checkpoint", .begin = pg_server_checkpoint, .deadline_ms = PG_CHECKPOINT_MS, .gives_way_to = PG_OP_STOP_FAST},
    [PG_OP_STOP_FAST]     = {.text = "stop_fast", .begin = pg_stop_begin},
    [PG_OP_RELOAD]        = {.text = "reload", .begin = pg_server_reload},
    [PG_OP_SURVEY]        = {.text = "survey", .request = pg_survey_request},
};

/* What has a state or cares for a running server, in the order in which a look is told to them:
 * pg_sync.c puts back what others have set, after all others had their turn. Adding a part is a
 * line here, and a pointer to its state in pg_context.h. */
static const struct pg_part PARTS[] = {
    {.init = pg_server_init, .free = pg_server_free},
    {.init = pg_hba_init, .free = pg_hba_free},
    {.init = pg_tls_init, .free = pg_tls_free},
    {.init = pg_stop_init},
    {.init = pg_restore_init},
    {.init = pg_diverged_init},
    {.init = pg_fallback_init},
    {.init = pg_adopt_init},
    {.init = pg_owned_init},
    {.init = pg_least_init},
    {.on_look = pg_settings_on_look, .yields_to_clients = true},
    {.open = pg_work_open, .close = pg_work_close},
    {.open = pg_watch_open, .start = pg_watch_start, .stop = pg_watch_stop, .close = pg_watch_close},
    {.open = pg_canary_open, .start = pg_canary_start, .stop = pg_canary_stop, .close = pg_canary_close},
    {.open = pg_outlook_open, .start = pg_outlook_start, .stop = pg_outlook_stop, .close = pg_outlook_close},
    {.open = pg_activity_open, .close = pg_activity_close},
    {.open = pg_recovery_open, .start = pg_recovery_start, .close = pg_recovery_close},
    {.open = pg_archive_open, .on_look = pg_archive_on_look, .stop = pg_archive_stop, .close = pg_archive_close},
    {.open = pg_archiver_open, .on_look = pg_archiver_on_look, .yields_to_clients = true, .stop = pg_archiver_stop, .close = pg_archiver_close},
    {.open_files = pg_collector_open, .start = pg_collector_start, .close = pg_collector_close,
     .add_defaults = pg_collector_add_defaults},
    {.open_files = pg_notes_open, .start = pg_notes_start, .on_look = pg_notes_on_look, .close = pg_notes_close},
    {.open = pg_slots_open, .on_look = pg_slots_on_look, .yields_to_clients = true, .stop = pg_slots_stop, .close = pg_slots_close},
    {.init = pg_lean_init, .open = pg_lean_open, .on_look = pg_lean_on_look, .yields_to_clients = true, .close = pg_lean_close,
     .add_defaults = pg_lean_add_defaults},
    {.open = pg_logical_open, .on_look = pg_logical_on_look, .stop = pg_logical_stop, .close = pg_logical_close,
     .add_defaults = pg_logical_add_defaults, .add_settings = pg_logical_add_settings},
    {.init = pg_refused_init, .start = pg_refused_start, .on_look = pg_refused_on_look, .free = pg_refused_free},
    {.init = pg_declared_init, .on_look = pg_declared_on_look, .free = pg_declared_free,
     .add_settings = pg_declared_add_settings},
    {.init = pg_backup_init, .on_look = pg_backup_on_look,
     .add_defaults = pg_backup_add_defaults, .add_settings = pg_backup_add_settings},
    {.init = pg_running_init, .start = pg_running_start, .on_look = pg_running_on_look, .stop = pg_running_start, .free = pg_running_free},
    {.open = pg_passfile_open, .close = pg_passfile_close},
    {.open = pg_mile_open, .free = pg_mile_free},
    {.open = pg_site_open, .on_look = pg_site_on_look, .close = pg_site_close},
    {.open = pg_roles_open, .on_look = pg_roles_on_look, .yields_to_clients = true, .stop = pg_roles_stop, .close = pg_roles_close, .free = pg_roles_free},
    {.init = pg_pooler_init, .start = pg_pooler_start, .on_look = pg_pooler_on_look, .yields_to_clients = true, .stop = pg_pooler_stop, .close = pg_pooler_stop, .free = pg_pooler_free},
    {.open_files = pg_upgrade_open},
    {.open = pg_access_open, .close = pg_access_close, .free = pg_access_free},
    {.init = pg_carried_init, .on_look = pg_carried_on_look, .free = pg_carried_free},
    {.open = pg_clear_text_open, .on_look = pg_clear_text_on_look, .yields_to_clients = true, .stop = pg_clear_text_stop, .close = pg_clear_text_close},
    {.open = pg_catalog_open, .on_look = pg_catalog_on_look, .yields_to_clients = true, .stop = pg_catalog_stop},
    {.init = pg_collation_init, .on_look = pg_collation_on_look, .yields_to_clients = true, .stop = pg_collation_stop, .close = pg_collation_stop, .free = pg_collation_free},
    {.init = pg_statistics_init, .start = pg_statistics_start, .on_look = pg_statistics_on_look, .stop = pg_statistics_stop, .close = pg_statistics_stop},
    {.open = pg_damage_open, .on_look = pg_damage_on_look, .yields_to_clients = true, .stop = pg_damage_stop},
    {.open = pg_scrub_open, .start = pg_scrub_start, .on_look = pg_scrub_on_look, .stop = pg_scrub_stop},
    {.open = pg_unlogged_open, .start = pg_unlogged_start, .on_look = pg_unlogged_on_look, .stop = pg_unlogged_stop, .free = pg_unlogged_free},
    {.open = pg_trial_open, .on_look = pg_trial_on_look, .yields_to_clients = true, .stop = pg_trial_stop, .close = pg_trial_stop},
    {.open = pg_prewarm_open, .start = pg_prewarm_start, .on_look = pg_prewarm_on_look, .stop = pg_prewarm_stop},
    {.open = pg_upkeep_open, .start = pg_upkeep_start, .on_look = pg_upkeep_on_look, .yields_to_clients = true, .close = pg_upkeep_close},
    {.open = pg_sync_open, .start = pg_sync_start, .on_look = pg_sync_on_look, .stop = pg_sync_stop, .close = pg_sync_close,
     .add_settings = pg_sync_add_settings, .on_foreign_names = pg_sync_on_foreign_names},
};

/* clang-format on */

static bool
has_setting(const struct postgres *pg, const char *name)
{
    return pg_user_conf_get(pg->user_conf, name) != NULL;
}

static const struct pg_hooks HOOKS = {
    .has_setting = has_setting,
    .on_control_file = pg_least_take_control,
    .read_settings = pg_watch_read_settings,
};

/* --- open and close --- */

static int
tidy(struct pg_job *job)
{
    pg_swap_adopt_volume(job->pg);
    return pg_swap_tidy(job);
}

static void
on_tidied(struct postgres *pg, int rc, const char *text)
{
    if (rc != HA_OK) {
        pg_log(pg, LOG_LEVEL_ERROR, "side_directory", "%s", text);
    }
    json_decref(pg_diverged_list(pg));
    pg_data_look(pg, NULL);
}

/* The first turn of the loop: what a crash cut short is finished, then the first look. */
static void
on_first_turn(struct postgres *pg)
{
    pg_job_start(pg, PG_JOB_DATA, "", tidy, on_tidied);
}

static void
copy_config(struct postgres *pg, const struct postgres_config *config)
{
    struct postgres_config *c = &pg->config;
    const char **const texts[] = {
        &c->bin_dir,
        &c->pgdata,
        &c->run_dir,
        &c->state_dir,
        &c->self,
        &c->listen,
        &c->superuser,
        &c->database,
        &c->replication_user,
        &c->initdb_args,
        &c->extra_conf,
        &c->conf_file,
        &c->init_scripts,
        &c->client_networks,
        &c->hba_file,
        &c->ident_file,
        &c->fence_library,
        &c->lease_path,
        &c->pulse_path,
        &c->guardian,
        &c->upgrade_program,
        &c->server_env,
        &c->backup_program,
        &c->backup_repository,
        &c->stack,
        &c->restore_from,
        &c->restore_to,
        &c->restore_cluster,
        &c->restore_timeline,
        &c->restore_as_of,
    };
    size_t size = 0;
    char *at;

    *c = *config;
    for (size_t i = 0; i < HA_COUNT_OF(texts); i++) {
        *texts[i] = *texts[i] == NULL ? "" : *texts[i];
        size += strlen(*texts[i]) + 1;
    }
    pg->memory = at = MUST(malloc(size));
    for (size_t i = 0; i < HA_COUNT_OF(texts); i++) {
        const size_t len = strlen(*texts[i]) + 1;

        *texts[i] = memcpy(at, *texts[i], len);
        /* "PGDATA/" and "PGDATA" must not have two different neighbours. */
        for (size_t end = len - 1; texts[i] == &c->pgdata && end > 1 && at[end - 1] == '/'; end--) {
            at[end - 1] = '\0';
        }
        at += len;
    }
}

/* PGDATA may be a link: from here on it is what the link names. */
static int
follow_pgdata(struct postgres *pg, struct err *err)
{
    const int rc = pg_place_follow(pg->config.pgdata, pg->real_pgdata, err);

    if (pg->real_pgdata[0] != '\0') {
        pg->config.pgdata = pg->real_pgdata;
    }
    return rc;
}

/* The configuration, found right; NULL when it is not. The one judge of postgres_check() and
 * postgres_open(), so that they cannot part. */
static struct postgres *
make(const struct postgres_config *config, struct err *err)
{
    struct postgres *pg = MUST(calloc(1, sizeof *pg));

    pg->hooks = HOOKS;
    pg->parts = PARTS;
    pg->n_parts = HA_COUNT_OF(PARTS);
    pg_parts_init(pg);
    copy_config(pg, config);
    if (pg_find_user(pg, err) != HA_OK || follow_pgdata(pg, err) != HA_OK ||
        pg_find_all(pg, err) != HA_OK || pg_declared_read_deployed(pg, err) != HA_OK ||
        pg_backup_check(pg, err) != HA_OK) {
        pg_close_free(pg);
        return NULL;
    }
    return pg;
}

int
postgres_check(const struct postgres_config *config, struct err *err)
{
    struct postgres *pg = make(config, err);

    if (pg == NULL) {
        return err->code;
    }
    /* Not in make(): a start may go on with the lines that were accepted before. */
    const int rc = pg_access_check(pg, err);

    pg_close_free(pg);
    return rc;
}

int
postgres_open(const struct postgres_config *config, struct postgres **out, struct err *err)
{
    struct postgres *pg = make(config, err);

    if (pg == NULL) {
        return err->code;
    }
    if (pg_parts_open(pg, err) != HA_OK) {
        return err->code; /* not freed: the loop has timers of it. The agent ends */
    }
    pg_report_open(pg);
    pg_op_open(pg, OPERATIONS);
    if (pg_access_read_hba_file(pg, err) != HA_OK) {
        return err->code;
    }
    pg_hba_set_members(pg, &pg->config.self, 1);
    pg_op_step_after(pg, 0, on_first_turn);
    *out = pg;
    return HA_OK;
}

void
postgres_close(struct postgres *pg, void (*closed)(void *data), void *data)
{
    REQUIRE(!pg->closing.is_begun, "closed once");
    postgres_kill(pg, "closing");
    pg_close_begin(pg, closed, data);
    if (pg->controldata != NULL) {
        pg_child_kill(pg->controldata);
    }
    for (enum pg_job_kind kind = 0; kind < PG_JOB_KINDS; kind++) {
        pg_job_cancel(pg, kind);
    }
    pg_op_drop(pg);
    pg_close_step(pg);
}

/* --- operations --- */

int
postgres_begin(struct postgres *pg, enum pg_op op, const char *from)
{
    return pg_op_begin(pg, op, from);
}

int
postgres_promote(struct postgres *pg, uint32_t timeline, uint32_t next)
{
    if (pg->op.type == PG_OP_NONE) {
        pg_op_set_timelines(pg, timeline, next);
    }
    return pg_op_begin(pg, PG_OP_PROMOTE, NULL);
}

int
postgres_start_candidate(struct postgres *pg, const char *from, uint32_t timeline)
{
    if (pg->op.type == PG_OP_NONE) {
        pg_op_set_timelines(pg, timeline, 0);
    }
    return pg_op_begin(pg, PG_OP_START_STANDBY, from);
}

void
postgres_kill(struct postgres *pg, const char *why)
{
    if (pg->postmaster.child != NULL || pg->tool.child != NULL || pg->op.type != PG_OP_NONE) {
        pg_log(pg, LOG_LEVEL_INFO, "postgres_kill", "%s", why);
    }
    if (pg->postmaster.child != NULL) {
        pg_parts_stop(pg);
        pg_report_run(pg, PG_RUN_STOPPING);
        pg_child_kill(pg->postmaster.child);
    }
    pg_op_cancel(pg);
}

void
postgres_cut_stop(struct postgres *pg)
{
    pg_stop_cut(pg);
}

/* --- what the parts are told --- */

void
postgres_set_members(struct postgres *pg, const char *const addresses[], size_t n)
{
    pg_hba_set_members(pg, addresses, n);
}

void
postgres_set_pooler(struct postgres *pg, const struct pooler_login *logins, size_t n)
{
    pg_pooler_set(pg, logins, n);
}

void
postgres_tune(struct postgres *pg, const struct postgres_config *config)
{
    pg->config.sick_ms = config->sick_ms;
    pg->config.variables = config->variables;
    if (pg->config.statement_reserve != config->statement_reserve) {
        pg->config.statement_reserve = config->statement_reserve;
        pg_settings_renew(pg);
    }
    if (strcmp(pg->config.client_networks, config->client_networks) != 0) {
        (void)snprintf(pg->networks, sizeof pg->networks, "%s", config->client_networks);
        pg->config.client_networks = pg->networks;
        pg_hba_put_in_force(pg);
    }
}

void
postgres_set_gate(struct postgres *pg, bool is_open)
{
    pg_hba_set_gate(pg, is_open);
}

int
postgres_set_certificates(struct postgres *pg, const char *server, const char *cas, struct err *err)
{
    const int rc = pg_tls_set(pg, server, cas, err);

    if (rc == HA_OK && pg_postmaster_is_real(pg)) {
        pg_postmaster_reload(pg);
    }
    return rc;
}

void
postgres_set_sync(struct postgres *pg, const struct sync_names *names)
{
    pg_sync_set(pg, names);
}

void
postgres_set_replay(struct postgres *pg, uint32_t delay_ms, bool is_aside)
{
    pg_settings_replay(pg, delay_ms, is_aside);
    if (pg_postmaster_is_real(pg)) {
        pg_owned_put_back(pg);
    }
}

void
postgres_set_reads(struct postgres *pg, const struct pg_reads_wish *wish)
{
    pg_settings_reads(pg, wish);
    if (pg_postmaster_is_real(pg)) {
        pg_owned_put_back(pg);
    }
}

void
postgres_set_slots(struct postgres *pg, const struct pg_slots *wish)
{
    pg_slots_set(pg, wish);
}

void
postgres_settle_slots(struct postgres *pg, bool is_settled)
{
    pg_settings_settle_slots(pg, is_settled);
}

bool
postgres_has_slot_choice(const struct postgres *pg)
{
    return pg_user_conf_get(pg->user_conf, PG_USER_CONF_GIVE_UP_SLOTS) != NULL;
}

void
postgres_set_imposed(struct postgres *pg, uint8_t imposed)
{
    pg_running_set_imposed(pg, imposed);
}

void
postgres_set_site(struct postgres *pg, const struct site_wish *wish)
{
    pg_site_set(pg, wish);
    pg_slots_set_following(pg, wish->is_following);
}

void
postgres_watch(struct postgres *pg, bool is_watched)
{
    pg_watch_set_fast(pg, is_watched);
}

void
postgres_look_afresh(struct postgres *pg)
{
    pg_slots_look_afresh(pg);
    pg_unlogged_look_afresh(pg);
}

bool
postgres_is_looking(struct postgres *pg)
{
    const bool is_at_slots = pg_slots_is_looking(pg);

    return pg_unlogged_is_looking(pg) || is_at_slots;
}

void
postgres_discard(struct postgres *pg)
{
    pg_swap_discard(pg);
}

void
postgres_release_ballast(struct postgres *pg)
{
    const bool is_gone = pg_probe_host_release(pg->config.pgdata, 0);

    pg_log(pg,
           LOG_LEVEL_INFO,
           "ballast",
           "%s",
           is_gone
               ? "removed the ballast file (disk space that Hawser had reserved). If the disk is "
                 "nearly full, enlarge it or remove other files from it"
               : "there was no ballast file to remove (disk space that Hawser reserves). If "
                 "the disk is nearly full, enlarge it or remove other files from it");
}

void
postgres_check_directory(struct postgres *pg, uint32_t question, const char *path)
{
    pg_canary_check_directory(pg, question, path);
}

void
postgres_request_checkpoint(struct postgres *pg, uint64_t replayed_lsn)
{
    pg_lean_request_checkpoint(pg, replayed_lsn);
}

void
postgres_check_roles(struct postgres *pg)
{
    pg_roles_check(pg);
}

void
postgres_renew_passwords(struct postgres *pg)
{
    pg_passfile_renew(pg);
    pg_roles_renew(pg);
}

void
postgres_get_facts(const struct postgres *pg, struct pg_facts *facts)
{
    *facts = pg->facts;
}
