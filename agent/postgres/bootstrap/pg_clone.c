/*
 * A copy of another member's data directory, made in a side directory and swapped in when whole.
 *
 * The source is asked first: the same cluster, the same major version, how large it is, its
 * tablespaces, and whether it keeps a slot for this member, which then also keeps the WAL that
 * the copy will need next.
 */
#include "agent/postgres/bootstrap/pg_clone.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/backup/pg_backup.h"
#include "agent/postgres/backup/pg_source.h"
#include "agent/postgres/bootstrap/pg_diverged.h"
#include "agent/postgres/bootstrap/pg_survey.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_slot_name.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/datadir/pg_data.h"
#include "agent/postgres/datadir/pg_room.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/datadir/pg_swap_old.h"
#include "agent/postgres/datadir/pg_tblspc.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/settings/pg_owned.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/sql/pg_text.h"

#define TABLESPACES_MAX 32
#define SIZES_MS 120000 /* it looks at each file */
#define WAL_SPARE (64ULL << 20)
#define BLACKHOLE_SINCE 15 /* major version */
#define RATE_MIN_KB 32     /* what pg_basebackup takes */
#define RATE_MAX_KB (1024 * 1024)

struct pg_clone {
    struct pg_survey *survey;
    char data[PG_PATH_MAX];
    char slot[PG_SLOT_NAME_MAX];
    char wal[PG_PATH_MAX]; /* --waldir; "" = pg_wal is no link here */
    struct err obstacle;   /* what pg_basebackup has met, that a person must change */
    uint64_t source_sysid;
    struct pg_backup_goal goal;
    bool has_slot;
    bool lacks_only_wal; /* a trial has no slot, and may fail at its end for WAL that is gone */
    bool is_tried;       /* the source has read all its files once */
    size_t n_maps;
    char maps[TABLESPACES_MAX][2 * PG_PATH_MAX + 64]; /* pg_basebackup -T */
};

void
pg_clone_end(struct postgres *pg)
{
    if (pg->clone == NULL) {
        return;
    }
    (void)unlink(pg->paths.clone_passfile);
    pg_survey_free(&pg->clone->survey);
    free(pg->clone);
    pg->clone = NULL;
    pg_source_progress_end(pg);
}

/* --- the end --- */

static void
on_looked(struct postgres *pg)
{
    pg_op_finish(pg, HA_OK, "%s", "");
}

static void
on_swapped(struct postgres *pg)
{
    pg_data_look(pg, on_looked);
}

/* Makes a standby of the copy and puts it in PGDATA's place. */
static int
copy_install(struct postgres *pg, struct err *err)
{
    const struct pg_clone *clone = pg->clone;
    char side[PG_PATH_MAX];
    uint64_t sysid = 0;
    int rc = pg_control_read_sysid(clone->data, &sysid, err);

    REQUIRE(pg_diverged_is_kept(pg), "diverged commits are kept before a copy takes their place");
    if (rc == HA_OK && sysid != clone->source_sysid) {
        rc = err_set(
            err, HA_ECORRUPT, "the base backup has another system identifier than its source");
    }
    if (rc == HA_OK) {
        rc = pg_file_write_standby_signal(pg, clone->data, err);
    }
    if (rc == HA_OK) {
        rc = pg_owned_adapt(pg, clone->data, err);
    }
    if (rc == HA_OK) {
        pg_side_dir(pg, side);
        pg_tblspc_forget(side); /* the copy has links of its own by now */
        rc = pg_swap_mark_whole(pg, err);
    }
    return rc == HA_OK ? pg_swap_tidy(pg, on_swapped, err) : rc;
}

