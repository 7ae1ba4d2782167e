/*
 * Pgpool's files. Each setting that is not Pgpool's default says why it is not.
 */
#include "base/path.h"
#include "tools/hapool/pgpool/pgpool.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "tools/hapool/out.h"
#include "tools/hapool/pgbouncer/aim.h"
#include "tools/hapool/pgpool/access/users.h"
#include "tools/hapool/pgpool/standby/relay.h"

/* 'text' with quotes and backslashes as pgpool.conf wants them. */
static void
put_quoted(FILE *f, const char *name, const char *text)
{
    (void)fprintf(f, "%s = '", name);
    for (; *text != 0; text++) {
        if (*text == '\'' || *text == '\\') {
            (void)fputc(*text == '\'' ? '\'' : '\\', f);
        }
        (void)fputc(*text, f);
    }
    (void)fputs("'\n", f);
}

static const char FIXED_SETTINGS[] =
    "# The mode. Older names (master_slave_mode) are ignored since 4.2.\n"
    "backend_clustering_mode = 'streaming_replication'\n"
    "# Clients and agents come over the network; pool_hba.conf and the password decide.\n"
    "listen_addresses = '*'\n"
    "pcp_listen_addresses = '*'\n"
    "enable_pool_hba = on\n"
    "pool_passwd = 'pool_passwd'\n"
    "# For the roles that pool_passwd lacks. pgpool_tls.so logs those in.\n"
    "allow_clear_text_frontend_auth = on\n"
    "# A child with a client ends no other cached connection, which would block DROP DATABASE.\n"
    "max_pool = 1\n"
    "# Pgpool's default without the blank: pgpool_tls.so watches for these very words.\n"
    "reset_query_list = 'ABORT;DISCARD ALL'\n"
    "ssl = on\n"
    "ssl_cert = '" PGPOOL_PEM "'\n"
    "ssl_key = '" PGPOOL_PEM "'\n"
    "ssl_ca_cert = 'ca.crt'\n"
    "ssl_ciphers = 'HIGH:!aNULL'\n"
    "# The clients of a full gateway wait in the backlog.\n"
    "listen_backlog_multiplier = 100\n"
    "# Whoever connects and says nothing occupies a child for so long (a minute by default).\n"
    "authentication_timeout = " PGPOOL_LOGIN_S "\n"
    "# Where reads are spread, a session that has written stays with the primary.\n"
    "disable_load_balance_on_write = 'always'\n"
    "# The agents decide which server is up: they see a failure sooner than a poll, and a\n"
    "# connection error is no vote.\n"
    "health_check_period = 0\n"
    "failover_on_backend_error = off\n"
    "failover_on_backend_shutdown = off\n"
    "# Only the agents promote and rebuild: any command here would be a second, competing\n"
    "# promoter, and follow_primary_command takes every standby as lost.\n"
    "failover_command = ''\n"
    "failback_command = ''\n"
    "follow_primary_command = ''\n"
    "# It would attach again what the agents detach, by name alone.\n"
    "auto_failback = off\n"
    "# It may take the new primary for the false one: with two servers it always does.\n"
    "detach_false_primary = off\n"
    "# During its search (5 minutes by default) Pgpool cannot be told of a new primary.\n"
    "search_primary_node_timeout = 1\n"
    "# A server whose packets are dropped delays a new session by this (10 s by default).\n"
    "connect_timeout = 1000\n"
    "# No look at the lag: it waits without end for a server that is frozen, and holds a lock\n"
    "# meanwhile without which no search for the primary ends. The agents know the lag.\n"
    "sr_check_period = 0\n"
    "# A child that asks a server for a relation holds the lock of the shared cache until it is\n"
    "# answered, deaf to signals: one whose packets are dropped stops all others for minutes.\n"
    "enable_shared_relcache = off\n"
    "# Raft decides who leads; a second quorum would only put servers in quarantine.\n"
    "use_watchdog = off\n"
    "# Below FATAL there are four lines for each look over PCP, and the statements that fail.\n"
    "# Details can have statements, too.\n"
    "log_min_messages = 'fatal'\n"
    "log_error_verbosity = 'terse'\n"
    "log_line_prefix = 'pgpool: %p: '\n";

