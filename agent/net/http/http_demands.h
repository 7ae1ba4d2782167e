/*
 * http_demands.h - what HA_HTTP_TLS and HA_HTTP_CLIENT_CERT demand of a request's connection.
 */
#ifndef HA_NET_HTTP_DEMANDS_H
#define HA_NET_HTTP_DEMANDS_H

#include <stdbool.h>

#include "base/err.h"

struct http_request;

struct http_demands {
    bool needs_tls;
    bool needs_certificate; /* and so TLS */
};

/* HA_EREFUSED unless the request may go on. */
int http_demands_check(const struct http_demands *demands,
                       const struct http_request *request,
                       struct err *err);

#endif
