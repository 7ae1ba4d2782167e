/*
 * Asks a server for the verifier of this client's role, over a short connection of the gateway's
 * own role. The client's connection to that server waits for its proof meanwhile.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>

#include "fence/gateway_login.h"
#include "tools/hapool/pgpool/standby/request.h"
#include "trust/secrets/pooler_login.h"

#define LOOKUP_MS 10000

static char port[6];
static const char *passfile;

__attribute__((constructor)) static void
begin(void)
{
    const char *text = getenv(LOOKUP_VARIABLE);

    if (text != NULL && sscanf(text, "%5[0-9]", port) == 1) {
        passfile = strdup(text + strlen(port) + 1); /* Pgpool's title overwrites the environment */
    }
}

/* The certificate of `server` was checked against its address, also behind the relay. */
static int
connect_beside(SSL *server)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    char *address = X509_VERIFY_PARAM_get1_ip_asc(SSL_get0_param(server));
    struct addrinfo *to = NULL;

    if (address == NULL || getaddrinfo(address, port, &hints, &to) != 0) {
        talk_break_off();
    }
    const int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    client_bound_waits(fd);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    (void)preload_connect(fd, to->ai_addr, to->ai_addrlen); /* send() waits on, or fails */
    freeaddrinfo(to);
    OPENSSL_free(address);
    return fd;
}

static SSL *
begin_tls(SSL_CTX *context, int fd)
{
    const uint32_t request[2] = {htonl(sizeof request), htonl(SSL_REQUEST)};
    SSL *ssl = SSL_new(context);
    char answer = 0;

    while (send(fd, request, sizeof request, MSG_NOSIGNAL) < 0) {
        talk_require(talk_should_retry(-1));
    }
    while (recv(fd, &answer, 1, 0) < 0) {
        talk_require(talk_should_retry(-1));
    }
    talk_require(answer == 'S' && ssl != NULL && SSL_set_fd(ssl, fd) == 1);
    for (errno = 0; !tls_connect(ssl); errno = 0) {
        talk_require(talk_should_retry(-1));
    }
    return ssl;
}

/* The file is read each time, because the pooler's secret can be rotated. */
static void
read_own_login(struct pooler_login *out)
{
    FILE *f = fopen(passfile, "re");

    if (f == NULL || fscanf(f, "*:*:*:%22[^:]:%64s", out->user, out->password) != 2) {
        talk_break_off();
    }
    (void)fclose(f);
}

/* The client's role is a startup parameter, which needs no quoting. The server's own timeout frees
 * the connection slot of a look-up that waits for a lock. */
static void
log_in(SSL *ssl, const char *database)
{
    static const char START[] = "\0\3\0\0application_name\0hapool-lookup\0"
                                "hawser.standby_reads\0any\0statement_timeout\00011s\0user";
    struct pooler_login own;
    struct scram_keys keys;
    struct scram x;
    struct talk m;

    read_own_login(&own);
    memcpy(m.body, START, sizeof START);
    const int len = snprintf(m.body + sizeof START,
                             sizeof m.body - sizeof START,
                             "%s%cdatabase%c%s%c" GATEWAY_LOOKUP_SETTING "%c%s%c",
                             own.user,
                             0,
                             0,
                             database,
                             0,
                             0,
                             startup_role(),
                             0);

    talk_write(ssl, 0, m.body, sizeof START + (size_t)len + 1);
    talk_require(talk_read_request(ssl, &m) == AUTH_SASL);
    talk_require(scram_derive(own.password, talk_begin_scram(ssl, &x), &keys));
    talk_end_scram(ssl, &x, &keys);
    OPENSSL_cleanse(&own, sizeof own);
    OPENSSL_cleanse(&keys, sizeof keys);
}

/* Like talk_read_result(). */
static bool
ask_database(SSL *server, const char *database, struct talk *value)
{
    static const char QUERY[] =
        "SELECT passwd FROM pg_catalog." POOLER_LOOKUP
        "(pg_catalog.current_setting('" GATEWAY_LOOKUP_SETTING "')::pg_catalog.name)";
    const int fd = connect_beside(server);
    SSL *ssl = begin_tls(SSL_get_SSL_CTX(server), fd);
    struct talk rest;

    log_in(ssl, database);
    bool is_answered = talk_read_result(ssl, "SKN", value);

    if (is_answered) {
        talk_write(ssl, 'Q', QUERY, sizeof QUERY);
        is_answered = talk_read_result(ssl, "TCSN", value);
        talk_write(ssl, 'X', "", 0);
    }
    while (talk_read(ssl, &rest) != 0) {
        /* The server closes after freeing the slot, which must not count against the client. */
    }
    openssl_free(ssl);
    (void)close(fd);
    return is_answered;
}

/* One database that is gone, or closed, keeps no application out of the others. */
void
lookup_verifier(SSL *server, struct scram_verifier *out)
{
    struct talk m;

    talk_note_lookup(true);
    talk_limit(LOOKUP_MS);
    if (!ask_database(server, "postgres", &m) &&
        (m.n == 0 || !ask_database(server, "template1", &m))) {
        talk_pass_error(&m);
    }
    talk_limit(0);
    talk_note_lookup(false);
    if (!scram_read_verifier(m.body, out)) {
        *out = (struct scram_verifier){0};
    }
}
