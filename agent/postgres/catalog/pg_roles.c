/*
 * The roles that the cluster needs, on a primary. A password that was changed in the environment (a
 * new Docker secret) is put into the server; a replication role that is missing or cannot log in is
 * put right; the agent's spare role is made. Once for each time that the server is a primary, and
 * again when roles have changed, as by a restored pg_dumpall. The replication role also whenever a
 * member does not stream.
 *
 * The fence refuses it without a lease, so no other server than the primary is ever changed.
 */
#include "agent/postgres/catalog/pg_roles.h"

#include <stdlib.h>
#include <string.h>

#include "agent/postgres/bootstrap/pg_upkeep.h"
#include "agent/postgres/catalog/pg_scram.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_rounds.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/sql/pg_query.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/sql/pg_text.h"
#include "agent/postgres/sql/pg_way.h"
#include "base/memory.h"

#define RETRY_MS 2000
#define TIMEOUT_MS 10000
#define NO_LEASE_STATE "25006"

/* In the order in which they are looked at. */
enum role { ROLE_REPLICATION = 0, ROLE_SUPERUSER, ROLE_SPARE, ROLE_COUNT };
enum column { COL_PASSWORD = 0, COL_MAY_REPLICATE };

#define ROLE_BIT(role) (1U << (role))
#define ALL_ROLES (ROLE_BIT(ROLE_COUNT) - 1)

struct pg_roles {
    struct pg_session *session;
    unsigned right;   /* ROLE_BIT()s: seen to be so, or made so */
    enum role role;   /* that is being looked at */
    bool is_outdated; /* `right` and the statement under way are of former passwords */
    uint64_t again_at_ms;
    struct pg_rounds rounds;
    char *sent[ROLE_COUNT]; /* the verifier last known to be of the current password, or NULL */
};

static const char *
name_of(const struct postgres *pg)
{
    const char *const names[ROLE_COUNT] = {
        pg->config.replication_user, pg->config.superuser, PG_SPARE_ROLE};

    return names[pg->roles->role];
}

static const char *
password_of(const struct postgres *pg)
{
    return pg->roles->role == ROLE_REPLICATION ? pg->config.replication_password
                                               : pg->config.superuser_password;
}

static void
try_later(struct postgres *pg, const struct pg_answer *answer)
{
    if (answer != NULL && answer->rc == HA_EREFUSED &&
        strcmp(answer->sqlstate, NO_LEASE_STATE) != 0) {
        pg_log(pg, LOG_LEVEL_WARN, "roles", "%s", answer->text);
    }
    pg->roles->again_at_ms = uv_now(pg->config.loop) + RETRY_MS;
    pg_session_reset(pg->roles->session);
}

/* Frees `sql`. */
static void
ask(struct postgres *pg, struct pg_text *sql, pg_answer_fn done)
{
    if (pg_session_ask(pg->roles->session, sql->data, TIMEOUT_MS, done, pg) != HA_OK) {
        try_later(pg, NULL);
    }
    pg_text_free(sql);
}

static void
on_changed(void *data, const struct pg_answer *answer)
{
    static const char *const DONE[ROLE_COUNT] = {
        [ROLE_REPLICATION] =
            "allowed it to log in and replicate, and set its password to the configured secret",
        [ROLE_SUPERUSER] = "set its password to the configured secret",
        [ROLE_SPARE] = "created as a fallback, in case the superuser cannot log in",
    };
    struct postgres *pg = data;
    struct pg_roles *r = pg->roles;

    if (answer->rc != HA_OK) {
        try_later(pg, answer);
        return;
    }
    pg_log(pg, LOG_LEVEL_INFO, "roles", "role %s: %s", name_of(pg), DONE[r->role]);
    r->right |= ROLE_BIT(r->role);
    if (r->role == ROLE_REPLICATION) {
        pg_upkeep_start(pg); /* one that was dropped has lost its rights, too */
    }
}

/* The server gets the verifier: not even its log can hold the password. */
static void
add_password(struct postgres *pg, struct pg_text *sql)
{
    char *verifier = pg_scram_verifier(name_of(pg), password_of(pg));

    pg_text_add(sql, " PASSWORD ");
    pg_text_add_literal(sql, verifier);
    free(pg->roles->sent[pg->roles->role]);
    pg->roles->sent[pg->roles->role] = verifier;
}

static void
change(struct postgres *pg, bool is_there)
{
    static const char *const ATTRIBUTES[ROLE_COUNT] = {
        [ROLE_REPLICATION] = " LOGIN REPLICATION VALID UNTIL 'infinity'",
        [ROLE_SUPERUSER] = "",
        [ROLE_SPARE] = " LOGIN SUPERUSER",
    };
    struct pg_text sql = {0};

    /* No standby is waited for: with the role as it was it could not even log in. */
    pg_text_add(&sql,
                SQL_SHORT_LOCK_WAITS "SET LOCAL synchronous_commit = local; %s ROLE ",
                is_there ? "ALTER" : "CREATE");
    pg_text_add_name(&sql, name_of(pg));
    pg_text_add(&sql, "%s", ATTRIBUTES[pg->roles->role]);
    if (pg->roles->role == ROLE_REPLICATION) {
        pg_text_add(&sql, " CONNECTION LIMIT %d", PG_REPLICATION_LIMIT(pg->config.has_readers));
    }
    if (pg->roles->role != ROLE_SPARE) {
        add_password(pg, &sql);
    }
    ask(pg, &sql, on_changed);
}

