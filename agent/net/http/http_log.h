/*
 * http_log.h - whom the HTTP port refused: all are counted, one of each kind a minute is logged.
 *
 * Clock:  passed in.
 * Memory: plain data, the caller's.
 */
#ifndef HA_NET_HTTP_LOG_H
#define HA_NET_HTTP_LOG_H

#include <stdint.h>

#include "agent/net/http/http.h"

struct http_log {
    const struct http_config *config; /* for on_log */
    struct {
        uint64_t n;
        uint64_t next_line_ms;
    } kinds[HTTP_REFUSAL_COUNT];
};

void http_log_refusal(struct http_log *log,
                      uint64_t now_ms,
                      enum http_refusal kind,
                      const char *address,
                      const char *why);

#endif
