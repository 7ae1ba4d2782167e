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
#include "tools/hapool/pgpool/request.h"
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

bool
lookup_is_on(void)
{
    return passfile != NULL;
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
log_in(SSL *ssl)
{
    static const char START[] = "\0\3\0\0database\0postgres\0application_name\0hapool-lookup\0"
                                "hawser.standby_reads\0any\0statement_timeout\00011s\0user";
    struct pooler_login own;
    struct scram_keys keys;
    struct scram x;
    struct talk m;

    read_own_login(&own);
    memcpy(m.body, START, sizeof START);
    const int len = snprintf(m.body + sizeof START,
                             sizeof m.body - sizeof START,
                             "%s%c" GATEWAY_LOOKUP_SETTING "%c%s%c",
                             own.user,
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

void
lookup_verifier(SSL *server, struct scram_verifier *out)
{
    static const char QUERY[] =
        "SELECT passwd FROM pg_catalog." POOLER_LOOKUP
        "(pg_catalog.current_setting('" GATEWAY_LOOKUP_SETTING "')::pg_catalog.name)";
    struct talk m;

    talk_limit(LOOKUP_MS);
    const int fd = connect_beside(server);
    SSL *ssl = begin_tls(SSL_get_SSL_CTX(server), fd);

    log_in(ssl);
    talk_write(ssl, 'Q', QUERY, sizeof QUERY);
    if (!talk_read_result(ssl, "SKN", &m) || !talk_read_result(ssl, "TCSN", &m)) {
        talk_pass_error(&m);
    }
    if (!scram_read_verifier(m.body, out)) {
        *out = (struct scram_verifier){0};
    }
    /* The server closes after it has freed the slot, which must not count against the client. */
    talk_write(ssl, 'X', "", 0);
    (void)talk_read(ssl, &m);
    talk_limit(0);
    openssl_free(ssl);
    (void)close(fd);
}
