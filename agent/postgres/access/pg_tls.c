#include "agent/postgres/access/pg_tls.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/access/pg_reach.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_log.h"

#define DIRECTORY "tls"
#define SERVER_FILE DIRECTORY "/server.pem"
#define CA_FILE DIRECTORY "/ca.crt"
#define REQUIRE_AUTH_SINCE 16 /* major version */
#define RETRY_MS 10000
#define ANSWER_MS 5000 /* from a reload to the line that says it failed */

struct pg_tls {
    struct pg_text server; /* certificate and key; empty = the server has no TLS */
    struct pg_text cas;
    char cert_option[PG_PATH_MAX + 32];
    char key_option[PG_PATH_MAX + 32];
    /* What other servers are verified with; "" = the server has no TLS. */
    char verify_with[PG_PATH_MAX];
    uint64_t refused_ms; /* when the server last kept its old TLS settings at a reload; 0 = never */
    uint64_t retried_ms;
};

static void
path_of(const struct postgres *pg, const char *name, char out[PG_PATH_MAX])
{
    (void)snprintf(out, PG_PATH_MAX, "%s/%s", pg->config.run_dir, name);
}

/* PostgreSQL's user may make entries in the run directory, and could have put a link there. */
static int
make_directory(const struct postgres *pg, struct err *err)
{
    char path[PG_PATH_MAX];
    struct stat st;

    path_of(pg, DIRECTORY, path);
    if ((mkdir(path, 0755) != 0 && errno != EEXIST) || lstat(path, &st) != 0) {
        return pg_file_fail(err, path);
    }
    if (!S_ISDIR(st.st_mode) || st.st_uid != geteuid()) {
        return err_set(
            err, HA_EREFUSED, "%s is not a directory that belongs to the agent; remove it", path);
    }
    return chmod(path, 0755) == 0 ? HA_OK : pg_file_fail(err, path);
}

static int
put(const struct postgres *pg, const char *name, const struct pg_text *text, struct err *err)
{
    struct pg_text copy = {0};
    char path[PG_PATH_MAX];

    path_of(pg, name, path);
    pg_text_add_bytes(&copy, text->data, text->len);
    return pg_file_put(pg, path, &copy, err);
}

static bool
is_on(const struct postgres *pg)
{
    return pg->tls->cert_option[0] != '\0';
}

int
pg_tls_write(struct postgres *pg, struct err *err)
{
    int rc;

    if (!is_on(pg)) {
        return HA_OK;
    }
    rc = make_directory(pg, err);
    if (rc == HA_OK) {
        rc = put(pg, CA_FILE, &pg->tls->cas, err);
    }
    return rc == HA_OK ? put(pg, SERVER_FILE, &pg->tls->server, err) : rc;
}

int
pg_tls_set(struct postgres *pg, const char *server, const char *cas, struct err *err)
{
    struct pg_tls *t = pg->tls;
    char path[PG_PATH_MAX];

    pg_tls_free(pg);
    pg_text_add_bytes(&t->server, server, strlen(server));
    pg_text_add_bytes(&t->cas, cas, strlen(cas));
    path_of(pg, CA_FILE, t->verify_with);
    path_of(pg, SERVER_FILE, path);
    (void)snprintf(t->cert_option, sizeof t->cert_option, "--ssl_cert_file=%s", path);
    (void)snprintf(t->key_option, sizeof t->key_option, "--ssl_key_file=%s", path);
    return pg_tls_write(pg, err);
}

const char *
pg_tls_ca_file(const struct postgres *pg)
{
    return pg->tls->verify_with;
}

size_t
pg_tls_args(const struct postgres *pg, const char *argv[PG_TLS_ARGS])
{
    if (!is_on(pg)) {
        return 0;
    }
    argv[0] = "--ssl=on";
    argv[1] = pg->tls->cert_option;
    argv[2] = pg->tls->key_option;
    return PG_TLS_ARGS;
}

/* With channel binding libpq answers no request for a password but SCRAM's, and accepts no server
 * that asks for none: a stolen certificate is not enough. pg_query.c does the same. */
void
pg_tls_add_conninfo(const struct postgres *pg, const char *host, struct pg_text *info)
{
    const char *sslmode = pg_reach_sslmode(pg, host);

    if (sslmode != NULL) { /* both of its words are values of channel_binding too */
        pg_text_add(info, " sslmode=%s channel_binding=%s", sslmode, sslmode);
    } else if (pg->tls->verify_with[0] == '\0') {
        pg_text_add(info, " sslmode=prefer");
    } else {
        pg_text_add(info, " sslmode=verify-full channel_binding=require sslrootcert=");
        pg_text_add_conninfo(info, pg->tls->verify_with);
    }
    if (pg->facts.version >= REQUIRE_AUTH_SINCE) {
        pg_text_add(info, " require_auth=scram-sha-256");
    }
    pg_text_add(info, " gssencmode=disable");
}

void
pg_tls_member_token(const struct postgres *pg, const char *host, char out[MEMBER_TOKEN_MAX])
{
    const struct postgres_config *c = &pg->config;
    uint8_t token[MEMBER_TOKEN_BYTES];

    out[0] = '\0';
    if (pg->tls->verify_with[0] == '\0' || pg_reach_is_other_site(pg, host) ||
        c->sign_token == NULL || !c->sign_token(c->signer, host, token)) {
        return;
    }
    for (size_t i = 0; i < sizeof token; i++) {
        (void)snprintf(out + 2 * i, 3, "%02x", token[i]);
    }
}

const char *
pg_tls_problem(const struct postgres *pg)
{
    const uint64_t since_ms = uv_now(pg->config.loop) - pg->tls->refused_ms;

    return pg->tls->refused_ms == 0 || since_ms >= RETRY_MS + ANSWER_MS
               ? NULL
               : "PostgreSQL could not load its new TLS settings, and keeps the previous "
                 "certificate and settings. Correct the setting or file that its log mentions, "
                 "such as ssl_ca_file";
}

void
pg_tls_on_failed_reload(struct postgres *pg)
{
    const bool is_new = pg_tls_problem(pg) == NULL;

    pg->tls->refused_ms = pg->tls->retried_ms = uv_now(pg->config.loop);
    if (is_new) {
        pg_log(pg, LOG_LEVEL_WARN, "certificates", "%s", pg_tls_problem(pg));
    }
}

bool
pg_tls_take_retry(struct postgres *pg)
{
    const uint64_t now = uv_now(pg->config.loop);

    if (pg_tls_problem(pg) == NULL || now - pg->tls->retried_ms < RETRY_MS) {
        return false;
    }
    pg->tls->retried_ms = now;
    return true;
}

void
pg_tls_free(struct postgres *pg)
{
    pg_text_free(&pg->tls->server);
    pg_text_free(&pg->tls->cas);
}

void
pg_tls_init(struct postgres *pg)
{
    pg->tls = pg_parts_new_state(pg, sizeof *pg->tls);
}
