#include "agent/postgres/health/pg_sweep.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/postgres/access/pg_passfile.h"
#include "agent/postgres/health/pg_page.h"
#include "agent/postgres/health/pg_verify.h"
#include "agent/postgres/wal/pg_wal.h"

#define RELATIONS_MAX 256 /* of one call */
#define PAUSES_MAX 160    /* of one call */
#define PAUSE_MS 25       /* after each PG_RUN_PAGES: 10 MB a second at most */
#define PAGES_LEAST 2     /* that a read counts as, so that empty tables are paced too */
#define GAPS_MAX 512
#define CONNECT_MS 5000
#define CATCH_UP_TRIES 50
#define CATCH_UP_MS 200
#define TRUNCATION_MS 2000 /* a primary shortens its file after it has sent the record of that */
#define LSN_LEAST (UINT64_C(1) << 20) /* the build of a GiST index stamps its pages with less */

/* clang-format off */
#define RELATIONS_SQL                                                                              \
    PG_NO_WAITING "SELECT pg_catalog.pg_relation_filepath(oid), oid FROM pg_catalog.pg_class"      \
    " WHERE" PG_IS_LOGGED " AND oid" SQL_OP(">=") "'%u'"                                           \
    " AND pg_catalog.pg_relation_filepath(oid) IS NOT NULL ORDER BY oid LIMIT %d"

static const char REDO_SQL[] = "SELECT redo_lsn FROM pg_catalog.pg_control_checkpoint()";

static const char POSITION_SQL[] =
    "SELECT CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn()"
    " ELSE pg_catalog.pg_current_wal_flush_lsn() END";
/* clang-format on */

/* A run with pages that are all zeroes here, or beyond the end of their relation. */
struct gap {
    int row; /* of the relations */
    uint32_t block;
    uint32_t blank; /* as in struct pg_reading */
};

/* What one call works on. */
struct slice {
    struct pg_answer relations; /* their paths and OIDs */
    uint64_t redo_lsn;          /* of the last checkpoint before the first read */
    uint64_t lsn;               /* of this server after the last read */
    struct gap gaps[GAPS_MAX];
    size_t n_gaps;
};

static const char *
path_at(const struct slice *slice, int row)
{
    return pg_answer_get(&slice->relations, row, 0);
}

static uint32_t
oid_at(const struct slice *slice, int row)
{
    return (uint32_t)strtoul(pg_answer_get(&slice->relations, row, 1), NULL, 10);
}

static int
ask_lsn(struct pg_job *job, const char *sql, uint64_t *out)
{
    TRY(pg_verify_ask(job, sql));
    return pg_lsn_parse(pg_answer_get(&job->answer, 0, 0), out)
               ? HA_OK
               : err_set(&job->err, HA_EINVAL, "a server did not report its WAL position");
}

/* --- the own files --- */

/* A session in a user's database would hold up DROP DATABASE, so it ends with this one question. */
static int
list_relations(struct pg_job *job, const struct pg_sweep *sweep, struct slice *slice)
{
    bool is_open = false;

    TRY(pg_verify_enter_database(job, sweep->database, &is_open));
    if (is_open) {
        TRY(pg_verify_ask(job, pg_job_format(job, RELATIONS_SQL, sweep->relation, RELATIONS_MAX)));
        pg_answer_copy(&slice->relations, &job->answer);
    }
    return pg_verify_enter(job, PG_ANY_DATABASE);
}

/* Reads the next run of the relation in `row`, and moves `sweep` beyond that run. */
static int
read_next(struct pg_job *job,
          struct pg_sweep *sweep,
          struct slice *slice,
          int row,
          struct pg_suspect *found)
{
    const uint32_t oid = oid_at(slice, row);
    const uint32_t block = oid == sweep->relation ? sweep->block : 0;
    struct pg_reading r = {.block = block, .is_at_end = true};
    struct pg_suspect place;

    if (pg_verify_name(job, NOTE_PAGE, path_at(slice, row), block, &place)) {
        TRY(sweep->is_from_disk ? pg_verify_read_disk(job, &place, &r)
                                : pg_verify_read(job, &place, &r));
    }
    sweep->has_read_cache |= r.was_cached;
    if (r.blank != 0) { /* the reference reads through its cache, and so no page before the gap */
        const unsigned first = (unsigned)__builtin_ctz(r.blank);

        slice->gaps[slice->n_gaps++] = (struct gap){row, block + first, r.blank >> first};
    }
    if (r.fault != NULL) {
        *found = place;
        found->block = r.block;
    }
    /* After a fault that is no invalid page, each further block would show the same. */
    const bool is_done = r.is_at_end || (r.fault != NULL && r.sum == 0);

    sweep->done_bytes += (uint64_t)(r.block - block) * PG_PAGE_BYTES;
    sweep->relation = oid + is_done;
    sweep->block = is_done ? 0 : r.block + (r.fault != NULL);
    return HA_OK;
}

