/*
 * Who may use the HTTP port, and how.
 */
#include <stdio.h>
#include <string.h>

#include "agent/config/config_internal.h"
#include "base/names.h"
#include "base/system/address.h"

#define SCOPE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
#define COMMON_NAME_MAX 64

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

/* No address: that is the common name of an agent's own certificate. */
static int
read_names(const char *variable, char out[HTTP_LOGIN_NAMES_MAX], struct err *err)
{
    const char *at = out;
    char address[HA_ADDRESS_MAX];
    char name[COMMON_NAME_MAX + 1];

    if (config_text(variable, "", out, HTTP_LOGIN_NAMES_MAX, err) != HA_OK) {
        return HA_EINVAL;
    }
    for (size_t len; (len = names_next(&at)) > 0; at += len) {
        (void)snprintf(name, sizeof name, "%.*s", (int)len, at);
        if (strspn(name, SCOPE_CHARACTERS "@") != len || address_normalise(name, address)) {
            return err_set(err,
                           HA_EINVAL,
                           "%s: %s is not the name of a client certificate; allowed: 1 to 64 "
                           "letters, digits and -_.@, but no address",
                           variable,
                           name);
        }
    }
    return HA_OK;
}

/* The stack passes STACK and not a default for HA_SCOPE, which an earlier image would refuse. */
static int
read_scope(char out[HA_NAME_MAX], struct err *err)
{
    const char *variable = config_env("HA_SCOPE") != NULL ? "HA_SCOPE" : "STACK";

    if (config_text(variable, "hawser", out, HA_NAME_MAX, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (out[strspn(out, SCOPE_CHARACTERS)] != '\0') {
        return err_set(
            err, HA_EINVAL, "%s=%s: not a name; allowed: letters, digits and -_.", variable, out);
    }
    return HA_OK;
}

int
config_read_http(struct config *out, struct err *err)
{
    const char *networks = config_env("HA_HTTP_NETWORKS");

    if (read_is_required("HA_HTTP_TLS", &out->http_demands.needs_tls, err) != HA_OK ||
        read_is_required("HA_HTTP_CLIENT_CERT", &out->http_demands.needs_certificate, err) !=
            HA_OK ||
        read_names("HA_HTTP_OBSERVERS", out->http_names.observers, err) != HA_OK ||
        read_names("HA_HTTP_OPERATORS", out->http_names.operators, err) != HA_OK ||
        read_scope(out->scope, err) != HA_OK) {
        return HA_EINVAL;
    }
    return config_parse_networks("HA_HTTP_NETWORKS",
                                 networks == NULL ? "" : networks,
                                 out->http_networks,
                                 sizeof out->http_networks,
                                 err);
}