static void
on_copied(struct postgres *pg, int status)
{
    char tail[PG_TEXT_MAX - 128];
    struct err err = {0};

    if (pg->clone->obstacle.code != HA_OK) {
        pg_op_finish_err(pg, &pg->clone->obstacle);
        return;
    }
    if (status != 0) {
        pg_log_tail(pg, tail, sizeof tail);
        pg_op_finish(pg, HA_EFAILED, "pg_basebackup ended with %d: %s", status, tail);
        return;
    }
    if (copy_install(pg, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

/* --- pg_basebackup --- */

/* A base backup skips a link with a warning, and ends well: the copy would stream, and lack those
 * tables. The source may speak any language, so any warning about such a path counts. */
static void
on_line(struct postgres *pg, const char *line)
{
    static const char *const NEEDED[] = {
        "base", "global", "pg_commit_ts", "pg_logical", "pg_multixact", "pg_twophase", "pg_xact"};
    const char *path = strstr(line, "./");
    const char *name = path == NULL ? "" : path + 2;
    const int len = (int)strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEF0123456789_-./");
    const bool is_error = strncmp(line, "pg_basebackup:", strlen("pg_basebackup:")) == 0;

    pg_source_progress(pg, line);
    if (pg->clone != NULL && is_error && strstr(line, "has already been removed") != NULL) {
        pg->clone->lacks_only_wal = true;
    }
    if (pg->clone == NULL || path == NULL) {
        return;
    }
    if (is_error && strstr(line, "Permission denied") != NULL) {
        pg_survey_name_unreadable(pg->op.from, line, &pg->clone->obstacle);
    }
    for (size_t i = 0; !is_error && i < HA_COUNT_OF(NEEDED); i++) {
        const size_t n = strlen(NEEDED[i]);

        if (strncmp(name, NEEDED[i], n) == 0 && (name[n] == '/' || (int)n == len)) {
            (void)err_set(&pg->clone->obstacle,
                          HA_EREFUSED,
                          "%s cannot send %.*s; if it is a link, put its target in its place: %s",
                          pg->op.from,
                          len,
                          name,
                          line);
            pg_child_kill(pg->tool.child);
        }
    }
}

/* NULL where there is no limit. */
static const char *
rate_option(const struct postgres *pg, char out[32])
{
    const uint64_t kb = pg->config.clone_rate / 1024;
    const uint64_t taken = kb < RATE_MIN_KB ? RATE_MIN_KB : kb > RATE_MAX_KB ? RATE_MAX_KB : kb;

    (void)snprintf(out, 32, "--max-rate=%llu", (unsigned long long)taken);
    return pg->config.clone_rate > 0 ? out : NULL;
}

static int
copy_begin(struct postgres *pg, struct err *err)
{
    struct pg_clone *clone = pg->clone;
    char program[PG_PATH_MAX + 32];
    char rate[32];
    struct pg_text info = {0};
    const char *argv[24 + 2 * TABLESPACES_MAX] = {program,
                                                  "-D",
                                                  clone->data,
                                                  "-X",
                                                  "stream",
                                                  "--checkpoint=fast",
                                                  "--progress",
                                                  "--no-password"};
    size_t n = 8;
    int rc;

    (void)snprintf(program, sizeof program, "%s/pg_basebackup", pg->paths.bin_dir);
    pg_source_conninfo(pg, NULL, &info);
    if (info.has_failed) {
        pg_text_free(&info);
        return err_set(err, HA_ENOMEM, "pg_basebackup: %s", err_code_text(HA_ENOMEM));
    }
    argv[n++] = "-d";
    argv[n++] = info.data;
    if (clone->wal[0] != '\0') {
        argv[n++] = "--waldir";
        argv[n++] = clone->wal;
    }
    if (clone->has_slot) {
        argv[n++] = "-S";
        argv[n++] = clone->slot;
    }
    for (size_t i = 0; i < clone->n_maps; i++) {
        argv[n++] = "-T";
        argv[n++] = clone->maps[i];
    }
    argv[n] = rate_option(pg, rate);
    pg_log(pg,
           LOG_LEVEL_INFO,
           "clone",
           "copying from %s, %s",
           pg->op.from,
           clone->has_slot ? "its slot for this member keeps the WAL" : "no slot used");
    rc = pg_tool_run(pg, argv, NULL, on_copied, err);
    if (rc == HA_OK) {
        pg_tool_listen(pg, on_line);
    }
    pg_text_free(&info);
    return rc;
}

/* --- questions to the source --- */

static void
on_restored(struct postgres *pg)
{
    on_copied(pg, 0);
}

/* A backup has tablespaces at the paths of another member, where this one's old data may lie. */
static void
begin_copy(struct postgres *pg)
{
    const struct pg_clone *clone = pg->clone;
    struct err err = {0};

    REQUIRE(strcmp(clone->data, pg->config.pgdata) != 0, "a copy is made in a side directory");
    if (pg_backup_may_clone(pg) && clone->n_maps == 0 && clone->wal[0] == '\0') {
        pg_backup_clone(pg, clone->data, &clone->goal, on_restored);
    } else if (copy_begin(pg, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

/* "old=new", with every '=' in the paths escaped as pg_basebackup wants it. */
static int
map_add(struct postgres *pg, const char *location, uint32_t tag, struct err *err)
{
    struct pg_clone *clone = pg->clone;
    char side[PG_PATH_MAX];
    char target[PG_PATH_MAX];
    const char *const parts[] = {location, target};
    char *out = clone->maps[clone->n_maps];
    size_t len = 0;
    int rc = pg_tblspc_side(pg, location, tag, target, err);

    if (rc == HA_OK) {
        pg_side_dir(pg, side);
        rc = pg_tblspc_note(pg, side, target, err);
    }
    for (size_t i = 0; rc == HA_OK && i < HA_COUNT_OF(parts); i++) {
        for (const char *at = parts[i]; *at != '\0'; at++) {
            if (*at == '=') {
                out[len++] = '\\';
            }
            out[len++] = *at;
            if (len + 4 > sizeof clone->maps[0]) {
                return err_set(
                    err, HA_EREFUSED, "the tablespace at %.200s has too long a path", location);
            }
        }
        out[len++] = i == 0 ? '=' : '\0';
    }
    clone->n_maps += rc == HA_OK;
    return rc;
}

/* WAL that has a disk of its own stays there. */
static int
place_wal(struct postgres *pg, uint32_t tag, struct err *err)
{
    char link[PG_PATH_MAX];

    return pg_swap_wal_place(pg, link) ? pg_tblspc_side(pg, link, tag, pg->clone->wal, err) : HA_OK;
}

/* One row for each tablespace, and a first one for the slot. */
static int
take_catalog(struct postgres *pg, const struct pg_answer *answer, struct err *err)
{
    const uint32_t tag = (uint32_t)(uv_hrtime() >> 10);

    pg->clone->has_slot = strcmp(pg_answer_get(answer, 0, 1), "1") == 0;
    for (int i = 1; i < (int)answer->n_rows; i++) {
        const char *location = pg_answer_get(answer, i, 0);

        if (location[0] != '/') {
            continue; /* inside the data directory */
        }
        if (pg->clone->n_maps == TABLESPACES_MAX) {
            return err_set(err,
                           HA_EREFUSED,
                           "%s has more than %d tablespaces, which the agent cannot copy",
                           pg->op.from,
                           TABLESPACES_MAX);
        }
        if (map_add(pg, location, tag, err) != HA_OK) {
            return err->code;
        }
    }
    return place_wal(pg, tag + 1, err);
}

/* What each disk must have free. False when the source does not tell all of it: nothing is removed
 * on a guess. */
static bool
take_sizes(const struct postgres *pg, const struct pg_answer *answer, struct pg_room *need)
{
    char path[PG_PATH_MAX];
    uint64_t all = 0;

    for (int i = 0; i < (int)answer->n_rows; i++) {
        const char *location = pg_answer_get(answer, i, 0);
        const char *size = pg_answer_get(answer, i, 1);
        const uint64_t bytes = strtoull(size, NULL, 10);

        if (size[0] == '\0' && strcmp(pg_answer_get(answer, i, 2), "pg_global") != 0) {
            return false;
        }
        pg_side_dir(pg, path);
        if (location[0] == '/') {
            pg_tblspc_base(location, path);
        }
        pg_room_add(need, path, bytes + bytes / 16); /* it may grow meanwhile */
        all += bytes;
    }
    /* What is written meanwhile. A disk for WAL alone need not have a tenth of the data's size. */
    if (pg->clone->wal[0] != '\0') {
        pg_tblspc_base(pg->clone->wal, path);
        pg_room_add(need, path, WAL_SPARE);
    } else {
        pg_side_dir(pg, path);
        pg_room_add(need, path, all / 10 + WAL_SPARE);
    }
    return answer->rc == HA_OK && answer->n_rows > 0;
}

/* clang-format off */
static const char SIZES[] =
    "SELECT pg_catalog.pg_tablespace_location(t.oid), CASE WHEN t.oid" SQL_EQ "d.dattablespace"
    "  OR pg_catalog.pg_has_role('pg_read_all_stats', 'USAGE')"
    "  OR pg_catalog.has_tablespace_privilege(t.oid, 'CREATE')"
    "  THEN pg_catalog.pg_tablespace_size(t.oid) END, t.spcname"
    " FROM pg_catalog.pg_tablespace t, pg_catalog.pg_database d"
    " WHERE d.datname" SQL_EQ "pg_catalog.current_database()";

static const char CATALOG[] =
    "SELECT '', (SELECT pg_catalog.count(*) FROM pg_catalog.pg_replication_slots"
    "  WHERE slot_name" SQL_EQ "'%s' AND slot_type" SQL_EQ "'physical'"
    "  AND NOT active AND restart_lsn IS NOT NULL)"
    " UNION ALL SELECT pg_catalog.pg_tablespace_location(oid), 0 FROM pg_catalog.pg_tablespace"
    " WHERE spcname" SQL_NE "ALL ('{pg_default, pg_global}')";
/* clang-format on */

static void on_sizes(void *data, const struct pg_answer *answer);

static void
on_tried(struct postgres *pg, int status)
{
    pg->clone->is_tried = true;
    pg_source_progress_end(pg);
    if (pg->clone->obstacle.code != HA_OK) {
        pg_op_finish_err(pg, &pg->clone->obstacle);
    } else if (status != 0 && !pg->clone->lacks_only_wal) {
        pg_op_finish(
            pg, HA_EFAILED, "a trial base backup of %s failed; nothing was removed", pg->op.from);
    } else if (pg_session_ask(pg->op.session, SIZES, SIZES_MS, on_sizes, pg) != HA_OK) {
        pg_op_finish(pg, HA_EFAILED, "%s cannot be asked for its size", pg->op.from);
    }
}

/* Before the only data here make room, the source reads all that it would send, and sends nothing.
 * Without -X fetch it would wait for its archiver. */
static void
begin_trial(struct postgres *pg)
{
    char program[PG_PATH_MAX + 32];
    char rate[32];
    struct pg_text info = {0};
    struct err err = {0};

    (void)snprintf(program, sizeof program, "%s/pg_basebackup", pg->paths.bin_dir);
    pg_source_conninfo(pg, NULL, &info);
    const char *const argv[] = {program,
                                "--target=blackhole",
                                "-X",
                                "fetch",
                                "--checkpoint=fast",
                                "--progress",
                                "--no-password",
                                "-d",
                                info.data,
                                rate_option(pg, rate),
                                NULL};

    pg_log(pg, LOG_LEVEL_INFO, "clone", "checking that %s can send all its files", pg->op.from);
    if (info.has_failed) {
        pg_op_finish(pg, HA_ENOMEM, "pg_basebackup: %s", err_code_text(HA_ENOMEM));
    } else if (pg_tool_run(pg, argv, NULL, on_tried, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    } else {
        pg_tool_listen(pg, on_line);
    }
    pg_text_free(&info);
}

static void
on_sizes(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct err err = {0};
    struct pg_room need = {0};
    const bool is_known = take_sizes(pg, answer, &need);
    const bool wants_trial = !pg->clone->is_tried && pg->facts.version >= BLACKHOLE_SINCE;

    REQUIRE(pg_diverged_is_kept(pg), "diverged commits are kept before data make room");
    if (!is_known) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "clone",
               "%s does not report the size of its data: nothing is removed to make room%s%s",
               pg->op.from,
               answer->rc == HA_OK ? "" : ": ",
               answer->text);
    }
    pg_session_reset(pg->op.session);
    if (!is_known) {
        begin_copy(pg);
    } else if (pg_swap_make_room(pg, &need, wants_trial ? begin_trial : NULL, begin_copy, &err) !=
               HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

static void
on_catalog(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct err err = {0};
    int rc = answer->rc;

    if (rc != HA_OK) {
        (void)err_set(&err, rc, "%s does not list its tablespaces: %s", pg->op.from, answer->text);
    } else {
        rc = take_catalog(pg, answer, &err);
    }
    if (rc == HA_OK) {
        rc = pg_session_ask(pg->op.session, SIZES, SIZES_MS, on_sizes, pg);
    }
    if (rc != HA_OK) {
        pg_op_finish(pg, rc, "%s", err.text);
    }
}

static void
catalog_ask(struct postgres *pg)
{
    struct err err = {0};
    char sql[sizeof CATALOG + sizeof pg->clone->slot];

    (void)snprintf(sql, sizeof sql, CATALOG, pg->clone->slot);
    if (pg_source_ask(pg, false, sql, on_catalog, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

static void
on_identified(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct err err = {0};
    uint64_t own = 0;
    int rc;

    if (pg_control_read_sysid(pg->config.pgdata, &own, NULL) != HA_OK) {
        own = pg->facts.data == PG_DATA_TORN ? pg->facts.sysid : 0;
    }
    rc = pg_source_check(pg, answer, own, &pg->clone->source_sysid, &err);
    if (rc == HA_OK) {
        struct pg_backup_goal *goal = &pg->clone->goal;

        (void)snprintf(goal->timeline, sizeof goal->timeline, "%s", pg_answer_get(answer, 0, 1));
        (void)snprintf(goal->lsn, sizeof goal->lsn, "%s", pg_answer_get(answer, 0, 2));
        pg_diverged_keep(pg, answer, catalog_ask);
    } else {
        pg_op_finish_err(pg, &err);
    }
}

static void
on_tidied(struct postgres *pg)
{
    struct err err = {0};
    int rc = pg_swap_prepare(pg, &err);

    pg_side_data(pg, pg->clone->data);
    pg_slot_name(pg->config.self, pg->clone->slot);
    if (rc == HA_OK) {
        rc = pg_passfile_write(pg, pg->paths.clone_passfile, &err);
    }
    if (rc == HA_OK) {
        rc = pg_source_ask(pg, true, "IDENTIFY_SYSTEM", on_identified, &err);
    }
    if (rc != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

/* Until here nothing was touched. */
static void
on_surveyed(struct postgres *pg, const struct err *answer)
{
    struct err err = *answer;

    pg_survey_free(&pg->clone->survey);
    if (err.code != HA_OK || pg_swap_tidy(pg, on_tidied, &err) != HA_OK) {
        pg_op_finish_err(pg, &err);
    }
}

int
pg_clone_begin(struct postgres *pg, struct err *err)
{
    if (pg->postmaster.child != NULL) {
        return err_set(err, HA_EREFUSED, "the server runs");
    }
    if (pg->op.from[0] == '\0' || strcmp(pg->op.from, pg->config.self) == 0) {
        return err_set(err, HA_EINVAL, "there is no source for a base backup");
    }
    pg->clone = calloc(1, sizeof *pg->clone);
    if (pg->clone == NULL) {
        return err_set(err, HA_ENOMEM, "clone: %s", err_code_text(HA_ENOMEM));
    }
    return pg_survey_begin(pg, pg->op.from, on_surveyed, &pg->clone->survey, err);
}
