/*
 * Texts, lists and the script's variables.
 */
#include <ctype.h>
#include <regex.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "agent/config/config.h"
#include "agent/config/config_value.h"
#include "base/names.h"
#include "base/text.h"
#include "tools/hadeploy/hadeploy.h"

#define TOLD_MAX 50
#define NAME_MAX_BYTES 64

bool
may_tell(bool is_fault)
{
    static unsigned counts[2] = {0};

    if (++counts[is_fault] == TOLD_MAX + 1) {
        TELL("note only the first %d %s are shown", TOLD_MAX, is_fault ? "faults" : "notes");
    }
    return counts[is_fault] <= TOLD_MAX;
}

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

const struct config_variable *
row_of(const char *name)
{
    size_t n;

    for (const struct config_variable *v = config_variables(&n); n > 0; n--, v++) {
        if (strcmp(v->name, name) == 0) {
            return v;
        }
    }
    return NULL;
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

/* A pattern is compiled once, because that costs far more than a line of a file. */
bool
matches(const char *text, const char *pattern)
{
    static struct known {
        struct known *next;
        const char *pattern;
        regex_t compiled;
        bool is_valid;
    } * all;
    struct known *k = all;

    while (k != NULL && strcmp(k->pattern, pattern) != 0) {
        k = k->next;
    }
    if (k == NULL) {
        k = malloc(sizeof *k);
        REQUIRE(k != NULL, "memory");
        *k = (struct known){.next = all, .pattern = format("%s", pattern)};
        k->is_valid = regcomp(&k->compiled, pattern, REG_EXTENDED | REG_NOSUB) == 0;
        all = k;
    }
    return k->is_valid && regexec(&k->compiled, text, 0, NULL, 0) == 0;
}

const char *
nearest(const char *name, size_t limit, const char *list)
{
    const size_t name_len = strlen(name);
    const char *found = NULL;
    char upper[NAME_MAX_BYTES] = "";
    char item[NAME_MAX_BYTES];

    if (name_len >= sizeof upper) {
        return NULL;
    }
    for (size_t i = 0; i < name_len; i++) {
        upper[i] = (char)toupper((unsigned char)name[i]);
    }
    for (size_t len; (len = names_next(&list)) > 0; list += len) {
        (void)snprintf(item, sizeof item, "%.*s", (int)len, list);
        const size_t distance = text_distance(upper, name_len, item);

        if (distance < limit + (found == NULL)) {
            limit = distance;
            found = format("%s", item);
        }
    }
    return found;
}
