#include "agent/postgres/settings/pg_settings.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_conninfo.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_fallback.h"
#include "agent/postgres/settings/pg_least.h"
#include "agent/postgres/settings/pg_query_stats.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/command_name.h"
#include "base/fit.h"

#define FAILOVER_SLOTS_SINCE 17 /* major version */
#define RESERVING_FROM 40       /* max_connections; a smaller server keeps PostgreSQL's three */

bool
pg_settings_has_failover_slots(const struct postgres *pg)
{
    const char *level = pg_user_conf_get(&pg->fallback->started, "wal_level");

    return pg->facts.version >= FAILOVER_SLOTS_SINCE && level != NULL &&
           strcasecmp(level, "logical") == 0;
}

void
pg_settings_await_wal_end(struct postgres *pg, bool is_awaited)
{
    pg->settings.awaits_wal_end = is_awaited;
}

void
pg_settings_follow(struct postgres *pg, const char *upstream)
{
    memset(pg->settings.follow, 0, sizeof pg->settings.follow);
    (void)snprintf(pg->settings.follow, sizeof pg->settings.follow, "%s", upstream);
}

void
pg_settings_replay(struct postgres *pg, uint32_t delay_ms, bool is_aside)
{
    pg->settings.delay_ms = delay_ms;
    pg->settings.is_aside = is_aside;
}

void
pg_settings_site(struct postgres *pg, bool is_following)
{
    pg->settings.is_following = is_following;
}

void
pg_settings_reads(struct postgres *pg, const struct pg_reads_wish *wish)
{
    pg->settings.reads = *wish;
}

void
pg_settings_cap_slots(struct postgres *pg, unsigned keep_mb)
{
    pg->settings.slot_keep_mb = keep_mb;
}

void
pg_settings_cap_user_slots(struct postgres *pg, unsigned keep_mb)
{
    pg->settings.user_keep_mb = keep_mb;
}

void
pg_settings_settle_slots(struct postgres *pg, bool is_settled)
{
    pg->settings.are_slots_settled = is_settled;
}

/* A max_slot_wal_keep_size of the operator's is the only limit, even if it is -1. Settings that are
 * being judged may be about to say `off`. */
bool
pg_settings_gives_up_slots(const struct postgres *pg)
{
    const char *declared = pg_user_conf_get(pg->user_conf, PG_USER_CONF_GIVE_UP_SLOTS);

    if (!pg->settings.are_slots_settled || pg->declared->is_judging) {
        return false;
    }
    return declared != NULL ? !pg_user_conf_is_off(declared) : !pg->adopted->wal.has_slot_limit;
}

static int
slot_keep_mb(const struct postgres *pg)
{
    const unsigned members = pg->settings.slot_keep_mb;
    const unsigned users = pg->settings.user_keep_mb;

    if (users != 0 && (members == 0 || users < members)) {
        return (int)users;
    }
    return members == 0 ? -1 : (int)members;
}

void
pg_settings_suspend_feedback(struct postgres *pg, bool is_suspended)
{
    pg->settings.is_feedback_suspended = is_suspended;
}

/* With these the module refuses ALTER SYSTEM SET, and says what to do instead. */
static void
add_owned_names(const struct postgres *pg, struct pg_text *text)
{
    const char *name;

    if (pg->config.fence_library[0] == '\0') {
        return;
    }
    pg_text_add(text, "ha_fence.owned = 'ha_fence.* recovery_target*");
    for (size_t i = 0; (name = pg_user_conf_owned_at(i)) != NULL; i++) {
        pg_text_add(text, " %s", name);
    }
    pg_text_add(text, "'\nha_fence.command_name = ");
    pg_text_add_conf(text, command_name());
    pg_text_add(text, "\n");
}

/* The module keeps this role from all SQL that copying a server does not need. */
static void
add_replication_role(const struct postgres *pg, struct pg_text *text)
{
    if (pg->config.fence_library[0] != '\0') {
        pg_text_add(text, "ha_fence.replication_role = ");
        pg_text_add_conf(text, pg->config.replication_user);
        pg_text_add(text, "\n");
    }
}

/*
 * Whoever has not logged in yet takes a connection as well, and so gets only the time that a Java
 * client on a starved processor needs. The agent's sessions are a superuser's; those of a member
 * that rewinds are the replication role's.
 */
static void
add_connection_defaults(const struct postgres *pg, struct pg_text *text)
{
    pg_text_add(text,
                "authentication_timeout = 30s\n"
                "tcp_keepalives_idle = 5s\n"
                "tcp_keepalives_interval = 2s\n"
                "tcp_keepalives_count = 8\n");
    if (pg->adopted->has_reserve || pg->adopted->max_connections < RESERVING_FROM) {
        return;
    }
    pg_text_add(text, "superuser_reserved_connections = %d\n", FIT_RESERVED_FOR_SUPERUSERS);
    if (pg->facts.version >= PG_RESERVED_FOR_ROLES_SINCE) {
        pg_text_add(text, "reserved_connections = %d\n", FIT_RESERVED_FOR_REWINDS);
    }
}

/* Feedback of a delayed standby would keep the primary from vacuuming for as long as the delay.
 * Failover slots are of use only on a standby that may be promoted. */
static void
add_tags(const struct postgres *pg, struct pg_text *text)
{
    if (pg->settings.delay_ms != 0) {
        pg_text_add(text,
                    "recovery_min_apply_delay = %ums\nhot_standby_feedback = off\n",
                    (unsigned)pg->settings.delay_ms);
    }
    if (pg->settings.is_aside && pg->facts.version >= FAILOVER_SLOTS_SINCE) {
        pg_text_add(text, "sync_replication_slots = off\n");
    }
}

