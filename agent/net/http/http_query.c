#include <strings.h>

#include "agent/net/http/http.h"
#include "base/system/url.h"

bool
http_query_get(const char *query, const char *key, char *out, size_t size)
{
    return url_query_get(query, key, true, out, size);
}

const char *
http_request_header(const struct http_request *request, const char *name)
{
    for (size_t i = 0; i < request->n_headers; i++) {
        if (strcasecmp(request->headers[i].name, name) == 0) {
            return request->headers[i].value;
        }
    }
    return NULL;
}
