/*
 * Texts and the script's variables.
 */
#include <ctype.h>
#include <openssl/sha.h>
#include <regex.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "agent/config/config.h"
#include "agent/config/config_value.h"
#include "base/command_name.h"
#include "base/names.h"
#include "base/text.h"
#include "tools/hadeploy/hadeploy.h"

#define NAME_MAX_BYTES 64

char *
format(const char *fmt, ...)
{
    char *text = NULL;
    va_list args;

    va_start(args, fmt);
    if (vasprintf(&text, named_format(fmt), args) < 0) {
        abort();
    }
    va_end(args);
    return text;
}

const char *
env_get(const char *name)
{
    const char *value = getenv(name);

    return value != NULL ? value : "";
}

const char *
text_or(const char *text, const char *otherwise)
{
    return *text != '\0' ? text : otherwise;
}

const char *
env_get_or(const char *name, const char *otherwise)
{
    return text_or(env_get(name), otherwise);
}

const char *
default_of(const char *name)
{
    const struct config_variable *row = row_of(name);

    REQUIRE(row != NULL, "variables.def has the variable");
    return text_or(row->preset != NULL ? row->preset : "", row->fallback);
}

const char *
env_or_preset(const char *name)
{
    const struct config_variable *row = row_of(name);

    return env_get_or(name, row != NULL && row->preset != NULL ? default_of(name) : "");
}

unsigned long
env_number(const char *name)
{
    return strtoul(env_get_or(name, default_of(name)), NULL, 10);
}

bool
env_is_set(const char *name)
{
    return *env_get(name) != '\0';
}

bool
env_equals(const char *name, const char *value)
{
    return same(env_get(name), value);
}

void
env_set(const char *name, const char *value)
{
    (void)setenv(name, value, 1);
}

bool
same(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static const char *
converted(const char *text, int (*convert)(int))
{
    char *copy = format("%s", text);

    for (char *at = copy; *at != '\0'; at++) {
        *at = (char)convert((unsigned char)*at);
    }
    return copy;
}

const char *
in_capitals(const char *text)
{
    return converted(text, toupper);
}

const char *
in_small_letters(const char *text)
{
    return converted(text, tolower);
}

const char *
doubled(const char *text, char c)
{
    char *copy = calloc(2 * strlen(text) + 1, 1);

    REQUIRE(copy != NULL, "memory");
    for (char *to = copy; *text != '\0'; text++) {
        *to++ = *text;
        if (*text == c) {
            *to++ = c;
        }
    }
    return copy;
}

const char *
of_stack(const char *name)
{
    return format("%s_%s", env_get("STACK"), name);
}

const char *
sum_of(const char *first, const char *bytes, size_t size)
{
    const size_t len = strlen(first);
    unsigned char *all = malloc(len + size + 1);
    unsigned char s[SHA256_DIGEST_LENGTH];

    REQUIRE(all != NULL, "memory");
    memcpy(all, first, len);
    memcpy(all + len, bytes, size);
    (void)SHA256(all, len + size, s);
    free(all);
    return format("%02x%02x%02x%02x%02x%02x", s[0], s[1], s[2], s[3], s[4], s[5]);
}

const char *
text_at(const json_t *array, size_t i)
{
    const char *text = json_string_value(json_array_get(array, i));

    return text != NULL ? text : "";
}

const char *
text_of(const json_t *facts, const char *name)
{
    const char *value = json_string_value(json_object_get(facts, name));

    return value != NULL ? value : "";
}

void
put_text(json_t *object, const char *name, const char *value)
{
    (void)json_object_set_new_nocheck(object, name, json_string_nocheck(value));
}

json_t *
below(const json_t *json, const char *path)
{
    char *rest = format("%s", path);
    json_t *found = json_object_get(json, strsep(&rest, "."));

    while (rest != NULL) {
        found = json_object_get(found, strsep(&rest, "."));
    }
    return found;
}

json_t **
elements(const json_t *array)
{
    json_t **all = calloc(json_array_size(array) + 1, sizeof(void *));

    REQUIRE(all != NULL, "memory");
    for (size_t i = 0; i < json_array_size(array); i++) {
        all[i] = json_array_get(array, i);
    }
    return all;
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
