#include "tools/hactl/app/pace.h"

#include <stdlib.h>
#include <sys/param.h>

#include "tools/hactl/common/client.h"

#define LOOK_EVERY_MS 25
#define PATIENCE_MS 3000 /* an idle standby reports once a second */
#define SLOWEST_REPLAY 4 /* a piece may take a standby this many times as long as the primary */
#define REPORT_AFTER_MS 1000
#define EXCESS_LAG_MS 200
#define NEAR_MS 150
#define LITTLE_BYTES (16 << 10)
#define MANY_BYTES (8 << 20) /* the gateways allow 16 MB */

/* clang-format off */
/* Only members have such a slot, so a second site does not slow a job down. */
#define STANDBYS \
    " FROM pg_stat_replication JOIN pg_replication_slots ON active_pid = pid" \
    " WHERE state = 'streaming' AND slot_name ~ '^hawser_' AND slot_type = 'physical'"

/* The commit of a transaction with an ID makes the server send the WAL that is in its buffers. */
enum { PID, NAME, LAG_BYTES, LAG_MS, DISTANCE_MS };
static const char LAGS_SQL[] =
    "SELECT pid, application_name, (pg_current_wal_insert_lsn() - replay_lsn)::int8,"
    " (1000 * extract(epoch FROM replay_lag))::int8, (1000 * extract(epoch FROM write_lag))::int8,"
    " txid_current()" STANDBYS;

static const char POSITION_SQL[] = "SELECT pg_current_wal_flush_lsn() - '0/0'";
static const char REPLAYED_SQL[] =
    "SELECT replay_lsn - '0/0', txid_current()" STANDBYS " AND pid = $1::int";
/* clang-format on */

static int64_t
number_at(const PGresult *lags, int row, int column)
{
    return strtoll(PQgetvalue(lags, row, column), NULL, 10);
}

static struct pace_standby *
find_standby(struct pace *pace, int64_t pid)
{
    struct pace_standby *oldest = pace->standbys;

    for (struct pace_standby *s = pace->standbys; s < pace->standbys + PACE_STANDBYS_MAX; s++) {
        if (s->pid == pid) {
            return s;
        }
        oldest = s->seen_ms < oldest->seen_ms ? s : oldest;
    }
    *oldest = (struct pace_standby){.pid = pid};
    return oldest;
}

/* Creating a file takes little WAL, but much time. On a long line, much WAL is always under way. */
static bool
is_behind(const struct pace_standby *s, const PGresult *lags, int row)
{
    const int64_t bytes = number_at(lags, row, LAG_BYTES);

    return (bytes > LITTLE_BYTES &&
            number_at(lags, row, LAG_MS) > s->usual_lag_ms + EXCESS_LAG_MS) ||
           (bytes > MANY_BYTES && number_at(lags, row, DISTANCE_MS) < NEAR_MS);
}

static void
wait_for_standby(struct pace_standby *s,
                 const struct sql *primary,
                 const char *const *replayed_sql,
                 const char *name,
                 int64_t budget_ms)
{
    const int64_t position = sql_number(primary, SQL(POSITION_SQL));
    const int64_t begun_ms = client_now_ms();
    int64_t progress_ms = begun_ms;
    int64_t replayed = 0;

    for (int64_t at; (at = sql_number(primary, replayed_sql)) > 0 && at < position;) {
        const int64_t now_ms = client_now_ms();

        progress_ms = at > replayed ? now_ms : progress_ms;
        replayed = at;
        if (now_ms - begun_ms > budget_ms || now_ms - progress_ms > PATIENCE_MS) {
            (void)fprintf(stderr, "The standby %s stays behind, so the work continues\n", name);
            s->is_given_up = true;
            return;
        }
        if (now_ms - begun_ms > REPORT_AFTER_MS && !s->is_named) {
            (void)fprintf(stderr, "Waiting for the standby %s to replay the new data\n", name);
            s->is_named = true;
        }
        sql_run(primary, SQL("SELECT pg_sleep(0.005)"));
    }
    s->usual_lag_ms = MIN(client_now_ms() - begun_ms, PATIENCE_MS);
}

void
pace_wait(struct pace *pace, const struct sql *primary)
{
    const int64_t worked_ms = client_now_ms() - pace->looked_ms;

    if (worked_ms < LOOK_EVERY_MS || !sql_is_well(primary)) {
        return;
    }
    const int64_t budget_ms = PATIENCE_MS + (pace->looked_ms != 0 ? SLOWEST_REPLAY * worked_ms : 0);
    PGresult *lags = PQexec(primary->conn, LAGS_SQL);

    for (int i = 0; i < PQntuples(lags); i++) {
        struct pace_standby *s = find_standby(pace, number_at(lags, i, PID));

        s->seen_ms = client_now_ms();
        if (PQgetisnull(lags, i, LAG_MS) == 0) {
            s->usual_lag_ms = MIN(s->usual_lag_ms, number_at(lags, i, LAG_MS));
        }
        if (!is_behind(s, lags, i)) {
            s->is_given_up = false;
        } else if (!s->is_given_up) {
            wait_for_standby(s,
                             primary,
                             SQL(REPLAYED_SQL, PQgetvalue(lags, i, PID)),
                             PQgetvalue(lags, i, NAME),
                             budget_ms);
        }
    }
    sql_take(primary, lags);
    pace->looked_ms = client_now_ms();
}

bool
pace_has_standbys(const struct sql *primary)
{
    return sql_has_row(primary, SQL("SELECT" STANDBYS));
}

void
pace_run_each(const struct sql *in, const struct sql *primary, const char *query)
{
    PGresult *statements = sql_is_well(in) ? PQexec(in->conn, query) : NULL;
    struct pace pace = {0};

    for (int i = 0; i < PQntuples(statements) && sql_is_well(primary); i++) {
        PQclear(PQexec(in->conn, PQgetvalue(statements, i, 0)));
        pace_wait(&pace, primary);
    }
    sql_take(in, statements);
}
