/*
 * http_demands.h - what HA_HTTP_TLS and HA_HTTP_CLIENT_CERT demand of a request's connection.
 */
#ifndef HA_NET_HTTP_DEMANDS_H
#define HA_NET_HTTP_DEMANDS_H

#include <stdbool.h>

struct http_request;

struct http_demands {
    bool needs_tls;
    bool needs_certificate; /* and so TLS */
};

/* NULL when the request may go on; else a constant text for its client. */
const char *http_demands_unmet(const struct http_demands *demands,
                               const struct http_request *request);

#endif
