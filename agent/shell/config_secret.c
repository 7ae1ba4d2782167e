/*
 * Which secrets an agent must have.
 */
#include "agent/shell/config_internal.h"

static void
warn(void *config, const char *text)
{
    config_warn(config, "%s", text);
}

int
config_read_secrets(struct config *out, struct err *err)
{
    const bool is_database = out->core.kind == MEMBER_DATABASE;
    const int rc = config_env_secrets(&out->secrets, err);

    if (rc != HA_OK) {
        return rc;
    }
    if (out->secrets.of[is_database ? SECRET_SUPERUSER : SECRET_CLUSTER].n == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "POSTGRES_PASSWORD_FILE is not set; allowed: the path of a file with the "
                       "superuser's password, the same on every member%s",
                       is_database ? "" : " (or HA_CLUSTER_SECRET_FILE, on a witness)");
    }
    secrets_warn(&out->secrets, warn, out);
    return HA_OK;
}
