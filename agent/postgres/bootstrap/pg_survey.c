#include "agent/postgres/bootstrap/pg_survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/bootstrap/pg_diverged.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/datadir/pg_place.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/datadir/pg_tblspc.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"

/* All of it fits into the patience of a person's request. */
#define CONNECT_MS 3000
#define QUESTION_MS 4000
#define NO_RIGHT_STATE "42501"

struct pg_survey {
    struct postgres *pg;
    struct pg_session *session;
    pg_survey_fn done;
    char from[HA_ADDRESS_MAX];
};

enum column { COL_OID = 0, COL_NAME, COL_LOCATION, COL_MAY_LOOK };

/* clang-format off */
static const char TABLESPACES[] =
    "SELECT oid, pg_catalog.quote_ident(spcname), pg_catalog.pg_tablespace_location(oid),"
    " pg_catalog.has_function_privilege("
    "  'pg_catalog.pg_ls_dir(pg_catalog.text, boolean, boolean)', 'EXECUTE') AND"
    " pg_catalog.has_function_privilege("
    "  'pg_catalog.pg_stat_file(pg_catalog.text, boolean)', 'EXECUTE') AND"
    " pg_catalog.has_function_privilege("
    "  'pg_catalog.pg_read_binary_file(pg_catalog.text, bigint, bigint, boolean)', 'EXECUTE')"
    " FROM pg_catalog.pg_tablespace WHERE spcname" SQL_NE "'pg_global'"
    " ORDER BY spcname" SQL_EQ "'pg_default' DESC";

/*
 * The first byte of each file at the top of the data directory and in the databases' directories,
 * and the names in each directory there, but for those that a base backup leaves out. The files of
 * tables are too many, and PostgreSQL reads them itself. Any other directory may be a link, which a
 * base backup does not follow. A pipe or a socket is empty, and must not be opened.
 */
static const char READABLE[] =
    "SELECT pg_catalog.count(CASE WHEN s.isdir"
    "  THEN (SELECT pg_catalog.count(*) FROM pg_catalog.pg_ls_dir(f.n, true, false))"
    "  ELSE pg_catalog.length(pg_catalog.pg_read_binary_file(f.n, 0, 1, true)) END)"
    " FROM (SELECT n FROM pg_catalog.pg_ls_dir('.', true, false) AS n WHERE NOT n" SQL_MATCHES
    "  '^(pgsql_tmp|postmaster[.]|current_logfiles|backup_|tablespace_map|pg_wal$|pg_tblspc$"
    "|pg_internal[.]init|postgresql[.]auto[.]conf[.]tmp)'"
    "  UNION ALL SELECT pg_catalog.concat(d, '/', n) FROM (VALUES ('base'), ('global')"
    "   UNION ALL SELECT pg_catalog.concat('base/', oid) FROM pg_catalog.pg_database) AS v(d),"
    "   pg_catalog.pg_ls_dir(d, true, false) AS n WHERE NOT n" SQL_MATCHES
    "   '^(pgsql_tmp|pg_internal[.]init|t?[0-9_]+(fsm|vm|init)?[.0-9]*$)') AS f,"
    " LATERAL pg_catalog.pg_stat_file(f.n, true) AS s WHERE s.isdir OR s.size" SQL_GT "0";
/* clang-format on */

void
pg_survey_free(struct pg_survey **survey)
{
    if (*survey != NULL) {
        pg_session_close((*survey)->session);
        free(*survey);
        *survey = NULL;
    }
}

/* --- what the answers say --- */

void
pg_survey_name_unreadable(const char *from, const char *message, struct err *err)
{
    const char *name = strchr(message, '"');
    const char *end = name == NULL ? NULL : strchr(name + 1, '"');

    (void)err_set(err,
                  HA_EREFUSED,
                  "%s cannot read %.*s in PGDATA, so every base backup fails: chown it to "
                  "PostgreSQL's user there, or remove it",
                  from,
                  end == NULL ? 6 : (int)(end - name) + 1,
                  end == NULL ? "a file" : name);
}

static void
on_readable(void *data, const struct pg_answer *answer)
{
    struct pg_survey *s = data;
    struct err err = {0};

    if (answer->rc == HA_EREFUSED && strcmp(answer->sqlstate, NO_RIGHT_STATE) == 0) {
        pg_survey_name_unreadable(s->from, answer->text, &err);
    } else if (answer->rc != HA_OK) {
        pg_log(s->pg,
               LOG_LEVEL_INFO,
               "survey",
               "%s does not report whether it can read all its files: %s",
               s->from,
               answer->text);
    }
    s->done(s->pg, &err);
}

