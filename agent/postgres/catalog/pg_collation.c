/*
 * A round lists the databases and enters one after the other, until one has a collation that
 * differs. The library does not change under a running server, but the record does, so rounds are
 * repeated; once all databases were found right, each enters only the next few. Between them there
 * is no session.
 *
 * The same session asks for missing files. CREATE EXTENSION reaches a standby only as WAL, so a
 * standby that has replayed some looks again soon.
 */
#include "agent/postgres/catalog/pg_collation.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/catalog/pg_collation_sql.h"
#include "agent/postgres/catalog/pg_files_sql.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/health/pg_canary.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_way.h"
#include "base/memory.h"
#include "base/text.h"

#define SELDOM_MS 300000
#define SOON_MS 5000     /* while somebody may be repairing it, and after the first failure */
#define DATABASE_MS 1000 /* is added to a pause for each database that was entered */
#define FEW 4
#define NEWS_BYTES 65536 /* of WAL; a cluster at rest takes minutes for as much */
#define DOUBLINGS_MAX 6
#define TIMEOUT_MS 10000
#define NO_WAITING "SET lock_timeout = '1s';"
#define NAME_BYTES (4 * 63 + 1) /* a name of PostgreSQL, converted to UTF-8 */

struct pg_collation {
    struct pg_session *session; /* NULL = no round is under way */
    char (*databases)[NAME_BYTES];
    size_t n_databases;
    size_t next;      /* of them */
    size_t n_entered; /* in this round */
    bool are_all_right;
    const char *sql;     /* for this server's major */
    bool has_failed;     /* a database of this round did not answer */
    unsigned n_failures; /* such rounds in a row */
    uint64_t at_ms;      /* of the next round */
    uint64_t soonest_ms; /* of a round that is brought forward */
    uint64_t seen_lsn;   /* replayed when all databases last became due */
    size_t n_due;        /* databases that were not entered since */
    json_t *missing;     /* {database: its missing files}, without the complete databases */
};

static void enter_next(struct postgres *pg);

static void
leave(struct pg_collation *c)
{
    pg_session_close(c->session);
    c->session = NULL;
}

static void
set_fact(struct postgres *pg, const char *text)
{
    struct pg_facts f;

    if (strcmp(pg->facts.stale_collation, text) == 0) {
        return;
    }
    memcpy(&f, &pg->facts, sizeof f);
    memset(f.stale_collation, 0, sizeof f.stale_collation);
    (void)snprintf(f.stale_collation, sizeof f.stale_collation, "%s", text);
    pg_report_take(pg, &f);
    pg_report_tell(pg);
}

/* `found` is "" if no database that answered differs. That proves nothing about the others. */
static void
end_round(struct postgres *pg, const char *found)
{
    struct pg_collation *c = pg->collation;
    const bool is_known = found[0] != '\0' || !c->has_failed;
    const uint64_t pause_ms = !is_known          ? (uint64_t)SOON_MS << c->n_failures
                              : found[0] != '\0' ? SOON_MS
                                                 : SELDOM_MS;

    leave(c);
    c->soonest_ms =
        uv_now(pg->config.loop) + (is_known ? SOON_MS : pause_ms) + c->n_entered * DATABASE_MS;
    c->n_failures = is_known ? 0 : c->n_failures + (c->n_failures < DOUBLINGS_MAX);
    c->at_ms = uv_now(pg->config.loop) + pause_ms + c->n_entered * DATABASE_MS;
    if (is_known) {
        c->are_all_right = found[0] == '\0';
        set_fact(pg, found);
    }
}

static void
ask(struct postgres *pg, const char *database, const char *sql, pg_answer_fn done)
{
    struct pg_collation *c = pg->collation;

    leave(c);
    c->session = pg_postmaster_session(pg, pg->config.run_dir, database);
    (void)pg_session_ask(c->session, sql, TIMEOUT_MS, done, pg);
}

static void
list_lack(char lacks[PG_PENDING_MAX], const char *names)
{
    const size_t len = strlen(lacks);

    if (strstr(lacks, names) == NULL) {
        (void)snprintf(lacks + len, PG_PENDING_MAX - len, "%s%s", len == 0 ? "" : ", ", names);
    }
}

/* In the order of the databases, so that members which lack the same say the same. */
static void
report_lacks(struct postgres *pg)
{
    const struct pg_collation *c = pg->collation;
    char lacks[PG_PENDING_MAX] = "";
    struct pg_facts f;

    list_lack(lacks, pg_canary_is_tablespace_full(pg) ? "room in a tablespace" : "");
    list_lack(lacks, pg->declared->judged.left_out);
    for (size_t i = 0; json_object_size(c->missing) != 0 && i < c->n_databases; i++) {
        const char *files = json_string_value(json_object_get(c->missing, c->databases[i]));

        list_lack(lacks, files == NULL ? "" : files);
    }
    list_lack(lacks, pg->facts.stale_collation[0] == '\0' ? "" : "the recorded collation version");
    /* The text is cut, and goes into JSON; a database's owner chooses its name and the version. */
    text_make_printable(lacks);
    if (strcmp(lacks, pg->facts.lacks) != 0) {
        memcpy(&f, &pg->facts, sizeof f);
        memcpy(f.lacks, lacks, sizeof lacks);
        pg_report_take(pg, &f);
        pg_report_tell(pg);
    }
}

