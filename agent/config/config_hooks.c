/*
 * Who is notified of events. agent/events judges the directory, the URL and the key.
 */
#include "agent/config/config_internal.h"

#define TIMEOUT_MS 10000
#define TIMEOUT_MS_LEAST 100
#define TIMEOUT_MS_MOST 30000 /* see promotion.c */

int
config_read_hooks(struct config *out, struct err *err)
{
    const char *timeout = config_env("HA_HOOK_TIMEOUT_MS");
    uint64_t ms = TIMEOUT_MS;

    if (config_text("HA_HOOKS", "", out->hooks_dir, sizeof out->hooks_dir, err) != HA_OK ||
        config_secret_text("HA_WEBHOOK_SECRET", &out->webhook_secret, err) != HA_OK ||
        (timeout != NULL &&
         config_parse_number(
             "HA_HOOK_TIMEOUT_MS", timeout, TIMEOUT_MS_LEAST, TIMEOUT_MS_MOST, &ms, err) !=
             HA_OK)) {
        return HA_EINVAL;
    }
    out->hook_timeout_ms = (uint32_t)ms;
    if (out->hooks_dir[0] != 0 && out->hooks_dir[0] != '/') {
        return err_set(
            err, HA_EINVAL, "HA_HOOKS=%s: not absolute; allowed: a path from /", out->hooks_dir);
    }
    /* A URL often contains a token, so no message quotes it. */
    if (config_text("HA_WEBHOOK_URL", "", out->webhook_url, sizeof out->webhook_url, err) !=
        HA_OK) {
        return err_set(err,
                       HA_EINVAL,
                       "HA_WEBHOOK_URL: too long; allowed: less than %zu characters",
                       sizeof out->webhook_url);
    }
    if (out->webhook_url[0] == 0 && out->webhook_secret.len > 0) {
        return err_set(
            err,
            HA_EINVAL,
            "HA_WEBHOOK_SECRET: it has no effect; allowed: together with HA_WEBHOOK_URL");
    }
    if (out->webhook_url[0] != 0 && out->webhook_secret.len == 0) {
        config_warn(out, "requests to HA_WEBHOOK_URL are not signed: there is no webhook secret");
    }
    return HA_OK;
}
