#include "tools/habackup/backup/option.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/require.h"

#define VARIABLE_MAX 64

const char *
option_get(const char *name)
{
    char variable[VARIABLE_MAX];

    (void)snprintf(variable, sizeof variable, "PGBACKREST_%s", name);
    const char *value = getenv(variable);

    return value == NULL ? "" : value;
}

void
option_set(const char *name, const char *fmt, ...)
{
    char variable[VARIABLE_MAX];
    char *value = NULL;
    va_list values;

    (void)snprintf(variable, sizeof variable, "PGBACKREST_%s", name);
    va_start(values, fmt);
    REQUIRE(vasprintf(&value, fmt, values) >= 0, "there is memory");
    va_end(values);
    REQUIRE((value[0] == '\0' ? unsetenv(variable) : setenv(variable, value, 1)) == 0,
            "there is memory");
    free(value);
}
