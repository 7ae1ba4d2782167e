#include "agent/net/http/http_demands.h"

#include <string.h>

#include "agent/net/http/http.h"
#include "base/reason.h"

/* The health check learns nothing. Gateways have only a key, with which they sign these. */
static bool
is_open_without_certificate(const char *path)
{
    static const char *const PATHS[] = {"/liveness",
                                        "/hawser/ca",
                                        "/hawser/certificate",
                                        "/hawser/logins",
                                        "/hawser/stream",
                                        "/hawser/probe",
                                        "/hawser/quiet"};

    for (size_t i = 0; i < HA_COUNT_OF(PATHS); i++) {
        if (strcmp(PATHS[i], path) == 0) {
            return true;
        }
    }
    return false;
}

int
http_demands_check(const struct http_demands *demands,
                   const struct http_request *request,
                   struct err *err)
{
    if (demands->needs_tls && !request->is_tls) {
        return reason_refuse(err, REASON_TLS_REQUIRED, "HA_HTTP_TLS=required: use https://");
    }
    if (demands->needs_certificate && request->client_name[0] == '\0' &&
        !(request->is_tls && is_open_without_certificate(request->path))) {
        return reason_refuse(
            err,
            REASON_CERTIFICATE_REQUIRED,
            "HA_HTTP_CLIENT_CERT=required: use https:// and a valid client certificate of a CA "
            "in the agent's HA_TLS_CA_FILE");
    }
    return HA_OK;
}
