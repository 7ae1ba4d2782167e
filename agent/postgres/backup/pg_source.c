#include "agent/postgres/backup/pg_source.h"

#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/access/pg_reach.h"
#include "agent/postgres/access/pg_tls.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/sql/pg_pins.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_text.h"

#define SYNC_METHOD_SINCE 17 /* major version */
#define CONNECT_MS 5000
#define QUESTION_MS 10000

static int
open_session(struct pg_job *job, void *data)
{
    struct pg_session_config config = pg_passfile_session(job->pg, job->from, CONNECT_MS);
    const bool *is_replication = data;

    config.passfile = job->pg->paths.clone_passfile;
    config.is_replication = *is_replication;
    pg_job_use_session(job, pg_session_open(&config));
    return HA_OK;
}

int
pg_source_connect(struct pg_job *job)
{
    return pg_job_on_loop(job, open_session, &(bool){false});
}

int
pg_source_ask(struct pg_job *job, const char *sql)
{
    const struct pg_answer *answer = &job->answer;

    TRY(pg_job_ask(job, sql, QUESTION_MS));
    return answer->rc == HA_OK ? HA_OK
                               : err_set(&job->err, answer->rc, "%s: %s", job->from, answer->text);
}

/* Both on the loop, which writes the file again when the password changes. */
static int
write_passfile(struct pg_job *job, void *data)
{
    (void)data;
    return pg_passfile_write(job->pg, job->pg->paths.clone_passfile, &job->err);
}

static int
remove_passfile(struct pg_job *job, void *data)
{
    (void)data;
    (void)unlink(job->pg->paths.clone_passfile);
    return HA_OK;
}

static void
clean_up(struct pg_job *job)
{
    (void)pg_job_on_loop(job, remove_passfile, NULL);
}

int
pg_source_identify(struct pg_job *job, uint64_t own, struct pg_source *out)
{
    const struct postgres *pg = job->pg;
    const struct pg_answer *answer = &job->answer;
    struct err *err = &job->err;

    job->clean_up = clean_up;
    TRY(pg_job_on_loop(job, write_passfile, NULL));
    TRY(pg_job_on_loop(job, open_session, &(bool){true}));
    TRY(pg_source_ask(job, "IDENTIFY_SYSTEM"));
    const unsigned major = (unsigned)answer->version / 10000;

    *out = (struct pg_source){.sysid = strtoull(pg_answer_get(answer, 0, 0), NULL, 10),
                              .timeline = (unsigned)strtoul(pg_answer_get(answer, 0, 1), NULL, 10),
                              .lsn = pg_job_format(job, "%s", pg_answer_get(answer, 0, 2))};
    if (major != pg->facts.version) {
        return err_set(err,
                       HA_EVERSION,
                       "%s runs PostgreSQL %u, but this member has PostgreSQL %u, so this member "
                       "cannot copy its data. Give all members the same image",
                       job->from,
                       major,
                       (unsigned)pg->facts.version);
    }
    if (out->sysid == 0) {
        return err_set(err, HA_ECORRUPT, "%s did not report its system identifier", job->from);
    }
    if (own != 0 && own != out->sysid) {
        return err_set(
            err,
            HA_EREFUSED,
            "this member's data belongs to another cluster: %s has the system identifier %llu, but "
            "the data in %s has %llu. To let this member join, move that data away",
            job->from,
            (unsigned long long)out->sysid,
            pg->config.pgdata,
            (unsigned long long)own);
    }
    return HA_OK;
}

struct conninfo {
    struct pg_text text;
    bool has_pins;
};

/* On the loop, which has the certificates. */
static int
add_conninfo(struct pg_job *job, void *data)
{
    const struct postgres *pg = job->pg;
    struct conninfo *conninfo = data;
    struct pg_text *info = &conninfo->text;
    char pins[PG_PINS_MAX] = "";
    char options[PG_PINS_MAX + 32];
    char token[MEMBER_TOKEN_MAX];

    pg_text_add(info, "host=");
    pg_text_add_conninfo(info, job->from);
    pg_text_add(info, " port=%u user=", (unsigned)pg_reach_port(pg, job->from));
    pg_text_add_conninfo(info, pg->config.replication_user);
    pg_text_add(info, " passfile=");
    pg_text_add_conninfo(info, pg->paths.clone_passfile);
    if (conninfo->has_pins) {
        pg_pins_text(false, pg->facts.version, pins);
    }
    pg_tls_member_token(pg, job->from, token);
    pg_pins_add_token(token, pins);
    /* Only a warning tells what a base backup leaves out. */
    (void)snprintf(options, sizeof options, "%s -c client_min_messages=warning", pins);
    pg_text_add(info, " options=");
    pg_text_add_conninfo(info, options);
    /* Not the standby's own name: a copy that is being made confirms WAL, and would be counted
       as a synchronous standby, though nothing of it can be promoted. */
    pg_text_add(info,
                " application_name=hawser_copy connect_timeout=5 keepalives=1 keepalives_idle=2"
                " keepalives_interval=1 keepalives_count=3 tcp_user_timeout=10000");
    pg_tls_add_conninfo(pg, job->from, info);
    return HA_OK;
}

static const char *
make_conninfo(struct pg_job *job, const char *database, bool has_pins)
{
    struct conninfo info = {.has_pins = has_pins};

    (void)pg_job_on_loop(job, add_conninfo, &info);
    if (database != NULL) {
        pg_text_add(&info.text, " dbname=");
        pg_text_add_conninfo(&info.text, database);
    }
    const char *text = pg_job_format(job, "%s", info.text.data);

    pg_text_free(&info.text);
    return text;
}

const char *
pg_source_conninfo(struct pg_job *job, const char *database)
{
    return make_conninfo(job, database, true);
}

const char *
pg_source_receiver_conninfo(struct pg_job *job)
{
    return make_conninfo(job, NULL, false);
}

/* FUSE, for one, does not pass syncfs() on to the storage. */
const char *
pg_source_sync_option(const struct pg_job *job)
{
    struct statfs fs;

    if (job->pg->facts.version < SYNC_METHOD_SINCE || statfs(job->pg->config.pgdata, &fs) != 0) {
        return NULL;
    }
    return fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC ? "--sync-method=syncfs"
                                                                         : NULL;
}
