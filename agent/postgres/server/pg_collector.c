#include "agent/postgres/server/pg_collector.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/log/pg_reader.h"
#include "agent/postgres/log/pg_record.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/server/pg_pipe.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"

#define PIPE_NAME "postgresql"
#define SUMMARY_MAX 512

struct pipe {
    struct postgres *pg;
    enum pg_form form;
    struct pg_reader reader;
};

struct pg_collector {
    char directory[PG_PATH_MAX]; /* "" = the agent has no place for the collector */
    bool is_piped;               /* the running server was started with the pipes */
    size_t n_pipes;
    struct pipe pipes[PG_FORM_COUNT];
};

/* ---- the settings ---- */

static bool
names_own_files(const struct postgres *pg)
{
    return pg_user_conf_get(pg->user_conf, "log_directory") != NULL ||
           pg_user_conf_get(pg->user_conf, "log_filename") != NULL;
}

static bool
wants_pipes(const struct postgres *pg)
{
    const char *to = pg_user_conf_get(pg->user_conf, "log_destination");

    return pg->collector->n_pipes > 0 && !names_own_files(pg) && to != NULL &&
           (strcasestr(to, "csvlog") != NULL || strcasestr(to, "jsonlog") != NULL);
}

void
pg_collector_add_defaults(const struct postgres *pg, struct pg_text *text)
{
    const struct pg_collector *c = pg->collector;

    /* A collector runs until its server ends, also when the destination is changed back. */
    const bool stays = c->is_piped && pg_postmaster_is_real(pg) && !names_own_files(pg);

    if (pg->config.logs_to_files) {
        pg_text_add(text,
                    "log_filename = 'postgresql-%%a.log'\nlog_rotation_age = 1d\n"
                    "log_truncate_on_rotation = on\n");
    } else if (wants_pipes(pg) || stays) {
        pg_text_add(text, "log_filename = '" PIPE_NAME "'\nlog_rotation_age = 0\n");
    } else {
        return;
    }
    pg_text_add(text, "logging_collector = on\nlog_rotation_size = 0\nlog_directory = ");
    pg_text_add_conf(text, c->directory);
    pg_text_add(text, "\n");
}

void
pg_collector_start(struct postgres *pg)
{
    struct pg_collector *c = pg->collector;

    c->is_piped = wants_pipes(pg);
    for (size_t i = 0; i < c->n_pipes; i++) {
        pg_reader_flush(&c->pipes[i].reader);
    }
}

/* ---- the pipes ---- */

static void
on_record(void *data, const char *record)
{
    const struct pipe *p = data;
    char summary[SUMMARY_MAX];
    const char *line = record;

    if (p->form != PG_FORM_PLAIN) {
        pg_record_summary(p->form, record, summary, sizeof summary);
        line = summary;
    }
    pg_log_forward_record(p->pg, record, line);
}

static bool
has_room(void *data)
{
    const struct pipe *p = data;

    return pg_log_has_room(p->pg);
}

static int
open_pipe(struct postgres *pg, enum pg_form form, struct err *err)
{
    static const char *const ENDINGS[PG_FORM_COUNT] = {"", ".csv", ".json"};
    struct pipe *p = &pg->collector->pipes[form];
    const struct pg_reader_spec spec = {.line_end = form == PG_FORM_CSV ? PG_LINE_END_UNQUOTED
                                                                        : PG_LINE_END_NEWLINE,
                                        .data = p,
                                        .on_line = on_record,
                                        .has_room = has_room};
    char path[PG_PATH_MAX + 32];

    p->pg = pg;
    p->form = form;
    (void)snprintf(
        path, sizeof path, "%s/" PIPE_NAME "%s", pg->collector->directory, ENDINGS[form]);
    const int rc = pg_pipe_open(pg, path, &spec, &p->reader, err);

    pg->collector->n_pipes += rc == HA_OK;
    return rc;
}

/* ---- open and close ---- */

/* Not in PGDATA, where a base backup would copy the files, and a rewind would remove them. */
static int
make_directory(struct postgres *pg, struct err *err)
{
    char *path = pg->collector->directory;

    (void)snprintf(path, PG_PATH_MAX, "%s/postgresql-log", pg->config.state_dir);
    (void)mkdir(path, 0700);
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const int rc = fd >= 0 && (geteuid() != 0 || fchown(fd, pg->config.uid, pg->config.gid) == 0)
                       ? HA_OK
                       : pg_file_fail(err, path);

    if (fd >= 0) {
        (void)close(fd);
    }
    return rc;
}

/* The pipes lie next to the pulse page: in memory, where PostgreSQL's user cannot make a file. */
int
pg_collector_open(struct postgres *pg, struct err *err)
{
    const char *page = pg->config.pulse_path;
    const char *slash = strrchr(page, '/');
    int rc = HA_OK;

    pg->collector = pg_parts_new_state(pg, sizeof *pg->collector);
    if (pg->config.logs_to_files) {
        return make_directory(pg, err);
    }
    if (slash == NULL) {
        return HA_OK;
    }
    (void)snprintf(pg->collector->directory, PG_PATH_MAX, "%.*s", (int)(slash - page), page);
    for (unsigned form = 0; rc == HA_OK && form < PG_FORM_COUNT; form++) {
        rc = open_pipe(pg, (enum pg_form)form, err);
    }
    return rc;
}

void
pg_collector_close(struct postgres *pg)
{
    struct pg_collector *c = pg->collector;

    for (; c->n_pipes > 0; c->n_pipes--) {
        pg_pipe_close(pg, &c->pipes[c->n_pipes - 1].reader);
    }
}
