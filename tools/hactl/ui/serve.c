/*
 * hactl ui: serves the status page on loopback, to the browser that opens a one-time link.
 *
 * The link /TOKEN redirects to /KEY/ui, and the page's relative URLs keep the key. There is no
 * cookie, because a browser would send it to every other port of this machine too.
 * docs/internals/threat-model.md has the other reasons.
 */
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "agent/ui/ui.h"
#include "base/memory.h"
#include "tools/hactl/common/environment.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/ui/relay.h"
#include "tools/hactl/verbs.h"

/* Not "localhost": a browser tries ::1 first, where another user could listen. */
#define LOOPBACK "127.0.0.1"
#define FIRST_PORT 20000 /* the range ends below the ports of outgoing connections */
#define N_PORTS 10000
#define PORT_TRIES 20
#define CODE_LEN (HTTP_AUTH_NONCE_SIZE - 1)

struct session {
    const struct context *c;
    struct relay relay;
    struct http_server *server;
    uv_timer_t timeout;
    char token[HTTP_AUTH_NONCE_SIZE];
    char key[HTTP_AUTH_NONCE_SIZE];
    bool is_token_used;
};

/* What follows /CODE in the path, or NULL. */
static const char *
path_after(const char *code, const char *path)
{
    return strlen(path) > CODE_LEN && CRYPTO_memcmp(path + 1, code, CODE_LEN) == 0
               ? path + 1 + CODE_LEN
               : NULL;
}

/* A website can make its own name resolve to loopback, or send a request from its own origin. Any
 * port is accepted, because a tunnel may begin at another one. */
static bool
is_from_own_page(const struct http_request *request)
{
    const char *host = http_request_header(request, "Host");
    const char *origin = http_request_header(request, "Origin");
    char name[16];

    if (host == NULL) {
        return false;
    }
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(host, ":"), host);
    return (strcmp(name, LOOPBACK) == 0 || strcmp(name, "localhost") == 0) &&
           (origin == NULL ||
            (strncmp(origin, "http://", 7) == 0 && strcmp(origin + 7, host) == 0));
}

static void
refuse(struct http_exchange *exchange, const char *text)
{
    http_answer(exchange,
                &(struct http_answer){.status = 403,
                                      .content_type = "text/plain; charset=utf-8",
                                      .body = text,
                                      .body_len = strlen(text)});
}

static void
sign_in(struct session *s, struct http_exchange *exchange)
{
    char location[32 + CODE_LEN];

    if (s->is_token_used) {
        refuse(exchange,
               "This link works only once, and it has already been used.\nTo sign out every "
               "browser and get a new link, stop the command with Ctrl-C, and run it again.\n");
        return;
    }
    s->is_token_used = true;
    (void)snprintf(location, sizeof location, "Location: /%s/ui\r\n", s->key);
    http_answer(exchange, &(struct http_answer){.status = 302, .headers = location});
    (void)fputs("A browser has signed in.\n", s->c->err);
}

static void
on_request(void *data, const struct http_request *request, struct http_exchange *exchange)
{
    struct session *s = data;
    const char *path = path_after(s->key, request->path);

    if (!is_from_own_page(request)) {
        refuse(exchange, "Only the status page at " LOOPBACK " may send requests to this port.\n");
    } else if (request->method == HTTP_METHOD_GET && path_after(s->token, request->path) != NULL) {
        sign_in(s, exchange);
    } else if (path == NULL) {
        refuse(exchange, "You are not signed in. Open the complete link from your terminal.\n");
    } else if (strncmp(path, "/ui", 3) == 0) {
        const struct http_answer file = ui_answer(path);

        http_answer(exchange, &file);
    } else {
        relay_request(&s->relay, path, request, exchange);
    }
}

static void
on_timeout(uv_timer_t *timer)
{
    const struct session *s = timer->data;

    http_close(s->server, NULL, NULL);
    uv_close((uv_handle_t *)timer, NULL);
}

/* The port is random by default. Another user who had listened on a known port before could have
 * left a service worker in the browser, which would see the link. */
