/*
 * PgBouncer's files. Each setting that is not PgBouncer's default says why it is not.
 */
#include "tools/hapool/pgbouncer/ini.h"

#include <string.h>

#include "base/fit.h"
#include "fence/gateway_login.h"
#include "fence/pooled_mark.h"
#include "fence/pooled_state.h"
#include "tools/hapool/out.h"
#include "tools/hapool/pgbouncer/peers.h"

#define HOLD_S 35 /* the longest hold with the default of HA_PAUSE_MS */
#define TRACKS_SINCE 120
#define SET_POOLING "SET " POOLING_SETTING " = %s"
#define TRACK_SETTING "track_extra_parameters"

/* The user's settings stand behind these, and the last line of a name counts. */
static const char DEFAULTS[] =
    "listen_addr = *\n"
    "; Only between two transactions can a client be moved to another server.\n"
    "pool_mode = transaction\n"
    "; What a client leaves behind (SET, LISTEN, locks, temporary tables) reaches no other.\n"
    "server_reset_query = " POOLED_MARK "DISCARD ALL\n"
    "server_reset_query_always = 1\n"
    "server_check_query = " POOLED_MARK "SELECT 1\n"
    "; The only names are those of other gateways, and a new task has a new address.\n"
    "dns_max_ttl = 1\n"
    "dns_nxdomain_ttl = 1\n"
    "; Clients are cheap, and many arrive while the gateway holds.\n"
    "max_client_conn = 5000\n"
    "listen_backlog = 4096\n"
    "; hapool lowers these before a pause, and a reload restores them.\n"
    "default_pool_size = " FIT_POOL_SIZE "\n"
    "reserve_pool_size = 0\n"
    "; After a failed login a pool refuses clients for this long (15 s by default).\n"
    "server_login_retry = 0.1\n"
    "; Anybody can name a database before logging in; unused entries must not pile up.\n"
    "autodb_idle_timeout = 60\n"
    "; A peer that is gone must not keep a connection for two hours.\n"
    "tcp_keepidle = 5\n"
    "tcp_keepintvl = 2\n"
    "tcp_keepcnt = 8\n"
    "; JDBC sends it. Since PostgreSQL 12 floats are exact without it.\n"
    "ignore_startup_parameters = extra_float_digits\n"
    "; Errors are still logged.\n"
    "log_connections = 0\n"
    "log_disconnections = 0\n"
    "log_stats = 0\n"
    "; The client's proof opens the server too, so no password is needed here.\n"
    "auth_type = scram-sha-256\n"
    "; The setting empties the name of a role that the server would refuse now.\n"
    "auth_query = " POOLED_MARK "SELECT usename, passwd FROM pg_catalog." POOLER_LOOKUP
    "(pg_catalog.ltrim(pg_catalog.set_config('" GATEWAY_LOGIN_SETTING
    "', $1, true), " GATEWAY_PLAIN_SQL ")::pg_catalog.name)\n";

/* A copy of template0 gets the lookup a moment after it is made, and pg_restore --create comes
 * sooner. So the gateway's own role waits for it, for 10 s at most. Every new connection runs this,
 * with a search_path that the database's owner may have chosen. */
static const char AWAIT_LOOKUP[] = POOLED_MARK
    "DO $$BEGIN IF pg_catalog.starts_with(session_user::pg_catalog.text, ''" POOLER_GROUP "_'')"
    " THEN FOR i IN 1..200 LOOP"
    " EXIT WHEN EXISTS (SELECT FROM pg_catalog.pg_proc"
    " WHERE proname OPERATOR(pg_catalog.=) ''" POOLER_LOOKUP "'');"
    " PERFORM pg_catalog.pg_sleep(0.05);"
    " END LOOP; END IF; END$$";

static int
write_login(const struct hapool_config *c, struct err *err)
{
    struct out o;

    if (out_open(&o, c->run_dir, "userlist.txt", err) != HA_OK) {
        return err->code;
    }
    (void)fprintf(o.f, "\"%s\" \"%s\"\n", c->login.user, c->login.password);
    return out_close(&o, err);
}

/* A setting that a PgBouncer cannot track is refused, but only where a reset would end it. */
static const char *
pooling_at(const struct hapool_config *c, uint16_t port)
{
    const char *resets = settings_get(&c->settings, "server_reset_query_always", "1");

    if (port == c->port_session || !c->can_hold) {
        return POOLING_SESSION;
    }
    if (c->version >= TRACKS_SINCE) {
        return POOLING_TRACKED;
    }
    return strcmp(resets, "0") != 0 ? POOLING_UNTRACKED : POOLING_SESSION;
}