static void
on_collations(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_collation *c = pg->collation;
    char found[PG_PENDING_MAX];

    c->has_failed |= answer->rc != HA_OK;
    if (answer->rc != HA_OK || answer->n_rows == 0) {
        enter_next(pg);
        return;
    }
    (void)snprintf(found,
                   sizeof found,
                   "%.18s (%.12s, here %.12s)",
                   c->databases[c->next - 1],
                   pg_answer_get(answer, 0, 2),
                   pg_answer_get(answer, 0, 3));
    /* The text is cut, and goes into JSON; a database's owner chooses its name and the version. */
    text_make_printable(found);
    if (pg->facts.stale_collation[0] == '\0') {
        pg_log(pg,
               LOG_LEVEL_ERROR,
               "collation",
               "the collation version of database %s has changed, so indexes on text columns may "
               "give wrong results on this member. Run hactl status to see how to fix it",
               found);
    }
    end_round(pg, found);
}

/* Without an answer the last finding stays. */
static void
on_files(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_collation *c = pg->collation;
    const char *database = c->databases[c->next - 1];

    if (answer->rc == HA_OK && pg_answer_get(answer, 0, 0)[0] == '\0') {
        (void)json_object_del(c->missing, database);
    } else if (answer->rc == HA_OK) {
        (void)json_object_set_new_nocheck(
            c->missing, database, json_string_nocheck(pg_answer_get(answer, 0, 0)));
    } else if (answer->login_fault == PG_LOGIN_LOCALE) {
        char locale[PG_PENDING_MAX];

        (void)snprintf(locale, sizeof locale, "the locale of database %.30s", database);
        (void)json_object_set_new_nocheck(c->missing, database, json_string_nocheck(locale));
        enter_next(pg);
        return;
    }
    if ((answer->rc != HA_OK && answer->rc != HA_EREFUSED) ||
        pg_session_ask(c->session, c->sql, TIMEOUT_MS, on_collations, pg) != HA_OK) {
        c->has_failed = true;
        enter_next(pg);
    }
}

static void
enter_next(struct postgres *pg)
{
    struct pg_collation *c = pg->collation;

    if (c->n_entered == c->n_databases || (c->are_all_right && c->n_entered == FEW)) {
        end_round(pg, "");
    } else {
        c->next = c->next < c->n_databases ? c->next : 0;
        c->n_entered++;
        c->n_due -= c->n_due > 0;
        ask(pg, c->databases[c->next++], NO_WAITING SQL_MISSING_FILES, on_files);
    }
}

static void
on_databases(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_collation *c = pg->collation;

    if (answer->rc != HA_OK) {
        c->has_failed = true;
        end_round(pg, "");
        return;
    }
    free(c->databases);
    c->databases = MUST(calloc((size_t)answer->n_rows + 1, NAME_BYTES));
    c->has_failed = false;
    c->n_databases = (size_t)answer->n_rows;
    c->n_due = c->n_due < c->n_databases ? c->n_due : c->n_databases;
    json_t *before = c->missing; /* with databases that were dropped */

    c->missing = json_object();
    for (size_t i = 0; i < c->n_databases; i++) {
        (void)snprintf(c->databases[i], NAME_BYTES, "%s", pg_answer_get(answer, (int)i, 0));
        (void)json_object_set_nocheck(
            c->missing, c->databases[i], json_object_get(before, c->databases[i]));
    }
    json_decref(before);
    c->sql = answer->version / 10000 >= SQL_COLLATIONS_SINCE
                 ? NO_WAITING SQL_STALE_COLLATIONS
                 : NO_WAITING SQL_STALE_COLLATIONS_BEFORE;
    enter_next(pg);
}

void
pg_collation_on_look(struct postgres *pg)
{
    struct pg_collation *c = pg->collation;
    const bool has_news =
        pg->facts.is_in_recovery && pg->facts.replay_lsn - c->seen_lsn >= NEWS_BYTES;
    const bool is_early = has_news || c->n_due != 0 || json_object_size(c->missing) != 0;

    report_lacks(pg);
    if (c->session != NULL || pg->facts.run != PG_RUN_UP || pg->look.is_refused ||
        pg->facts.lacks_snapshot ||
        uv_now(pg->config.loop) < (is_early ? c->soonest_ms : c->at_ms)) {
        return;
    }
    if (has_news) {
        c->seen_lsn = pg->facts.replay_lsn;
        c->n_due = SIZE_MAX;
    }
    c->n_entered = 0;
    if (!c->are_all_right) {
        /* The one that differs comes first, and ends the round until it is repaired. */
        c->next = pg->facts.stale_collation[0] != '\0' && c->next > 0 ? c->next - 1 : 0;
    }
    ask(pg, PG_ANY_DATABASE, NO_WAITING SQL_OPEN_DATABASES, on_databases);
}

/* The finding stays until the next server's first round: a restart repairs nothing. */
void
pg_collation_stop(struct postgres *pg)
{
    struct pg_collation *c = pg->collation;

    leave(c);
    c->are_all_right = false;
    c->next = 0;
    c->n_failures = 0;
    c->at_ms = 0;
    c->soonest_ms = 0;
}

void
pg_collation_free(struct postgres *pg)
{
    free(pg->collation->databases);
    json_decref(pg->collation->missing);
}

void
pg_collation_init(struct postgres *pg)
{
    pg->collation = pg_parts_new_state(pg, sizeof *pg->collation);
}