static void
put_backends(FILE *f, const struct hapool_config *c)
{
    (void)fputs("# Equal weights: a weight belongs to a node, and the role moves on.\n"
                "# DISALLOW_TO_FAILOVER would refuse the agents' detach; ALWAYS_PRIMARY would\n"
                "# keep a dead primary permanently. But where pgpool_tls.so keeps the table,\n"
                "# node 0 stands for the server that it names.\n",
                f);
    for (unsigned i = 0; i < c->n_nodes; i++) {
        (void)fprintf(f,
                      "backend_hostname%u = '%s'\n"
                      "backend_port%u = %u\n"
                      "backend_weight%u = 1\n"
                      "backend_flag%u = '%s'\n"
                      "backend_application_name%u = '%s'\n",
                      i,
                      c->nodes[i],
                      i,
                      c->port_database,
                      i,
                      i,
                      i == 0 && pgpool_has_table(c) ? "ALWAYS_PRIMARY|DISALLOW_TO_FAILOVER"
                                                    : "ALLOW_TO_FAILOVER",
                      i,
                      c->nodes[i]);
    }
    (void)fprintf(f, "# For the agents.\n" PCP_MARK_SETTING " = '" PCP_MARK "%u'\n", c->port_read);
    (void)fprintf(f,
                  PCP_PASSING_SETTING " = '%s'\n",
                  pgpool_interpreting_setting(c, PGPOOL_USUAL_PORT) == NULL ? PCP_PASSING
                                                                            : PCP_INTERPRETING);
}

/* What the Pgpool of the read port has otherwise. It shares all files for logins and TLS. */
static void
put_read_port(FILE *f, const struct hapool_config *c)
{
    char dir[HAPOOL_PATH_MAX + 8];

    (void)PATH_FORMAT(dir, "%s/" RELAY_DIR, c->run_dir);
    (void)fputs("# The read port. Its one server is hapool's relay, so nobody needs its PCP.\n"
                "load_balance_mode = off\n"
                "backend_port0 = " RELAY_PORT "\n"
                "backend_weight0 = 1\n"
                "# So it gets every statement. Raw mode would split pipelines into transactions.\n"
                "backend_flag0 = 'ALWAYS_PRIMARY|DISALLOW_TO_FAILOVER'\n"
                "pcp_listen_addresses = ''\n"
                "# A cached connection would take one client after another to the same standby.\n"
                "connection_cache = off\n"
                "# It sees no write that would invalidate a cached result.\n"
                "memory_cache_enabled = off\n"
                "memqcache_method = 'memcached'\n",
                f);
    put_quoted(f, "backend_hostname0", dir);
    put_quoted(f, "pcp_socket_dir", dir);
    put_quoted(f, c->version >= 407 ? "work_dir" : "logdir", dir);
    (void)fprintf(f, "pid_file_name = '%s/pgpool.pid'\nport = %u\n", dir, c->port_read);
}

/* Last, because of two lines for one name Pgpool takes the second. */
static void
put_settings(FILE *f, const struct settings *settings, bool is_read_port)
{
    if (settings_get(settings, "memory_cache_enabled", NULL) == NULL) {
        (void)fputs(
            "# With 'shmem', Pgpool reserves 137 MB for its query cache even when that is off.\n"
            "memory_cache_enabled = off\n"
            "memqcache_method = 'memcached'\n",
            f);
    }
    (void)fputs("# PGPOOL_CONF\n", f);
    for (unsigned i = 0; i < settings->n; i++) {
        if (!is_read_port || strncmp(settings->of[i].name, "backend_", strlen("backend_")) != 0) {
            (void)fprintf(f, "%s = '%s'\n", settings->of[i].name, settings->of[i].value);
        }
    }
}

