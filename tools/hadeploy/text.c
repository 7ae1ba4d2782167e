/*
 * Texts, lists and the script's variables.
 */
#include <regex.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/names.h"
#include "tools/hadeploy/hadeploy.h"

char *
format(const char *fmt, ...)
{
    char *text = NULL;
    va_list args;

    va_start(args, fmt);
    if (vasprintf(&text, fmt, args) < 0) {
        abort();
    }
    va_end(args);
    return text;
}

const char *
get(const char *name)
{
    const char *value = getenv(name);

    return value != NULL ? value : "";
}

void
set(const char *name, const char *value)
{
    (void)setenv(name, value, 1);
    TELL("set %s=%s", name, value);
}

char **
items(const char *list)
{
    char **all = calloc(strlen(list) + 1, sizeof *all);

    REQUIRE(all != NULL, "memory");
    for (size_t n = 0, len; (len = names_next(&list)) > 0; list += len) {
        all[n++] = format("%.*s", (int)len, list);
    }
    return all;
}

bool
matches(const char *text, const char *pattern)
{
    regex_t compiled;

    return regcomp(&compiled, pattern, REG_EXTENDED) == 0 &&
           regexec(&compiled, text, 0, NULL, 0) == 0;
}
