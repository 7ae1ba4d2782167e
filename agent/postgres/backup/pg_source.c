#include "agent/postgres/backup/pg_source.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/access/pg_reach.h"
#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/process/pg_progress.h"
#include "agent/postgres/sql/pg_pins.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"

#define CONNECT_MS 5000
#define QUESTION_MS 10000
#define PROGRESS_LOG_MS 10000

struct pg_source {
    struct pg_progress progress;
    uint64_t logged_ms;
};

int
pg_source_ask(
    struct postgres *pg, bool is_replication, const char *sql, pg_answer_fn done, struct err *err)
{
    struct pg_session_config config = pg_passfile_session(pg, pg->op.from, CONNECT_MS);
    struct pg_session *session = NULL;
    int rc;

    config.passfile = pg->paths.clone_passfile;
    config.is_replication = is_replication;
    rc = pg_session_open(&config, &session, err);
    pg_op_use_session(pg, session);
    return rc == HA_OK ? pg_session_ask(session, sql, QUESTION_MS, done, pg) : rc;
}

int
pg_source_check(struct postgres *pg,
                const struct pg_answer *answer,
                uint64_t own,
                uint64_t *sysid,
                struct err *err)
{
    const unsigned major = (unsigned)answer->version / 10000;

    if (answer->rc != HA_OK) {
        return err_set(err, answer->rc, "%s: %s", pg->op.from, answer->text);
    }
    if (major != pg->facts.version) {
        return err_set(err,
                       HA_EVERSION,
                       "%s runs PostgreSQL %u, the programs here are of %u",
                       pg->op.from,
                       major,
                       (unsigned)pg->facts.version);
    }
    *sysid = strtoull(pg_answer_get(answer, 0, 0), NULL, 10);
    if (*sysid == 0) {
        return err_set(err, HA_ECORRUPT, "%s names no system identifier", pg->op.from);
    }
    if (own != 0 && own != *sysid) {
        return err_set(err,
                       HA_EREFUSED,
                       "%s has system identifier %llu, the data in %s have %llu: another cluster; "
                       "move them away if this member is to join",
                       pg->op.from,
                       (unsigned long long)*sysid,
                       pg->config.pgdata,
                       (unsigned long long)own);
    }
    return HA_OK;
}

void
pg_source_conninfo(const struct postgres *pg, const char *database, struct pg_text *info)
{
    char pins[PG_PINS_MAX];
    char options[PG_PINS_MAX + 32];

    pg_text_add(info, "host=");
    pg_text_add_conninfo(info, pg->op.from);
    pg_text_add(info, " port=%u user=", (unsigned)pg_reach_port(pg, pg->op.from));
    pg_text_add_conninfo(info, pg->config.replication_user);
    pg_text_add(info, " passfile=");
    pg_text_add_conninfo(info, pg->paths.clone_passfile);
    if (database != NULL) {
        pg_text_add(info, " dbname=");
        pg_text_add_conninfo(info, database);
    }
    pg_pins_text(false, pg->facts.version, pins);
    /* Only a warning tells what a base backup leaves out. */
    (void)snprintf(options, sizeof options, "%s -c client_min_messages=warning", pins);
    pg_text_add(info, " options=");
    pg_text_add_conninfo(info, options);
    /* Not the standby's own name: a copy that is being made confirms WAL, and would be counted
       as a synchronous standby, though nothing of it can be promoted. */
    pg_text_add(info,
                " application_name=hawser_copy connect_timeout=5 keepalives=1 keepalives_idle=2"
                " keepalives_interval=1 keepalives_count=3 tcp_user_timeout=10000");
    pg_tls_add_conninfo(pg, pg->op.from, info);
}

void
pg_source_progress(struct postgres *pg, const char *line)
{
    const uint64_t now = uv_now(pg->config.loop);
    struct pg_progress *p = &pg->source->progress;

    if (!pg_progress_take(p, line, now)) {
        pg_log_forward(pg, line);
        return;
    }
    pg_report_progress(pg, p->done_bytes, p->total_bytes, p->rate);
    if (now - p->since_ms >= PROGRESS_LOG_MS && now - pg->source->logged_ms >= PROGRESS_LOG_MS) {
        pg->source->logged_ms = now;
        pg_log(
            pg,
            LOG_LEVEL_INFO,
            "clone_progress",
            "%llu of %llu MB, %llu %%, %llu kB/s",
            (unsigned long long)(p->done_bytes >> 20),
            (unsigned long long)(p->total_bytes >> 20),
            (unsigned long long)(p->total_bytes == 0 ? 100 : p->done_bytes * 100 / p->total_bytes),
            (unsigned long long)(p->rate / 1024));
    }
}

void
pg_source_progress_end(struct postgres *pg)
{
    memset(&pg->source->progress, 0, sizeof pg->source->progress);
    pg_report_progress(pg, 0, 0, 0);
}

void
pg_source_init(struct postgres *pg)
{
    pg->source = pg_parts_new_state(pg, sizeof *pg->source);
}