/* Nobody is made a superuser again, and a role that somebody else has given the spare one's name
 * does not become one. */
static bool
is_right(const struct postgres *pg, const struct pg_answer *answer)
{
    const enum role role = pg->roles->role;

    if (answer->n_rows == 0) {
        return role == ROLE_SUPERUSER;
    }
    if (role == ROLE_REPLICATION && pg_answer_get(answer, 0, COL_MAY_REPLICATE)[0] != 't') {
        return false;
    }
    const char *stored = pg_answer_get(answer, 0, COL_PASSWORD);
    const char *sent = pg->roles->sent[role]; /* right also where SASLprep changes the password */

    return role == ROLE_SPARE || (sent != NULL && strcmp(stored, sent) == 0) ||
           pg_scram_matches(stored, password_of(pg));
}

/* Stretching a password takes the loop's time, and any role may cause a round. */
static void
remember_verifier(struct pg_roles *r, const struct pg_answer *answer)
{
    if (answer->n_rows > 0 && !r->is_outdated) {
        free(r->sent[r->role]);
        r->sent[r->role] = MUST(strdup(pg_answer_get(answer, 0, COL_PASSWORD)));
    }
}

static void
on_seen(void *data, const struct pg_answer *answer)
{
    struct postgres *pg = data;

    if (answer->rc != HA_OK) {
        try_later(pg, answer);
    } else if (is_right(pg, answer)) {
        remember_verifier(pg->roles, answer);
        pg->roles->right |= ROLE_BIT(pg->roles->role);
    } else {
        change(pg, answer->n_rows > 0);
    }
}

void
pg_roles_on_look(struct postgres *pg)
{
    struct pg_roles *r = pg->roles;
    struct pg_text sql = {0};

    if (pg->facts.run != PG_RUN_UP || pg->facts.is_in_recovery) {
        r->right = 0;
        return;
    }
    pg_rounds_on_look(&r->rounds, pg);
    if (pg->look.is_refused || uv_now(pg->config.loop) < r->again_at_ms ||
        pg_session_is_busy(r->session)) {
        return;
    }
    if (r->is_outdated) {
        r->is_outdated = false;
        r->right = 0;
    }
    if ((r->right == 0 || r->right == ALL_ROLES) && pg_rounds_is_due(&r->rounds, pg)) {
        pg_rounds_begin(&r->rounds, pg);
        pg_rounds_end(&r->rounds, pg); /* `right` says what is left of the round */
        r->right &= ROLE_BIT(ROLE_SPARE);
    }
    if (r->right == ALL_ROLES) {
        pg_session_reset(r->session);
        return;
    }
    r->role = (enum role)__builtin_ctz(~r->right);
    pg_text_add(&sql,
                "SELECT rolpassword, rolcanlogin AND rolreplication"
                " AND rolconnlimit" SQL_EQ "%d AND coalesce(rolvaliduntil" SQL_EQ
                "'infinity', true)"
                " FROM pg_catalog.pg_authid WHERE rolname" SQL_EQ,
                PG_REPLICATION_LIMIT(pg->config.has_readers));
    pg_text_add_literal(&sql, name_of(pg));
    ask(pg, &sql, on_seen);
}

void
pg_roles_check(struct postgres *pg)
{
    pg->roles->right &= ~ROLE_BIT(ROLE_REPLICATION);
}

static void
forget_verifiers(struct pg_roles *r)
{
    for (size_t i = 0; r != NULL && i < ROLE_COUNT; i++) {
        free(r->sent[i]);
        r->sent[i] = NULL;
    }
}

void
pg_roles_renew(struct postgres *pg)
{
    forget_verifiers(pg->roles);
    pg->roles->is_outdated = true;
}

void
pg_roles_stop(struct postgres *pg)
{
    pg->roles->right = 0;
    pg->roles->again_at_ms = 0;
    pg_session_reset(pg->roles->session);
}

void
pg_roles_close(struct postgres *pg)
{
    pg_session_close(pg->roles->session);
    pg->roles->session = NULL;
}

void
pg_roles_free(struct postgres *pg)
{
    forget_verifiers(pg->roles);
}

void
pg_roles_open(struct postgres *pg)
{
    pg->roles = pg_parts_new_state(pg, sizeof *pg->roles);
    pg->roles->session = pg_postmaster_session(pg, pg->config.run_dir, PG_ANY_DATABASE);
}
