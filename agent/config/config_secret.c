/*
 * Which secrets an agent must have.
 */
#include "agent/config/config_internal.h"

#include <stdio.h>
#include <string.h>

static void
warn(void *config, const char *text)
{
    config_warn(config, "%s", text);
}

int
config_read_secrets(struct config *out, struct err *err)
{
    const bool is_database = out->core.kind == MEMBER_DATABASE;
    const int rc = config_env_secrets(&out->secrets, SECRETS_ALL, err);

    if (rc != HA_OK) {
        return rc;
    }
    if (out->secrets.of[is_database ? SECRET_SUPERUSER : SECRET_CLUSTER].n == 0) {
        return err_set(err,
                       HA_EINVAL,
                       "POSTGRES_PASSWORD_FILE is not set. Set it to the path of a file with the "
                       "superuser's password, which must be the same on every member%s",
                       is_database ? "" : " (or HA_CLUSTER_SECRET_FILE, on a witness)");
    }
    secrets_warn(&out->secrets, warn, out);
    return HA_OK;
}

static int
print_secret(enum secret_purpose purpose, struct err *err)
{
    struct secrets secrets;
    int rc = config_env_secrets(&secrets, SECRET_BIT(purpose), err);

    /* `hawser rotate` has a new value judged here. A derived one is printed even if its source is
     * weak, because the gateways need it. */
    if (secrets.of[purpose].is_given) {
        rc = secrets_judge(&secrets, err);
        (void)secret_text_unmark(&secrets.of[purpose].generations[SECRET_USED]);
    }
    if (rc == HA_OK && secrets.of[purpose].n == 0) {
        rc = err_set(err,
                     HA_EINVAL,
                     "%s_FILE is not set, and there is no other secret to derive it from. Set it "
                     "to the path of a file that contains this secret",
                     secrets_variable(purpose));
    } else if (rc == HA_OK &&
               (puts(secrets_used(&secrets, purpose)->bytes) < 0 || fflush(stdout) != 0)) {
        rc = err_set(err, HA_EIO, "cannot write to standard output");
    }
    secrets_wipe(&secrets);
    return rc;
}

int
config_print_secret(const char *name)
{
    struct err err = {0};

    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        if (strcmp(name, secrets_name((enum secret_purpose)p)) != 0) {
            continue;
        }
        if (print_secret((enum secret_purpose)p, &err) == HA_OK) {
            return 0;
        }
        fprintf(stderr, "haagent: %s\n", err.text);
        return 1;
    }
    fprintf(
        stderr, "haagent: --secret %.40s: there is no secret with that name. Use one of:", name);
    for (unsigned p = 0; p < SECRET_COUNT; p++) {
        fprintf(stderr, " %s", secrets_name((enum secret_purpose)p));
    }
    fprintf(stderr, "\n");
    return 2;
}
