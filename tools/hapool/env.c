/*
 * Variables of the gateway container.
 */
#include "tools/hapool/env.h"

#include <stdlib.h>
#include <string.h>

#include "agent/config/spelling.h"

#define FIELD(member) .field = {.size = 0}
#define GATEWAY_FIELD(member) .gateway_field = VARIABLE_FIELD(struct hapool_config, member)
#define THEN(function) .then = NULL
#define BY(function) .by = NULL
static const struct config_variable VARIABLES[] = {
#include "agent/config/variables.def"
    {.name = NULL},
};

const char *
env_get(const char *name)
{
    const char *value = getenv(name);

    return value == NULL || value[0] == 0 ? NULL : spelling_canonical(name, value);
}

int
env_read(enum config_to gateway, struct hapool_config *out, struct err *err)
{
    for (const struct config_variable *v = VARIABLES; v->name != NULL; v++) {
        if ((v->gateways & gateway) == 0) {
            continue;
        }
        const struct config_variable *like =
            variable_find(VARIABLES, v->fallback, strlen(v->fallback));
        const char *value = env_get(v->name);

        if (value != NULL && strpbrk(value, "\r\n") != NULL) {
            return err_set(err,
                           HA_EINVAL,
                           "%s: the value must be a single line. Remove the line break",
                           v->name);
        }
        if (variable_read(
                v, value, out, v->gateway_field, like == NULL ? NULL : &like->gateway_field, err) !=
            HA_OK) {
            return HA_EINVAL;
        }
    }
    return HA_OK;
}

int
env_check_removed(struct err *err)
{
    *err = (struct err){0};
    for (const struct config_variable *v = VARIABLES; v->name != NULL; v++) {
        (void)variable_note_removed(v, getenv(v->name), err);
    }
    return err->code;
}
