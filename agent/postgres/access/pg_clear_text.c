#include "agent/postgres/access/pg_clear_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_rounds.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/sql/pg_way.h"
#include "base/text.h"
#include "fence/note_layout.h"
#include "trust/secrets/pooler_login.h"
#include "trust/secrets/without_tls.h"

#define TIMEOUT_MS 10000
#define STANDBY_MS 10000 /* a standby is not told when it has replayed a change of the group */
#define REFUSAL_MS 300000

enum column { COL_CREATE = 0, COL_MEMBERS };

/* The statement that creates the group if it is missing, and the members' OIDs between blanks. */
/* clang-format off */
static const char LOOK_SQL[] =
    "SELECT CASE WHEN g IS NULL THEN pg_catalog.concat('CREATE ROLE " WITHOUT_TLS_GROUP "',"
    "  (SELECT ' ROLE '" SQL_OP("||") "pg_catalog.string_agg(pg_catalog.quote_ident(rolname), ',')"
    "   FROM pg_catalog.pg_authid WHERE rolcanlogin AND NOT rolname" SQL_MATCHES
    "   '^(" PG_SPARE_ROLE "$|" POOLER_GROUP ")')) END,"
    " (SELECT pg_catalog.concat(' ', pg_catalog.string_agg(member::pg_catalog.text, ' '), ' ')"
    "  FROM pg_catalog.pg_auth_members WHERE roleid" SQL_EQ "g::pg_catalog.oid)"
    " FROM pg_catalog.to_regrole('" WITHOUT_TLS_GROUP "') g";
/* clang-format on */

struct pg_clear_text {
    struct pg_session *session;
    struct pg_rounds rounds;
    bool is_enforced;
    uint64_t asked_ms;
    struct clear_text_roles roles;
};

void
pg_clear_text_enforce(struct postgres *pg)
{
    pg->clear_text->is_enforced = true;
}

const struct clear_text_roles *
pg_clear_text_roles(const struct postgres *pg)
{
    return &pg->clear_text->roles;
}

/* ---- the roles that have tried ---- */

/* In a full list, the role that was seen least recently gives way. */
void
pg_clear_text_take_note(struct postgres *pg, const char *line)
{
    struct clear_text_roles *roles = &pg->clear_text->roles;
    char *name;
    struct clear_text_role role = {.oid = (uint32_t)strtoul(line + 1, &name, 10),
                                   .is_refused = line[0] == NOTE_CLEAR_TEXT_REFUSED,
                                   .seen_ms = uv_now(pg->config.loop)};
    size_t oldest = 0;
    size_t i = 0;

    (void)text_copy(role.name, sizeof role.name, name + (*name == ' '));
    text_make_printable(role.name);
    for (; i < roles->n && roles->at[i].oid != role.oid; i++) {
        oldest = roles->at[i].seen_ms < roles->at[oldest].seen_ms ? i : oldest;
    }
    roles->n += i == roles->n && i < CLEAR_TEXT_ROLES_MAX;
    roles->at[i < CLEAR_TEXT_ROLES_MAX ? i : oldest] = role;
}

/* A connection without TLS can last for months, so an exempt role stays until it is no longer
 * exempt. With `members`, that is known for the roles that were seen before the question. */
static void
forget_settled_roles(struct postgres *pg, const char *members)
{
    struct pg_clear_text *c = pg->clear_text;

    for (size_t i = c->roles.n; i-- > 0;) {
        const struct clear_text_role *role = &c->roles.at[i];
        char oid[16];

        (void)snprintf(oid, sizeof oid, " %u ", (unsigned)role->oid);
        if ((role->is_refused && uv_now(pg->config.loop) - role->seen_ms >= REFUSAL_MS) ||
            (members != NULL && role->seen_ms < c->asked_ms &&
             role->is_refused == (strstr(members, oid) != NULL))) {
            c->roles.at[i] = c->roles.at[--c->roles.n];
        }
    }
}

/* ---- the group ---- */

static void
end_round(struct postgres *pg, bool has_worked)
{
    struct pg_clear_text *c = pg->clear_text;

    c->rounds.has_failed = !has_worked;
    pg_rounds_end(&c->rounds, pg);
    pg_session_reset(c->session);
}

static void
on_created(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;

    if (answer->rc == HA_OK) {
        pg_log(pg,
               LOG_LEVEL_INFO,
               "client_tls",
               "new roles must connect with TLS from now on. The existing roles are exempt, as "
               "members of the role " WITHOUT_TLS_GROUP);
    } else if (pg->clear_text->rounds.n_failures > 0) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "client_tls",
               "all roles can still connect without TLS, because the role " WITHOUT_TLS_GROUP
               " cannot be created: %s. Hawser retries automatically",
               answer->text);
    }
    end_round(pg, answer->rc == HA_OK);
}

static void
on_seen(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;
    struct pg_text sql = {0};

    if (answer->rc != HA_OK) {
        end_round(pg, false);
        return;
    }
    forget_settled_roles(pg, pg_answer_get(answer, 0, COL_MEMBERS));
    if (pg->facts.is_in_recovery || pg_answer_get(answer, 0, COL_CREATE)[0] == '\0' ||
        !pg->clear_text->is_enforced) {
        end_round(pg, true);
        return;
    }
    pg_text_add(&sql,
                SQL_SHORT_LOCK_WAITS "SET LOCAL synchronous_commit = local;%s",
                pg_answer_get(answer, 0, COL_CREATE));
    if (pg_session_ask(pg->clear_text->session, sql.data, TIMEOUT_MS, on_created, pg) != HA_OK) {
        end_round(pg, false);
    }
    pg_text_free(&sql);
}

void
pg_clear_text_on_look(struct postgres *pg)
{
    struct pg_clear_text *c = pg->clear_text;
    const uint64_t now = uv_now(pg->config.loop);

    forget_settled_roles(pg, NULL);
    pg_rounds_on_look(&c->rounds, pg);
    const bool is_due = pg->facts.is_in_recovery
                            ? c->roles.n > 0 && now - c->asked_ms >= STANDBY_MS
                            : c->is_enforced && pg_rounds_is_due(&c->rounds, pg);

    if (!is_due || pg->facts.run != PG_RUN_UP || pg_session_is_busy(c->session)) {
        return;
    }
    c->asked_ms = now;
    pg_rounds_begin(&c->rounds, pg);
    if (pg_session_ask(c->session, LOOK_SQL, TIMEOUT_MS, on_seen, pg) != HA_OK) {
        end_round(pg, false);
    }
}

void
pg_clear_text_stop(struct postgres *pg)
{
    pg->clear_text->roles.n = 0;
    pg->clear_text->rounds.is_current = false;
    pg_session_reset(pg->clear_text->session);
}

void
pg_clear_text_open(struct postgres *pg)
{
    pg->clear_text = pg_parts_new_state(pg, sizeof *pg->clear_text);
    pg->clear_text->session = pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE);
}

void
pg_clear_text_close(struct postgres *pg)
{
    pg_session_close(pg->clear_text->session);
    pg->clear_text->session = NULL;
}
