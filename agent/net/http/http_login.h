/*
 * http_login.h - a role without a signature, for clients that cannot sign: curl, Ansible, and tools
 * that were made for Patroni.
 *
 * There are two ways, both over TLS only: basic authentication, with a role as the user and its
 * secret as the password; or a verified client certificate whose name is listed for a role. Neither
 * gives more than operator. A browser sends both by itself, so neither counts in a request that
 * another site has caused. Decision 35 gives the reasons.
 *
 * Memory: allocates nothing; the decoded password is wiped.
 */
#ifndef HA_NET_HTTP_LOGIN_H
#define HA_NET_HTTP_LOGIN_H

#include <stdbool.h>

#include "trust/requests/http_auth.h"

#define HTTP_LOGIN_NAMES_MAX 1024

struct http_request;

/* HA_HTTP_OBSERVERS and HA_HTTP_OPERATORS: common names, with commas or blanks between. */
struct http_login_names {
    char observers[HTTP_LOGIN_NAMES_MAX];
    char operators[HTTP_LOGIN_NAMES_MAX];
};

/* The request has basic authentication; or no Authorization header, and a listed certificate. */
bool http_login_is_offered(const struct http_login_names *names,
                           const struct http_request *request);

/*
 * Checks a login that is offered. HA_OK: `*key` has the client's role, observer or operator, which
 * the caller compares with `needed`; for a certificate its id is "". HA_EAUTH: wrong user or
 * password. HA_EREFUSED: no login counts here, and the password was not looked at. The text never
 * quotes the request.
 */
int http_login_check(const struct http_keys *keys,
                     const struct http_login_names *names,
                     const struct http_request *request,
                     enum http_role needed,
                     const struct http_key **key,
                     struct err *err) HA_MUST_CHECK;

/* The header line with which a 401 asks for basic authentication; NULL where it must not ask. */
const char *http_login_challenge(const struct http_request *request);

#endif
