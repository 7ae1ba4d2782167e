/*
 * http_head.h - the head of an answer as bytes.
 *
 * Memory: the caller's.
 */
#ifndef HA_NET_HTTP_HEAD_H
#define HA_NET_HTTP_HEAD_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/net/http/http.h"

#define HTTP_STREAM_HEAD_MAX 256

/* The reason phrase of a status, "Unknown" for one that is not used here. */
const char *http_reason(int status);

/*
 * Status line and headers, with a NUL, as snprintf() would: the length is returned also when
 * `size` is too small. The length of the body is told for HEAD as for GET, and is 0 for OPTIONS.
 */
size_t http_format_head(const struct http_answer *answer,
                        enum http_method method,
                        bool is_keep_alive,
                        char *out,
                        size_t size);

/* The head of a 200 whose body ends with the connection; returns its length. */
size_t http_format_stream_head(const char *content_type, char out[HTTP_STREAM_HEAD_MAX]);

#endif