static int
render_conf(const struct hapool_config *c, bool is_read_port, struct err *err)
{
    struct out o;

    if (out_open(&o, c->run_dir, is_read_port ? "read.conf" : "pgpool.conf", err) != HA_OK) {
        return err->code;
    }
    (void)fprintf(o.f, "# Written by hapool at each start; what is changed here is lost.\n");
    (void)fputs(FIXED_SETTINGS, o.f);
    (void)fprintf(o.f, "port = %u\npcp_port = %u\n", c->port, c->port_pcp);
    (void)fprintf(o.f,
                  "num_init_children = %u\n"
                  "# pgpool_tls.so keeps children spare, for its queue and the health check.\n"
                  "reserved_connections = %u\n",
                  (is_read_port ? c->n_read_sessions : c->n_children) + GATEWAY_SPARE_CHILDREN,
                  c->is_preloading ? 0 : (unsigned)GATEWAY_SPARE_CHILDREN);
    put_quoted(o.f, c->version >= 404 ? "unix_socket_directories" : "socket_dir", c->run_dir);
    put_quoted(o.f, "pcp_socket_dir", c->run_dir);
    put_quoted(o.f, c->version >= 407 ? "work_dir" : "logdir", c->run_dir);
    (void)fprintf(o.f, "pid_file_name = '%s/pgpool.pid'\n", c->run_dir);
    (void)fprintf(o.f, "memqcache_oiddir = '%s/oiddir'\n", c->run_dir);
    (void)fprintf(o.f, "load_balance_mode = %s\n", c->is_balancing ? "on" : "off");
    (void)fprintf(o.f,
                  "# For the search for the primary. The agent pins this role's search_path.\n"
                  "sr_check_user = '%s'\n"
                  "sr_check_password = 'TEXT%s'\n"
                  "sr_check_database = 'postgres'\n",
                  c->login.user,
                  c->login.password);
    if (!is_read_port) {
        put_backends(o.f, c);
    }
    put_settings(o.f, &c->settings, is_read_port);
    if (is_read_port) {
        put_read_port(o.f, c);
    }
    (void)fputs("# A session keeps the list of servers that it began with, and a detach ends only\n"
                "# those that read there at that moment.\n"
                "statement_level_load_balance = off\n",
                o.f);
    if (!c->may_cache || !c->is_preloading) {
        (void)fputs("# CVE-2025-46801, or no pgpool_tls.so\nconnection_cache = off\n", o.f);
    }
    return out_close(&o, err);
}

static void
put_escaped(FILE *f, const char *text)
{
    for (; *text != 0; text++) {
        if (*text == ':' || *text == '\\') {
            (void)fputc('\\', f);
        }
        (void)fputc(*text, f);
    }
}

static int
render_passwords(const struct hapool_config *c, struct err *err)
{
    const struct users *users = users_listed();
    struct out o;

    if (out_open(&o, c->run_dir, "pool_passwd", err) != HA_OK) {
        return err->code;
    }
    for (unsigned i = 0; i < users->n; i++) {
        put_escaped(o.f, users->at[i].name);
        (void)fputs(":TEXT", o.f);
        put_escaped(o.f, users->at[i].password);
        (void)fputc('\n', o.f);
    }
    return out_close(&o, err);
}

/* A role of pool_passwd must not reach a line with the method `password`: there Pgpool would check
 * the password itself, and only as many bytes of it as the client has sent. */
static int
render_access(const struct hapool_config *c, struct err *err)
{
    const struct users *users = users_listed();
    struct out o;

    if (render_passwords(c, err) != HA_OK ||
        out_open(&o, c->run_dir, "pool_hba.conf", err) != HA_OK) {
        return err->code;
    }
    /* To a server, the clients of a gateway on a member's node come from that member. */
    (void)fprintf(o.f, "host all \"%s\" all reject\n", c->replication_user);
    for (unsigned i = 0; i < users->n; i++) {
        pgpool_hba_put_listed(o.f, c, users->at[i].name);
    }
    (void)fputs("local all all password\n", o.f);
    if (c->is_preloading) {
        (void)fprintf(o.f, "hostnossl all \"%s\" all reject\n", c->superuser);
        (void)fputs("# For `password`, pgpool_tls.so speaks SCRAM with the client.\n", o.f);
        pgpool_hba_put_listed(o.f, c, NULL);
    } else {
        (void)fprintf(o.f, "%shostssl all all all password\n", c->hba);
    }
    return out_close(&o, err);
}

static int
append_file(FILE *to, const char *dir, const char *name, struct err *err)
{
    char path[HAPOOL_PATH_MAX + 16];
    FILE *from;

    (void)PATH_FORMAT(path, "%s/%s", dir, name);
    from = fopen(path, "re");
    if (from == NULL) {
        return err_set(err, HA_EIO, "%s: %s", path, strerror(errno));
    }
    for (int c = fgetc(from); c != EOF; c = fgetc(from)) {
        (void)fputc(c, to);
    }
    (void)fclose(from);
    return HA_OK;
}

