#include "agent/postgres/replication/pg_subscription.h"

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"

#define TIMEOUT_MS 10000

/* clang-format off */
static const char ASYNCHRONOUS[] =
    "SELECT pg_catalog.quote_ident(d.datname), pg_catalog.quote_ident(s.subname)"
    " FROM pg_catalog.pg_subscription s, pg_catalog.pg_database d"
    " WHERE d.oid" SQL_EQ "s.subdbid AND s.subenabled"
    " AND pg_catalog.lower(s.subsynccommit)" SQL_NE "ALL ('{on, true, yes, 1, remote_apply}')"
    " ORDER BY 1, 2 LIMIT 20";
/* clang-format on */

static void
end_round(struct pg_subscriptions *s, bool has_failed)
{
    pg_session_close(s->session);
    s->session = NULL;
    s->rounds.has_failed = has_failed;
    pg_rounds_end(&s->rounds, s->pg);
}

static void
on_answer(void *data, const struct pg_answer *answer)
{
    struct pg_subscriptions *s = data;

    for (int i = 0; answer->rc == HA_OK && i < answer->n_rows; i++) {
        pg_log(s->pg,
               LOG_LEVEL_ERROR,
               "subscription_asynchronous",
               "a failover can lose changes that a subscription has confirmed. In database %s, "
               "type: ALTER SUBSCRIPTION %s SET (synchronous_commit = on)",
               pg_answer_get(answer, i, 0),
               pg_answer_get(answer, i, 1));
    }
    if (answer->rc == HA_OK) {
        s->is_any_asynchronous = answer->n_rows > 0;
    }
    end_round(s, answer->rc != HA_OK);
}

void
pg_subscription_on_look(struct pg_subscriptions *s, struct postgres *pg)
{
    struct err err = {0};

    s->pg = pg;
    pg_rounds_on_look(&s->rounds, pg);
    if (s->session != NULL || !pg_rounds_is_due(&s->rounds, pg)) {
        return;
    }
    pg_rounds_begin(&s->rounds, pg);
    if (pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE, &s->session, &err) !=
            HA_OK ||
        pg_session_ask(s->session, ASYNCHRONOUS, TIMEOUT_MS, on_answer, s) != HA_OK) {
        end_round(s, true);
    }
}

void
pg_subscription_stop(struct pg_subscriptions *s)
{
    pg_session_close(s->session);
    *s = (struct pg_subscriptions){0};
}
