#include "tools/habackup/option.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/require.h"
#include "tools/habackup/task.h"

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
    char value[2 * TASK_PATH_MAX];
    va_list values;

    (void)snprintf(variable, sizeof variable, "PGBACKREST_%s", name);
    va_start(values, fmt);
    (void)vsnprintf(value, sizeof value, fmt, values);
    va_end(values);
    REQUIRE((value[0] == '\0' ? unsetenv(variable) : setenv(variable, value, 1)) == 0,
            "there is memory");
}
