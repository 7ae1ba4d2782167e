/*
 * Who may use the HTTP port, and how.
 */
#include "agent/shell/config_internal.h"

static int
read_is_required(const char *name, bool *out, struct err *err)
{
    static const char *const CHOICES[] = {"optional", "required", NULL};
    const char *value = config_env(name);
    uint8_t choice = 0;
    const int rc = value == NULL ? HA_OK : config_parse_choice(name, value, CHOICES, &choice, err);

    *out = choice == 1;
    return rc;
}

int
config_read_http(struct config *out, struct err *err)
{
    const char *networks = config_env("HA_HTTP_NETWORKS");

    if (read_is_required("HA_HTTP_TLS", &out->http_demands.needs_tls, err) != HA_OK ||
        read_is_required("HA_HTTP_CLIENT_CERT", &out->http_demands.needs_certificate, err) !=
            HA_OK) {
        return HA_EINVAL;
    }
    return config_parse_networks("HA_HTTP_NETWORKS",
                                 networks == NULL ? "" : networks,
                                 out->http_networks,
                                 sizeof out->http_networks,
                                 err);
}