/* The user's parameters stay, or else PgBouncer's default. */
static void
put_tracked(FILE *f, const struct hapool_config *c)
{
    static const char *const SETTINGS[] = {POOLED_SETTINGS};
    const char *own = settings_get(&c->settings, TRACK_SETTING, "IntervalStyle");

    (void)fputs(TRACK_SETTING " = ", f);
    for (size_t i = 0; i < HA_COUNT_OF(SETTINGS); i++) {
        (void)fputs(i == 0 ? "" : ", ", f);
        for (int piece = 0; piece < POOLED_SETTING_PIECES; piece++) {
            (void)fprintf(f, POOLED_PREFIX POOLED_SETTING "%zu%d, ", i, piece);
        }
        (void)fprintf(f, POOLED_PREFIX POOLED_SETTING "%zu", i);
    }
    for (int i = 0; i < POOLED_DESCRIBED_PARTS; i++) {
        (void)fprintf(f, ", " POOLED_PREFIX POOLED_DESCRIBED "%d", i);
    }
    (void)fprintf(f, "%s%s\n", own[0] == 0 ? "" : ", ", own);
}

/* The user's own statements for idle connections need the mark too. An empty one turns them off. */
static const char *
mark_for(const char *name, const char *value)
{
    const bool is_statement =
        strcmp(name, "server_reset_query") == 0 || strcmp(name, "server_check_query") == 0;

    return is_statement && value[0] != 0 ? POOLED_MARK : "";
}

static void
put_databases(FILE *f, const struct hapool_config *c, const char *hosts, const char *pooling)
{
    (void)fputs("[databases]\n", f);
    (void)fprintf(f,
                  "* = host=%s port=%u auth_user=%s connect_query='%s; " SET_POOLING "'\n",
                  hosts,
                  c->port_database,
                  c->login.user,
                  AWAIT_LOOKUP,
                  pooling);
    (void)fputs("; No lookup here: its idle connection would block CREATE DATABASE.\n", f);
    (void)fprintf(f,
                  "template1 = host=%s port=%u connect_query='" POOLED_MARK SET_POOLING "'\n",
                  hosts,
                  c->port_database,
                  pooling);
}

static void
put_tls(FILE *f, const struct hapool_config *c, const char *hosts)
{
    (void)fprintf(f, "client_tls_sslmode = %s\n", c->is_tls_required ? "require" : "allow");
    (void)fprintf(f, "client_tls_cert_file = %s/gateway.crt\n", c->run_dir);
    (void)fprintf(f, "client_tls_key_file = %s/gateway.key\n", c->run_dir);
    (void)fprintf(f, "client_tls_ca_file = %s/ca.crt\n", c->run_dir);
    (void)fprintf(f, "server_tls_ca_file = %s/ca.crt\n", c->run_dir);
    (void)fputs("; With several hosts PgBouncer would expect the whole list in a certificate.\n",
                f);
    (void)fprintf(
        f, "server_tls_sslmode = %s\n", strchr(hosts, ',') == NULL ? "verify-full" : "verify-ca");
}

int
ini_write(const struct hapool_config *config, uint16_t port, const struct aim *aim, struct err *err)
{
    const char *pooling = pooling_at(config, port);
    char name[32];
    char hosts[AIM_LIST_MAX];
    struct out o;

    REQUIRE(aim->hosts != 0, "a PgBouncer leads somewhere");
    aim_list(config, aim->hosts, hosts);
    (void)snprintf(name, sizeof name, INI_NAME, port);
    if (write_login(config, err) != HA_OK || out_open(&o, config->run_dir, name, err) != HA_OK) {
        return err->code;
    }
    (void)fputs("; Written by hapool; what is changed here is lost.\n", o.f);
    put_databases(o.f, config, hosts, pooling);
    (void)fprintf(o.f, "[pgbouncer]\n%s", DEFAULTS);
    (void)fprintf(o.f, "auth_file = %s/userlist.txt\n", config->run_dir);
    (void)fprintf(o.f, "listen_port = %u\nunix_socket_dir = %s\n", port, config->run_dir);
    (void)fprintf(o.f, "query_wait_timeout = %.3f\n", aim->wait_ms / 1000.0);
    (void)fputs("; A login waits for a server too, for its lookup.\n", o.f);
    (void)fprintf(o.f, "client_login_timeout = %u\n", config->wait_ms / 1000 + HOLD_S);
    if (config->version >= 121) {
        (void)fputs("max_prepared_statements = 200\n", o.f);
    }
    put_tls(o.f, config, hosts);
    (void)fputs("; PGBOUNCER_CONF\n", o.f);
    for (unsigned i = 0; i < config->settings.n; i++) {
        const char *setting = config->settings.of[i].name;
        const char *value = config->settings.of[i].value;

        (void)fprintf(o.f, "%s = %s%s\n", setting, mark_for(setting, value), value);
    }
    (void)fputs("; Whatever PGBOUNCER_CONF says\n", o.f);
    if (port == config->port_session) {
        (void)fputs("pool_mode = session\n", o.f);
    }
    if (strcmp(pooling, POOLING_TRACKED) == 0) {
        put_tracked(o.f, config);
    }
    peers_put(o.f, config, port);
    return out_close(&o, err);
}
