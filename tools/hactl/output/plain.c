#include "tools/hactl/output/plain.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/require.h"
#include "tools/hactl/common/picture.h"

#define DIGITS "0123456789"
#define NAME_CHARACTERS DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ._-"
#define TIME_SHAPE "0000-00-00T00:00:00"

/* Of the time in UTC with which `text` begins, or 0. */
static size_t
time_length(const char *text)
{
    size_t len = 0;

    for (; TIME_SHAPE[len] != 0; len++) {
        if (TIME_SHAPE[len] == '0' ? !isdigit((unsigned char)text[len])
                                   : text[len] != TIME_SHAPE[len]) {
            return 0;
        }
    }
    len += text[len] == '.' ? 1 + strspn(text + len + 1, DIGITS) : 0;
    return text[len] == 'Z' ? len + 1 : strncmp(text + len, "+00:00", 6) == 0 ? len + 6 : 0;
}

const char *
plain_time(const char *text, char out[PLAIN_TIME_MAX])
{
    if (time_length(text) == 0) {
        return text;
    }
    (void)snprintf(out, PLAIN_TIME_MAX, "%.19sZ", text);
    return out;
}

const char *
plain_name(const json_t *picture, const char *address)
{
    const json_t *members = json_object_get(picture, "members");
    const char *name = picture_text(picture_member(picture, address), "name");
    size_t n_bearers = 0;

    for (size_t i = 0; i < json_array_size(members); i++) {
        n_bearers += strcmp(picture_text(json_array_get(members, i), "name"), name) == 0;
    }
    const bool is_word =
        isalnum((unsigned char)name[0]) && name[strspn(name, NAME_CHARACTERS)] == 0;

    return is_word && n_bearers == 1 ? name : address;
}

/* Of the " (rule 123)" with which `text` begins, or 0. */
static size_t
rule_length(const char *text)
{
    const size_t len = strncmp(text, " (rule ", 7) == 0 ? 7 + strspn(text + 7, DIGITS) : 0;

    return len > 7 && text[len] == ')' ? len + 1 : 0;
}

/* If `text` begins with a member's address, prints its name, and returns how much that replaces.
 * An address with a port or a mask is no member's. */
static size_t
print_member(const json_t *picture, const char *text, FILE *to)
{
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *address = picture_text(json_array_get(members, i), "address");
        const size_t len = strlen(address);
        char again[80];

        if (len == 0 || strncmp(text, address, len) != 0) {
            continue;
        }
        const char *after = text + len + (text[len] == '.' || text[len] == ':');
        const char *name = plain_name(picture, address);

        if (strchr(" ,;)'\n\x1b", *after) == NULL) {
            continue;
        }
        (void)fputs(name, to);
        (void)snprintf(again, sizeof again, " (%s)", name);
        return len + (strncmp(text + len, again, strlen(again)) == 0 ? strlen(again) : 0);
    }
    return 0;
}

/* Prints what stands for the beginning of `text`, and returns how much of it that was. */
static size_t
print_part(const json_t *picture, const char *text, bool begins_word, FILE *to)
{
    size_t len = rule_length(text);
    char when[PLAIN_TIME_MAX];

    if (len == 0 && begins_word && (len = time_length(text)) != 0) {
        (void)fputs(plain_time(text, when), to);
    }
    if (len == 0 && begins_word) {
        len = print_member(picture, text, to);
    }
    if (len == 0) {
        (void)fputc(text[len++], to);
    }
    return len;
}

void
plain_print(const json_t *picture, const char *text, FILE *to)
{
    while (*text != 0) {
        const char *const begin = text;
        const char *const end = strchrnul(text, '\n');
        const bool keeps_addresses = memmem(text, (size_t)(end - text), "_IP", 3) != NULL;

        while (*text != 0 && text <= end) {
            text += print_part(keeps_addresses ? NULL : picture,
                               text,
                               text == begin || text[-1] == ' ' || text[-1] == ',',
                               to);
        }
    }
}

void
plain_printf(const json_t *picture, FILE *to, const char *fmt, ...)
{
    char *text = NULL;
    va_list args;

    va_start(args, fmt);
    const int len = vasprintf(&text, fmt, args);
    va_end(args);
    REQUIRE(len >= 0, "there is memory");
    plain_print(picture, text, to);
    free(text);
}

void
plain_print_times(const char *text, FILE *to)
{
    while (*text != 0) {
        if (time_length(text) != 0) {
            text += print_part(NULL, text, true, to);
        } else {
            (void)fputc(*text++, to);
        }
    }
}
