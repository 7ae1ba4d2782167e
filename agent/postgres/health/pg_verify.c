#include "agent/postgres/health/pg_verify.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/health/pg_page.h"
#include "agent/postgres/health/pg_uncached.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/sql/pg_way.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/text.h"

#define QUESTION_MS 60000 /* a disk tries a bad sector for long */
#define AGAIN_MS 500      /* a write that a read has met is complete by then */
#define NAME_BYTES (4 * 63 + 1)

/* clang-format off */

/* A limit of -2 marks a database that is half dropped. */
#define DATABASE_SQL                                                                               \
    PG_NO_WAITING "SELECT datname, datallowconn FROM pg_catalog.pg_database WHERE oid" SQL_EQ "'%u'"  \
    " AND datconnlimit" SQL_NE "-2"

/* A server that was built with other sizes answers no row. */
#define READ_SQL                                                                                   \
    "SELECT coalesce(pg_catalog.encode(pg_catalog.pg_read_binary_file('%s', %u, %u, true),"        \
    " 'hex'), 'missing'), pg_catalog.current_setting('data_checksums')"                            \
    " WHERE pg_catalog.current_setting('block_size')" SQL_EQ "'8192'"                              \
    " AND pg_catalog.current_setting('segment_size')" SQL_EQ "'1GB'"

#define OWNER_SQL                                                                                  \
    PG_NO_WAITING "SELECT relname FROM pg_catalog.pg_class WHERE" PG_IS_LOGGED " AND oid" SQL_EQ       \
    "pg_catalog.pg_filenode_relation('%u', '%u')"                                                  \
    " AND pg_catalog.pg_relation_filepath(oid)" SQL_EQ "'%s'"

#define INDEXES_SQL                                                                                \
    PG_NO_WAITING "SELECT pg_catalog.pg_relation_filepath(oid) FROM pg_catalog.pg_class WHERE"        \
    " relkind" SQL_EQ "'i' AND relname" SQL_EQ

/* clang-format on */

struct database {
    char name[NAME_BYTES];
    bool is_there;
    bool is_open;
};

/* --- questions --- */

static int
connect_to(struct pg_job *job, void *name)
{
    struct pg_session *session = pg_postmaster_session(job->pg, job->pg->config.run_dir, name);

    pg_session_count_progress(session); /* sizes and lists of relations grow with the data */
    pg_job_use_session(job, session);
    return HA_OK;
}

int
pg_verify_enter(struct pg_job *job, const char *database)
{
    return pg_job_on_loop(job, connect_to, pg_job_format(job, "%s", database));
}

static int
check_answer(struct pg_job *job)
{
    return job->answer.rc == HA_OK ? HA_OK
                                   : err_set(&job->err, job->answer.rc, "%s", job->answer.text);
}

int
pg_verify_ask(struct pg_job *job, const char *sql)
{
    TRY(pg_job_ask(job, sql, QUESTION_MS));
    return check_answer(job);
}

/* These sessions run no code of a user, so such a state comes from the server itself. */
static bool
is_refused_for_data(const struct pg_answer *answer)
{
    return answer->login_fault == PG_LOGIN_DATA || strncmp(answer->sqlstate, "XX", 2) == 0 ||
           strncmp(answer->sqlstate, "58", 2) == 0;
}

/* Leaves the session in the agent's usual database. */
static int
find_database(struct pg_job *job, uint32_t oid, struct database *out)
{
    *out = (struct database){.name = PG_ANY_DATABASE, .is_there = true, .is_open = true};
    TRY(pg_verify_enter(job, PG_ANY_DATABASE));
    if (oid != 0) {
        TRY(pg_verify_ask(job, pg_job_format(job, DATABASE_SQL, oid)));
        (void)text_copy(out->name, sizeof out->name, pg_answer_get(&job->answer, 0, 0));
        out->is_there = job->answer.n_rows == 1;
        out->is_open = strcmp(pg_answer_get(&job->answer, 0, 1), "t") == 0;
    }
    return HA_OK;
}

int
pg_verify_enter_database(struct pg_job *job, uint32_t oid, bool *is_open)
{
    struct database db;

    TRY(find_database(job, oid, &db));
    *is_open = db.is_open;
    return db.is_open ? pg_verify_enter(job, db.name) : HA_OK;
}

/* --- pages --- */

static unsigned
digit_of(char c)
{
    return ((unsigned)c & 15) + 9 * ((unsigned)c >> 6);
}

/* Only the first page is the one that the server has asked for. */
static void
judge_pages(const struct pg_uncached *run,
            bool has_checksums,
            const struct pg_suspect *s,
            struct pg_reading *r)
{
    const size_t n_pages = run->len / PG_PAGE_BYTES;