/* In one file, so that they change at once: it is read for each client. */
static int
render_pem(const struct hapool_config *c, struct err *err)
{
    struct out o;

    if (out_open(&o, c->run_dir, PGPOOL_PEM, err) != HA_OK) {
        return err->code;
    }
    if (append_file(o.f, c->run_dir, "gateway.crt", err) != HA_OK ||
        append_file(o.f, c->run_dir, "gateway.key", err) != HA_OK) {
        (void)fclose(o.f);
        return err->code;
    }
    return out_close(&o, err);
}

/* A line for each generation of the password: Pgpool tries all of a user. */
static int
render_pcp(const struct hapool_config *c, struct err *err)
{
    const struct secret *secret = &c->secrets.of[SECRET_PCP];
    struct out o;

    if (out_open(&o, c->run_dir, "pcp.conf", err) != HA_OK) {
        return err->code;
    }
    for (unsigned k = 0; k < secret->n; k++) {
        const struct secret_text *password = &secret->generations[k];
        uint8_t digest[EVP_MAX_MD_SIZE];
        unsigned n = 0;

        if (EVP_Digest(password->bytes, password->len, digest, &n, EVP_md5(), NULL) != 1) {
            (void)fclose(o.f);
            return err_set(
                err,
                HA_EFAILED,
                "this OpenSSL does not provide MD5, which Pgpool-II's PCP protocol (its admin "
                "interface) needs. Enable MD5 in OpenSSL, or use PgBouncer as the gateway");
        }
        (void)fprintf(o.f, "%s:", c->pcp_user);
        for (unsigned i = 0; i < n; i++) {
            (void)fprintf(o.f, "%02x", digest[i]);
        }
        (void)fputc('\n', o.f);
        OPENSSL_cleanse(digest, sizeof digest);
    }
    return out_close(&o, err);
}

/* For `psql` of the health check, and for people: pcp_node_info -h localhost -U USER -w. */
static int
render_passfiles(const struct hapool_config *c, struct err *err)
{
    struct out o;

    if (out_open(&o, c->run_dir, "pgpass", err) != HA_OK) {
        return err->code;
    }
    (void)fprintf(o.f, "*:*:*:%s:%s\n", c->login.user, c->login.password);
    if (out_close(&o, err) != HA_OK || out_open(&o, c->run_dir, "pcppass", err) != HA_OK) {
        return err->code;
    }
    (void)fprintf(o.f, "*:*:%s:", c->pcp_user);
    put_escaped(o.f, secrets_used(&c->secrets, SECRET_PCP)->bytes);
    (void)fputc('\n', o.f);
    return out_close(&o, err);
}

/* A standby that is not sure, and one that cannot be reached, start as down: the first search must
 * not hang on them. */
uint32_t
pgpool_first_nodes(const struct hapool_config *c, const struct hapool_fact *fact)
{
    uint32_t nodes = aim_node(c, fact->primary);

    for (unsigned i = 0; i < c->n_nodes; i++) {
        nodes |= fact->is_standby[i] && (c->is_balancing || nodes == 0) ? 1U << i : 0;
    }
    return nodes;
}

/* Pgpool starts with each node as this file says. */
static int
render_status(const struct hapool_config *c, const struct hapool_fact *fact, struct err *err)
{
    const uint32_t nodes = pgpool_has_table(c) ? 1 : pgpool_first_nodes(c, fact);
    struct out o;

    if (out_open(&o, c->run_dir, "pgpool_status", err) != HA_OK) {
        return err->code;
    }
    for (unsigned i = 0; i < c->n_nodes; i++) {
        (void)fprintf(o.f, "%s\n", (nodes >> i & 1) != 0 ? "up" : "down");
    }
    return out_close(&o, err);
}

int
hapool_render(const struct hapool_config *config, const struct hapool_fact *fact, struct err *err)
{
    int rc;

    if ((rc = render_conf(config, false, err)) != HA_OK ||
        (config->port_read != 0 && (rc = render_conf(config, true, err)) != HA_OK) ||
        (rc = render_access(config, err)) != HA_OK || (rc = render_pem(config, err)) != HA_OK ||
        (rc = render_pcp(config, err)) != HA_OK || (rc = render_passfiles(config, err)) != HA_OK) {
        return rc;
    }
    return fact == NULL ? HA_OK : render_status(config, fact, err);
}
