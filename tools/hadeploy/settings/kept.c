/*
 * The variables of a deployment without secrets, as the Swarm keeps them for the other managers.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/config/config.h"
#include "base/envfile.h"
#include "store/document/document_mask.h"
#include "tools/hadeploy/hadeploy.h"

static const char *kept = "";

/* A webhook's URL is often its own credential. Nothing is known of an init script's variables.
 * HAWSER_SECRETS has only names. */
bool
may_be_secret(const char *name, const char *value)
{
    const size_t size = 8 * strlen(value) + 64;
    char *masked = malloc(size);

    REQUIRE(masked != NULL, "memory");
    document_mask_text(value, masked, size);
    const bool has_its_shape = strcmp(masked, value) != 0 && strcmp(name, "HAWSER_SECRETS") != 0;

    free(masked);
    return has_its_shape || strcmp(name, "HA_WEBHOOK_URL") == 0 ||
           (row_of(name) == NULL &&
            (envfile_is_secret(name) || !matches(name, "^(HA|PGBACKREST|WALG|AWS)_")));
}

/* The first way to write the value that is read back as the same. */
const char *
line_for_file(const char *name, const char *value)
{
    static const char *const QUOTES[] = {"", "'", "\""};

    for (size_t i = matches(value, "^ | $|\\$") ? 1 : 0; i <= HA_COUNT_OF(QUOTES); i++) {
        const char *quote = QUOTES[i % HA_COUNT_OF(QUOTES)];
        const char *text = format("%s%s%s", quote, value, quote);
        char *back = format("%s", text);
        struct err err;

        if (strpbrk(value, "\r\n") == NULL &&
            envfile_unquote(back, envfile_is_verbatim(name), &err) == HA_OK &&
            strcmp(back, value) == 0) {
            return format("%s=%s", name, text);
        }
    }
    return NULL;
}

void
keep_variable(const char *name, const char *value)
{
    const char *line = may_be_secret(name, value) ? NULL : line_for_file(name, value);

    if (line == NULL) {
        line = format("# %s is left out, because it may be a secret. Set it again here.", name);
    }
    kept = format("%s%s\n", kept, line);
}

const char *
keep_settable(void)
{
    size_t n;

    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (v->why_not == NULL && *env_get(v->name) != '\0') {
            keep_variable(v->name, env_get(v->name));
        }
    }
    return kept;
}