    if (n_pages == 0 && s->kind == NOTE_PAGE_NEEDED) {
        r->fault = "missing block";
    }
    for (size_t i = 0; i < n_pages; i++, r->block++) {
        const uint8_t *page = run->bytes + i * PG_PAGE_BYTES;
        const enum pg_page verdict = pg_page_judge(page, r->block, has_checksums);

        if (verdict == PG_PAGE_INVALID ||
            (verdict == PG_PAGE_ZERO && i == 0 && s->kind != NOTE_PAGE)) {
            r->fault = verdict == PG_PAGE_ZERO ? "empty block" : "invalid block";
            r->sum = crc32c(0, page, PG_PAGE_BYTES);
            r->blank &= (UINT32_C(1) << i) - 1;
            return;
        }
        if (verdict == PG_PAGE_VALID) {
            r->blank &= ~(UINT32_C(1) << i);
            r->lsns[i] = pg_page_lsn(page);
            r->was_cached = run->was_cached; /* a hole in a file needs no disk anywhere */
        }
    }
}

static void
decode(const char *hex, struct pg_uncached *run)
{
    run->len = strnlen(hex, 2 * run->len) / 2;
    run->was_cached = true;
    for (size_t i = 0; i < run->len; i++) {
        run->bytes[i] = (uint8_t)(digit_of(hex[2 * i]) << 4 | digit_of(hex[2 * i + 1]));
    }
}

/* The server reads what the agent has not read. In any case the server shows that it can open the
 * file, and whether its pages have checksums. */
static int
read_into(struct pg_job *job,
          const struct pg_suspect *s,
          bool is_from_disk,
          uint8_t *bytes,
          struct pg_reading *r)
{
    const struct postgres_config *c = &job->pg->config;
    const uint32_t segment = s->block / PG_SEGMENT_PAGES;
    const uint32_t first = s->block % PG_SEGMENT_PAGES;
    const uint32_t n =
        PG_SEGMENT_PAGES - first < PG_RUN_PAGES ? PG_SEGMENT_PAGES - first : PG_RUN_PAGES;
    const char *file = segment == 0 ? s->name : pg_job_format(job, "%s.%u", s->name, segment);
    struct pg_uncached run = {.len = (size_t)n * PG_PAGE_BYTES,
                              .offset = (off_t)first * PG_PAGE_BYTES};

    run.bytes = bytes;
    const int error =
        is_from_disk ? pg_uncached_read(pg_job_format(job, "%s/%s", c->pgdata, file), c->uid, &run)
                     : ENOTSUP;

    *r = (struct pg_reading){.block = s->block};
    TRY(pg_job_ask(
        job,
        pg_job_format(
            job, READ_SQL, file, first * PG_PAGE_BYTES, error == 0 ? 0 : n * PG_PAGE_BYTES),
        QUESTION_MS));
    if (pg_uncached_is_damage(error) ||
        (job->answer.rc == HA_EREFUSED &&
         (is_refused_for_data(&job->answer) || strcmp(job->answer.sqlstate, "42501") == 0))) {
        r->fault = "unreadable block";
        return HA_OK;
    }
    TRY(check_answer(job));
    if (job->answer.n_rows != 1) {
        return err_set(&job->err, HA_EINVAL, "this server's pages or files have an unusual size");
    }
    const char *hex = pg_answer_get(&job->answer, 0, 0);
    const bool is_missing = strcmp(hex, "missing") == 0;

    if (error != 0 || is_missing) {
        decode(is_missing ? "" : hex, &run);
    }
    r->blank = UINT32_MAX >> (32 - n);
    judge_pages(&run, strcmp(pg_answer_get(&job->answer, 0, 1), "on") == 0, s, r);
    if (is_missing && segment == 0) { /* a further file is there only if the relation is so long */
        r->fault = "missing block";
    }
    r->is_at_end = r->fault == NULL && r->block < s->block + n;
    return HA_OK;
}

/* aligned_alloc() would not use a freed buffer again, and leave several of them in the heap. */
static int
read_run(struct pg_job *job, const struct pg_suspect *s, bool is_from_disk, struct pg_reading *r)
{
    uint8_t *room = MUST(malloc((size_t)(PG_RUN_PAGES + 1) * PG_PAGE_BYTES));
    uint8_t *bytes = room + PG_PAGE_BYTES - (uintptr_t)room % PG_PAGE_BYTES;
    const int rc = read_into(job, s, is_from_disk, bytes, r);

    free(room);
    return rc;
}

int
pg_verify_read(struct pg_job *job, const struct pg_suspect *s, struct pg_reading *r)
{
    return read_run(job, s, false, r);
}

int
pg_verify_read_disk(struct pg_job *job, const struct pg_suspect *s, struct pg_reading *r)
{
    return read_run(job, s, true, r);
}

/* --- one place --- */

/* The catalogs are asked after the read, because a file is removed after the commit that gives it
 * up. Nothing changes in a database that is closed, and catalogs that are damaged excuse nothing.
 */