static int
listen_on_loopback(struct session *s, uv_loop_t *loop, uint16_t *port, struct err *err)
{
    /* Requests wait while the relay blocks. */
    static const struct http_limits LIMITS = {.head_ms = 2 * CLIENT_POST_MS,
                                              .body_ms = 2 * CLIENT_POST_MS,
                                              .write_ms = 2 * CLIENT_POST_MS};
    const uint16_t wanted = s->c->options.port;
    struct http_config config = {
        .loop = loop, .host = LOOPBACK, .limits = &LIMITS, .data = s, .on_request = on_request};
    int rc = HA_EBUSY;

    for (int i = 0; rc == HA_EBUSY && i < (wanted != 0 ? 1 : PORT_TRIES); i++) {
        *port = config.port =
            wanted != 0 ? wanted : (uint16_t)(FIRST_PORT + arc4random_uniform(N_PORTS));
        rc = http_open(&config, &s->server, err);
    }
    return rc;
}

static void
print_link(const struct session *s, unsigned port)
{
    FILE *out = s->c->out;
    char destination[256];
    char ssh[sizeof destination + 64];
    char link[32 + CODE_LEN];
    const bool is_remote = environment_ssh_destination(destination, sizeof destination);

    (void)snprintf(link, sizeof link, "http://" LOOPBACK ":%u/%s", port, s->token);
    (void)snprintf(
        ssh, sizeof ssh, "ssh -N -L " LOOPBACK ":%u:" LOOPBACK ":%u %s", port, port, destination);
    if (s->c->options.is_json) {
        render_json_new(json_pack("{s:s, s:s?}", "link", link, "ssh", is_remote ? ssh : NULL), out);
    } else {
        if (is_remote) {
            (void)fprintf(out,
                          "On your own computer, start an SSH tunnel in another terminal. If you "
                          "log in to\nthis machine with another address, use that address.\n\n"
                          "  %s\n\n",
                          ssh);
        }
        (void)fprintf(out,
                      "Open this link in your browser. It signs you in, and works only once.\n\n"
                      "  %s\n\nThe status page works until you press Ctrl-C here.\n",
                      link);
    }
    (void)fflush(out);
}

/* With a secret and https://, the client accepts an answer only from a verified agent. */
static int
check_protection(const struct agents *agents, struct err *err)
{
    for (size_t i = 0; i < agents->n; i++) {
        if (strncmp(agents->urls[i], "https://", 8) != 0) {
            return err_set(err,
                           HA_EINVAL,
                           "%s: the status page would receive your settings without encryption. "
                           "Use https:// instead",
                           agents->urls[i]);
        }
    }
    return client_check_secret(agents, err);
}

static enum exit_status
serve(const struct context *c)
{
    struct session s = {.c = c, .relay.agents = &c->agents};
    uv_loop_t *loop = MUST(uv_default_loop());
    struct err err = {0};
    uint16_t port = 0;

    if (listen_on_loopback(&s, loop, &port, &err) != HA_OK) {
        named_fprintf(c->err, "hactl: %s. Choose another port with --port\n", err.text);
        return EXIT_NO;
    }
    if (c->options.timeout_ms > 0) {
        (void)uv_timer_init(loop, &s.timeout);
        s.timeout.data = &s;
        (void)uv_timer_start(&s.timeout, on_timeout, (uint64_t)c->options.timeout_ms, 0);
    }
    http_auth_nonce(s.token);
    http_auth_nonce(s.key);
    print_link(&s, port);
    (void)uv_run(loop, UV_RUN_DEFAULT);
    return EXIT_YES;
}

enum exit_status
verb_ui(struct context *c)
{
    struct answers answers;
    struct err err = {0};

    if (check_protection(&c->agents, &err) != HA_OK) {
        named_fprintf(c->err, "hactl: %s\n", err.text);
        return EXIT_USAGE;
    }
    client_ask_all(&c->agents, "/hawser/status", &answers);
    const enum exit_status status =
        picture_best(&answers) != NULL ? EXIT_YES : hactl_unreachable(c, &answers);

    answers_free(&answers);
    return status == EXIT_YES ? serve(c) : status;
}
