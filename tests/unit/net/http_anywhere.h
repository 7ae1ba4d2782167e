/*
 * http_anywhere.h - an HTTP server of a test, on a port that nobody else uses.
 */
#ifndef HA_TESTS_UNIT_HTTP_ANYWHERE_H
#define HA_TESTS_UNIT_HTTP_ANYWHERE_H

#include <unistd.h>

#include "agent/net/http/http.h"

/* Sets config->port. Other tests may run on this machine, so ports are tried in turn. */
static inline int
http_open_anywhere(struct http_config *config, struct http_server **out)
{
    struct err err = {0};
    int rc;

    config->port = (uint16_t)(20000 + getpid() % 10000);
    do {
        config->port++;
        rc = http_open(config, out, &err);
    } while (rc == HA_EBUSY);
    return rc;
}

#endif