static int
look_at_relation(struct pg_job *job,
                 const struct pg_suspect *s,
                 struct pg_reading *r,
                 struct pg_finding *out)
{
    struct database db;

    TRY(pg_verify_enter(job, PG_ANY_DATABASE));
    TRY(pg_verify_read_disk(job, s, r));
    if (r->fault == NULL) { /* queries fail on a page that is damaged in the cache, too */
        TRY(pg_verify_read(job, s, r));
    }
    if (r->fault == NULL) {
        return HA_OK;
    }
    TRY(find_database(job, s->database, &db));
    bool is_in_use = db.is_there;

    if (db.is_open) {
        TRY(pg_verify_enter(job, db.name));
        TRY(pg_job_ask(
            job, pg_job_format(job, OWNER_SQL, s->tablespace, s->filenode, s->name), QUESTION_MS));
        if (!is_refused_for_data(&job->answer)) {
            TRY(check_answer(job));
            is_in_use = job->answer.n_rows == 1;
            (void)snprintf(out->relation,
                           sizeof out->relation,
                           "%.63s in database %.63s",
                           pg_answer_get(&job->answer, 0, 0),
                           s->database == 0 ? PG_USUAL_DATABASE : db.name);
        }
    }
    if (is_in_use) {
        (void)snprintf(out->text, sizeof out->text, "%s %u of %.42s", r->fault, r->block, s->name);
    }
    return HA_OK;
}

/* The usual database lets the session in, so the refusal has to do with this one. */
static int
look_at_login(struct pg_job *job, const struct pg_suspect *s, struct pg_finding *out)
{
    struct database db;

    TRY(find_database(job, s->database, &db));
    if (!db.is_open) {
        return HA_OK;
    }
    TRY(pg_verify_enter(job, db.name));
    TRY(pg_job_ask(job, "SELECT", QUESTION_MS));
    if (job->answer.login_fault == PG_LOGIN_DATA) {
        (void)snprintf(out->text, sizeof out->text, "cannot connect to database %.30s", db.name);
        return HA_OK;
    }
    return job->answer.login_fault == PG_LOGIN_LOCALE ? HA_OK : check_answer(job);
}

static int
look(struct pg_job *job, const struct pg_suspect *s, struct pg_reading *r, struct pg_finding *out)
{
    *r = (struct pg_reading){0};
    *out = (struct pg_finding){0};
    return s->kind == NOTE_LOGIN ? look_at_login(job, s, out) : look_at_relation(job, s, r, out);
}

bool
pg_verify_name(
    struct pg_job *job, char kind, const char *path, uint32_t block, struct pg_suspect *out)
{
    return pg_suspect_parse(pg_job_format(job, "%c0 %u %s", kind, block, path), out);
}

/* Several schemas may have an index of that name. The suspect stays as it is if all read well. */
static int
find_index(struct pg_job *job, struct pg_suspect *s)
{
    struct pg_text sql = {0};
    struct pg_answer paths = {0};
    struct database db;

    TRY(find_database(job, s->database, &db));
    if (!db.is_open) {
        return HA_OK;
    }
    TRY(pg_verify_enter(job, db.name));
    pg_text_add(&sql, INDEXES_SQL);
    pg_text_add_literal(&sql, s->name);
    int rc = pg_verify_ask(job, sql.data);

    pg_text_free(&sql);
    pg_answer_copy(&paths, &job->answer);
    for (int i = 0; rc == HA_OK && i < paths.n_rows && s->kind == NOTE_INDEX; i++) {
        struct pg_suspect index;
        struct pg_reading r = {0};

        if (pg_verify_name(job, NOTE_PAGE_IN_USE, pg_answer_get(&paths, i, 0), s->block, &index)) {
            rc = pg_verify_read(job, &index, &r);
        }
        if (r.fault != NULL) {
            *s = index;
        }
    }
    pg_answer_free(&paths);
    return rc;
}

int
pg_verify_suspect(struct pg_job *job, struct pg_suspect *suspect, struct pg_finding *out)
{
    struct pg_reading first;
    struct pg_reading second;

    *out = (struct pg_finding){0};
    if (suspect->kind == NOTE_INDEX) {
        TRY(find_index(job, suspect));
    }
    if (suspect->kind == NOTE_INDEX) {
        return HA_OK;
    }
    TRY(look(job, suspect, &first, out));
    if (out->text[0] == '\0') {
        return HA_OK;
    }
    TRY(pg_job_pause(job, AGAIN_MS));
    TRY(look(job, suspect, &second, out));
    if (out->text[0] != '\0' && (first.block != second.block || first.sum != second.sum)) {
        return err_set(&job->err, HA_EBUSY, "%s is being written", suspect->name);
    }
    /* The texts are cut, and go into JSON; users choose the names in them. */
    text_make_printable(out->text);
    text_make_printable(out->relation);
    return HA_OK;
}
