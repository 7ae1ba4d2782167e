#include "agent/api/failover/api_conditions.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "base/system/address.h"

const struct picture_member *
conditions_member(const struct picture *p, const char *who)
{
    const struct picture_member *found = NULL;
    char address[HA_ADDRESS_MAX] = "";
    const bool is_address = address_normalise(who, address);
    size_t n = 0;

    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        if (is_address ? strcmp(m->address, address) == 0 : strcmp(m->name, who) == 0) {
            found = m;
            n++;
        }
    }
    return n == 1 ? found : NULL;
}

/* null and "" are the same as leaving a key out. NULL: the value is no text. */
static const char *
optional_text(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);

    return value == NULL || json_is_null(value) ? "" : json_string_value(value);
}

int
conditions_read(const json_t *object, struct restart_conditions *out, struct err *err)
{
    const json_t *pending = json_object_get(object, "restart_pending");
    const char *pending_text = optional_text(object, "restart_pending");
    const char *version = optional_text(object, "postgres_version");
    const char *role = optional_text(object, "role");

    *out = (struct restart_conditions){0};
    if (role != NULL && strcmp(role, "master") == 0) {
        role = "primary";
    }
    if (role == NULL ||
        (role[0] != '\0' && strcmp(role, "primary") != 0 && strcmp(role, "replica") != 0)) {
        return err_set(err, HA_EINVAL, "role must be primary or replica");
    }
    if (version == NULL || (version[0] != '\0' && conditions_version(version) == 0)) {
        return err_set(err, HA_EINVAL, "postgres_version must be a version such as 15.4");
    }
    /* Patroni's own tests send the text "True". */
    out->is_pending =
        json_is_true(pending) || (pending_text != NULL && strcmp(pending_text, "True") == 0);
    if (!out->is_pending && pending != NULL && !json_is_false(pending) && !json_is_null(pending)) {
        return err_set(err, HA_EINVAL, "restart_pending must be true or false");
    }
    (void)snprintf(out->role, sizeof out->role, "%s", role);
    (void)snprintf(out->version, sizeof out->version, "%s", version);
    return HA_OK;
}

void
conditions_put(json_t *object, const struct restart_conditions *conditions)
{
    if (conditions->role[0] != '\0') {
        put_text(object, "role", conditions->role);
    }
    if (conditions->version[0] != '\0') {
        put_text(object, "postgres_version", conditions->version);
    }
    if (conditions->is_pending) {
        put_bool(object, "restart_pending", true);
    }
}