/* While replay waits for one query, all fresh reads wait. So such conflicts are made rare, and that
 * query is cancelled long before the others give up, and no later than by PostgreSQL's default. */
static void
add_reads_defaults(const struct postgres *pg, struct pg_text *text)
{
    const unsigned quarter_ms = pg->settings.reads.wait_ms / 4;
    const unsigned delay_ms = quarter_ms < 30000 ? quarter_ms : 30000;

    if (pg->settings.reads.wait_ms != 0) {
        pg_text_add(text,
                    "hot_standby_feedback = %s\n"
                    "max_standby_streaming_delay = %ums\n"
                    "max_standby_archive_delay = %ums\n",
                    pg->settings.is_feedback_suspended ? "off" : "on",
                    delay_ms,
                    delay_ms);
    }
}

static void
add_reads(const struct postgres *pg, struct pg_text *text)
{
    const struct pg_reads_wish *reads = &pg->settings.reads;

    if (reads->wait_ms != 0) {
        pg_text_add(text,
                    "hawser.standby_reads = fresh\n"
                    "ha_fence.fresh_reads_wait = %ums\n"
                    "ha_fence.has_primary = %s\n"
                    "ha_fence.primary_host = ",
                    (unsigned)reads->wait_ms,
                    reads->has_no_primary ? "off" : "on");
        pg_text_add_conf(text, reads->primary);
        pg_text_add(text, "\n");
    }
}

/* The WAL receiver's times also govern the workers of subscriptions, which run on a primary. A
 * publisher that decodes a large transaction is silent for longer than a primary may be. */
static bool
is_standby(const struct postgres *pg)
{
    return pg->op.type == PG_OP_START_STANDBY ||
           (pg->op.type != PG_OP_START_PRIMARY && pg->facts.is_in_recovery);
}

/* Defaults of ours that an operator may override, then the operator's, then what we own. */
int
pg_settings_write(struct postgres *pg, struct err *err)
{
    struct pg_text text = {0};
    int rc;

    pg_text_add(&text,
                "# Written by the agent; changes are lost. Use hactl settings.\n"
                "wal_level = %s\n"
                "wal_keep_size = " PG_WAL_KEEP_DEFAULT "\n"
                "max_slot_wal_keep_size = %d\n",
                pg->adopted->is_logical ? "logical" : "replica",
                slot_keep_mb(pg));
    pg->settings.is_for_standby = is_standby(pg);
    if (pg->settings.is_for_standby) {
        pg_text_add(&text, "wal_receiver_timeout = 5s\n");
    }
    add_connection_defaults(pg, &text);
    add_reads_defaults(pg, &text);
    pg_least_add_senders(pg, &text);
    pg_sizes_add_defaults(pg, &pg->adopted->sizes, &text);
    if (pg->adopted->needs_cron_workers) { /* else a job logs in at localhost, without a password */
        pg_text_add(&text, "cron.use_background_workers = on\n");
    }
    pg_query_stats_add_defaults(
        pg, pg->adopted->statistics_given, pg->adopted->preloads_statistics, &text);
    pg_parts_add_defaults(pg, &text);
    pg_user_conf_write(pg->user_conf, "shared_preload_libraries", &text);
    pg_text_add(&text,
                "hot_standby = on\n"
                "wal_log_hints = on\n"
                "password_encryption = 'scram-sha-256'\n"
                "restart_after_crash = off\n"
                "recovery_target = ''\n"
                "recovery_target_lsn = ''\n"
                "recovery_target_name = ''\n"
                "recovery_target_time = ''\n"
                "recovery_target_xid = ''\n"
                "recovery_target_timeline = 'latest'\n"
                "wal_receiver_status_interval = 1s\n");
    if (pg->settings.is_for_standby) {
        pg_text_add(&text,
                    "wal_retrieve_retry_interval = %s\n",
                    pg->settings.awaits_wal_end ? "1min" : "200ms");
    }
    add_owned_names(pg, &text);
    add_replication_role(pg, &text);
    pg_parts_add_settings(pg, &text);
    add_tags(pg, &text);
    add_reads(pg, &text);
    if (pg->settings.follow[0] == '\0') {
        /* A WAL receiver that starts after this with the old conninfo finds no password. */
        (void)unlink(pg->paths.follow_passfile);
        pg_text_add(&text, "primary_conninfo = ''\nprimary_slot_name = ''\n");
    } else {
        rc = pg_passfile_write(pg, pg->paths.follow_passfile, err);
        if (rc != HA_OK) {
            pg_text_free(&text);
            return rc;
        }
        pg_conninfo_add(pg, pg_settings_has_failover_slots(pg), &text);
    }
    return pg_file_put(pg, pg->paths.settings, &text, err);
}

void
pg_settings_renew(struct postgres *pg)
{
    struct err err = {0};

    if (!pg_postmaster_is_real(pg)) {
        return;
    }
    if (pg_settings_write(pg, &err) != HA_OK) {
        pg_log(pg, LOG_LEVEL_ERROR, "settings", "%s", err.text);
        return;
    }
    pg_postmaster_reload(pg);
}

/* The file is not written anew, because the parts have already forgotten this server. */
bool
pg_settings_shorten_senders(const struct postgres *pg)
{
    struct pg_text line = {0};

    pg_text_add(&line, "wal_sender_timeout = 10s");
    const bool is_done = pg_user_conf_get(pg->user_conf, "wal_sender_timeout") == NULL &&
                         pg_file_append_line(pg, pg->paths.settings, &line);

    pg_text_free(&line);
    return is_done;
}

void
pg_settings_on_look(struct postgres *pg)
{
    if (pg->settings.is_for_standby != is_standby(pg)) {
        pg_settings_renew(pg);
    }
}