/* Where the source has the tablespace, or where this member has it. */
static const char *
conflict_of(const struct pg_survey *s, const char *oid, const char *location)
{
    char path[PG_PATH_MAX + 64];
    const char *how = pg_place_conflict(s->pg, location);

    (void)snprintf(path, sizeof path, "%s/pg_tblspc/%.32s", s->pg->config.pgdata, oid);
    if (how == NULL && access(path, F_OK) == 0) {
        how = pg_place_conflict(s->pg, path);
    }
    return how;
}

static int
check_places(const struct pg_survey *s, const struct pg_answer *answer, struct err *err)
{
    char mount[PG_PATH_MAX];
    char wal[PG_PATH_MAX];

    if (pg_dirs_check_above(s->pg, err) != HA_OK) {
        return err->code;
    }
    /* PGDATA is moved, and the link must lead to the same place from there. */
    if (pg_tblspc_wal_link(s->pg->config.pgdata, wal) &&
        (wal[0] != '/' || pg_place_conflict(s->pg, wal) != NULL)) {
        return err_set(err,
                       HA_EREFUSED,
                       "pg_wal must link to an absolute path apart from PGDATA; it links to %s",
                       wal);
    }
    if (pg_place_has_mount(s->pg, mount, sizeof mount)) {
        return err_set(err,
                       HA_EREFUSED,
                       "a disk is mounted in PGDATA: mount %s elsewhere; a base backup cannot "
                       "replace a mount point",
                       mount);
    }
    for (int i = 0; i < answer->n_rows; i++) {
        const char *name = pg_answer_get(answer, i, COL_NAME);
        const char *location = pg_answer_get(answer, i, COL_LOCATION);
        const char *how =
            location[0] != '/' ? NULL : conflict_of(s, pg_answer_get(answer, i, COL_OID), location);

        if (how != NULL) {
            return err_set(err,
                           HA_EREFUSED,
                           "tablespace %s %s: move its tables, then drop it; at the primary: ALTER "
                           "TABLE ... SET TABLESPACE pg_default, DROP TABLESPACE %s",
                           name,
                           how,
                           name);
        }
    }
    return pg_swap_check_sides(s->pg, err);
}

static void
on_tablespaces(void *data, const struct pg_answer *answer)
{
    struct pg_survey *s = data;
    struct err err = {0};

    if (answer->rc != HA_OK) {
        (void)err_set(&err,
                      answer->rc == HA_EREFUSED ? HA_EFAILED : answer->rc,
                      "%s does not list its tablespaces: %s",
                      s->from,
                      answer->text);
    } else if (check_places(s, answer, &err) == HA_OK && pg_diverged_check(s->pg, &err) == HA_OK &&
               strcmp(pg_answer_get(answer, 0, COL_MAY_LOOK), "t") == 0 &&
               pg_session_ask(s->session, READABLE, QUESTION_MS, on_readable, s) == HA_OK) {
        return;
    }
    s->done(s->pg, &err);
}

int
pg_survey_begin(struct postgres *pg,
                const char *from,
                pg_survey_fn done,
                struct pg_survey **out,
                struct err *err)
{
    const struct pg_session_config config = pg_passfile_session(pg, from, CONNECT_MS);
    struct pg_survey *s = calloc(1, sizeof *s);
    int rc;

    *out = s;
    if (s == NULL) {
        return err_set(err, HA_ENOMEM, "survey: %s", err_code_text(HA_ENOMEM));
    }
    s->pg = pg;
    s->done = done;
    (void)snprintf(s->from, sizeof s->from, "%s", from);
    rc = pg_dirs_prepare(pg, err);
    if (rc == HA_OK) {
        rc = pg_passfile_write(pg, pg->paths.follow_passfile, err);
    }
    if (rc == HA_OK) {
        rc = pg_session_open(&config, &s->session, err);
    }
    if (rc == HA_OK) {
        rc = pg_session_ask(s->session, TABLESPACES, QUESTION_MS, on_tablespaces, s);
    }
    if (rc != HA_OK) {
        pg_survey_free(out);
    }
    return rc;
}

/* --- beside any operation --- */

static void
on_requested(struct postgres *pg, const struct err *err)
{
    pg_survey_free(&pg->survey);
    pg->config.callbacks.on_done(pg->config.callbacks.data, PG_OP_SURVEY, err->code, err->text);
}

int
pg_survey_request(struct postgres *pg, const char *from)
{
    struct err err = {0};

    if (pg->survey != NULL || pg->closing.is_begun) {
        return HA_EBUSY;
    }
    if (pg_survey_begin(pg, from, on_requested, &pg->survey, &err) != HA_OK) {
        pg_log(pg, LOG_LEVEL_WARN, "survey", "%s", err.text);
        return err.code;
    }
    return HA_OK;
}
