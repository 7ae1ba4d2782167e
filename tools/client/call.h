/*
 * call.h - the client of the agents' HTTP port: verified TLS, signatures, many calls at once.
 *
 * A call may be several requests. It first asks /hawser/ca when it has to learn the CA (at first,
 * and whenever a certificate does not verify), and before each signature. It never falls back from
 * https to http. It signs with the agent's time, so the own clock may be wrong.
 *
 * Threads: one. Callbacks run inside caller_poll(), and must not start or end calls.
 * Memory:  a call and its result live until call_end(); all are ended before caller_close().
 */
#ifndef HA_TOOLS_CLIENT_CALL_H
#define HA_TOOLS_CLIENT_CALL_H

#include <jansson.h>
#include <poll.h>

#include "trust/requests/http_auth.h"

#define CALL_BODY_MAX ((size_t)4 * 1024 * 1024) /* of an answer, and of one line of a stream */
#define CALL_ERROR_MAX 640
#define CALLER_FDS_MAX 16

struct caller;
struct call;

/* Borrowed until caller_close(), and read at each request: its owner may change it. */
struct caller_config {
    struct http_keys keys;  /* the first one that the agent knows is used */
    const char *ca_file;    /* NULL: the CA is learned from the agents, proven by a key */
    const char *cert_file;  /* a client certificate, or NULL */
    const char *key_file;   /* its key */
    const char *cert_pem;   /* or both of them in one text */
    bool allows_unverified; /* with neither keys nor ca_file: read without verification */
};

/* Copied by call_start(). */
struct call_request {
    const char *url;    /* https://host:port, or http://host:port */
    const char *target; /* path and query; NULL: only /hawser/ca, verified and proven */
    const char *body;   /* NULL: GET; else POST */
    const char *method; /* instead of POST, or NULL; a constant text, which is not copied */
    bool is_signed;
    bool may_stay_unsigned; /* with is_signed: if the agent knows none of the keys */
    bool is_followed;       /* by another one soon: the connection is kept for it */
    long timeout_ms;        /* of the whole call; with on_line, of the silence between two lines */
    /* For an answer that stays open: each line of JSON, borrowed. May be NULL. */
    void (*on_line)(void *data, const json_t *line);
    void *data;
};

struct call_result {
    long status;      /* of HTTP; 0 = none came, or a stream broke */
    json_t *json;     /* or NULL */
    bool is_verified; /* the certificate is of the CA, and names the URL's host */
    bool is_key_unknown;
    int64_t clock_ahead_s;      /* own clock minus the agent's, where that was asked */
    char error[CALL_ERROR_MAX]; /* why there is no JSON; printable ASCII */
};

struct caller *caller_open(const struct caller_config *config);
void caller_close(struct caller *caller);

/*
 * Moves all calls on. Like poll() for `fds` (POLLIN, POLLOUT; may be none), but it also returns
 * early when something happened to a call. Returns how many of `fds` are ready.
 */
int caller_poll(struct caller *caller, struct pollfd *fds, size_t n_fds, int timeout_ms);

struct call *call_start(struct caller *caller, const struct call_request *request);

/* NULL while the call runs. */
const struct call_result *call_result(const struct call *call);

/* Polls until the call has a result. */
const struct call_result *call_wait(struct call *call);

/* Frees a call, finished or not. */
void call_end(struct call *call);

#endif
