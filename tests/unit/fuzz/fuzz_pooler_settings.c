/*
 * Goal:   no value of PGBOUNCER_CONF sets an owned name, or adds a line to the pooler's file.
 * Method: the bytes are the value.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/settings.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct settings_owned owned[] = {{"auth_*", "it is"}, {NULL, NULL}};
    static struct settings settings;
    char *text = len == 0 ? NULL : strndup((const char *)data, len);
    struct err err = {0};

    if (settings_parse("CONF", text, owned, &settings, &err) != HA_OK) {
        REQUIRE(strncmp(err.text, "CONF: ", 6) == 0, "an error names the variable");
    }
    for (unsigned i = 0; i < settings.n; i++) {
        const struct setting *s = &settings.of[i];

        REQUIRE(strncasecmp(s->name, "auth_", 5) != 0, "an owned name is refused");
        REQUIRE(strpbrk(s->name, "\r\n %[=") == NULL && strpbrk(s->value, "\r\n") == NULL,
                "a setting is one line");
    }
    free(text);
    return 0;
}