static int
read_own(struct pg_job *job, struct pg_sweep *sweep, struct slice *slice, struct pg_suspect *found)
{
    const int n_rows = slice->relations.n_rows;
    uint64_t n_pages = 0;
    unsigned n_pauses = 0;
    int row = 0;

    while (row < n_rows && found->kind == 0 && n_pauses < PAUSES_MAX && slice->n_gaps < GAPS_MAX) {
        const uint64_t before = sweep->done_bytes;

        TRY(read_next(job, sweep, slice, row, found));
        const uint64_t n_read = (sweep->done_bytes - before) / PG_PAGE_BYTES;

        row += sweep->relation != oid_at(slice, row);
        n_pages += n_read > PAGES_LEAST ? n_read : PAGES_LEAST;
        if (n_pages / PG_RUN_PAGES > n_pauses) {
            n_pauses++;
            TRY(pg_job_pause(job, PAUSE_MS));
        }
    }
    /* The relation is 0 again after the highest OID that there can be. */
    if (row == n_rows && (n_rows < RELATIONS_MAX || sweep->relation == 0)) {
        sweep->database = 0;
    }
    return HA_OK;
}

/* --- the reference --- */

/* The sweep has a file of its own, because that of the WAL receiver must stay gone while a standby
 * is frozen. */
static void
passfile_of(const struct postgres *pg, char out[PG_PATH_MAX + 16])
{
    (void)snprintf(out, PG_PATH_MAX + 16, "%s/scrub.pass", pg->config.state_dir);
}

static int
enter_reference(struct pg_job *job, void *data)
{
    struct pg_session_config config = pg_passfile_session(job->pg, job->from, CONNECT_MS);
    char path[PG_PATH_MAX + 16];

    (void)data;
    passfile_of(job->pg, path);
    TRY(pg_passfile_write(job->pg, path, &job->err));
    config.passfile = path;
    pg_job_use_session(job, pg_session_open(&config));
    return HA_OK;
}

static void
remove_passfile(struct pg_job *job)
{
    char path[PG_PATH_MAX + 16];

    passfile_of(job->pg, path);
    (void)unlink(path);
}

static int
await_reference(struct pg_job *job, const struct slice *slice)
{
    for (unsigned n = 0; n < CATCH_UP_TRIES; n++) {
        uint64_t lsn = 0;

        TRY(ask_lsn(job, POSITION_SQL, &lsn));
        if (lsn >= slice->lsn) {
            return pg_job_pause(job, TRUNCATION_MS);
        }
        TRY(pg_job_pause(job, CATCH_UP_MS));
    }
    return err_set(&job->err, HA_ETIMEOUT, "%s lags too much for a comparison", job->from);
}

/* The first page of the gap that should be here, by the reference. The kind of `lost` is 0 if there
 * is none. */
static int
find_lost(struct pg_job *job,
          const struct slice *slice,
          const struct gap *gap,
          struct pg_suspect *lost)
{
    struct pg_reading r = {0};
    struct pg_suspect place;

    *lost = (struct pg_suspect){0};
    if (pg_verify_name(job, NOTE_PAGE, path_at(slice, gap->row), gap->block, &place)) {
        TRY(pg_verify_read(job, &place, &r));
    }
    for (uint32_t i = 0; i < PG_RUN_PAGES && lost->kind == 0; i++) {
        if ((gap->blank >> i & 1) != 0 && r.lsns[i] >= LSN_LEAST && r.lsns[i] < slice->redo_lsn) {
            *lost = place;
            lost->kind = NOTE_PAGE_NEEDED;
            lost->block += i;
        }
    }
    return HA_OK;
}

/* A lost page lies before any other suspect of the slice, so the sweep goes back to that page. */
static int
compare(struct pg_job *job, struct pg_sweep *sweep, struct slice *slice, struct pg_suspect *found)
{
    bool is_caught_up = false;

    TRY(ask_lsn(job, POSITION_SQL, &slice->lsn));
    job->clean_up = remove_passfile;
    TRY(pg_job_on_loop(job, enter_reference, NULL));
    for (const struct gap *gap = slice->gaps; gap < slice->gaps + slice->n_gaps; gap++) {
        struct pg_suspect lost;

        TRY(find_lost(job, slice, gap, &lost));
        if (lost.kind != 0 && !is_caught_up) {
            is_caught_up = true;
            TRY(await_reference(job, slice));
            TRY(find_lost(job, slice, gap, &lost));
        }
        if (lost.kind != 0) {
            *found = lost;
            sweep->relation = oid_at(slice, gap->row);
            sweep->block = lost.block + 1;
            break;
        }
    }
    return HA_OK;
}

/* --- one call --- */

static int
sweep_slice(struct pg_job *job,
            struct pg_sweep *sweep,
            struct slice *slice,
            struct pg_suspect *found)
{
    const uint32_t database = sweep->database;

    TRY(list_relations(job, sweep, slice));
    TRY(ask_lsn(job, REDO_SQL, &slice->redo_lsn));
    TRY(read_own(job, sweep, slice, found));
    if (job->from[0] != '\0' && slice->n_gaps > 0) {
        TRY(compare(job, sweep, slice, found));
    }
    if (found->kind == NOTE_PAGE_NEEDED) {
        sweep->database = database;
    }
    return HA_OK;
}

int
pg_sweep_on(struct pg_job *job, struct pg_sweep *sweep, struct pg_suspect *found)
{
    struct slice slice = {0};

    *found = (struct pg_suspect){0};
    const int rc = sweep_slice(job, sweep, &slice, found);

    pg_answer_free(&slice.relations);
    return rc;
}
