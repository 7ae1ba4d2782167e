#include "base/err.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

const char *
err_code_text(int code)
{
    switch (code) {
    case HA_OK:
        return "ok";
#define HA_ERR_CASE(name, value, text)                                                             \
    case name:                                                                                     \
        return text;
        HA_ERR_LIST(HA_ERR_CASE)
#undef HA_ERR_CASE
    default:
        return "unknown error";
    }
}

int
err_set(struct err *err, int code, const char *fmt, ...)
{
    if (err != NULL) {
        va_list args;

        err->code = code;
        va_start(args, fmt);
        (void)vsnprintf(err->text, sizeof err->text, fmt, args);
        va_end(args);
    }
    return code;
}

int
err_prefix(struct err *err, const char *fmt, ...)
{
    char old[HA_ERR_TEXT_MAX];
    va_list args;
    int len;

    if (err == NULL) {
        return HA_EFAILED;
    }
    memcpy(old, err->text, sizeof old);
    va_start(args, fmt);
    len = vsnprintf(err->text, sizeof err->text, fmt, args);
    va_end(args);
    if (len >= 0 && (size_t)len < sizeof err->text) {
        (void)snprintf(err->text + len, sizeof err->text - (size_t)len, ": %s", old);
    }
    return err->code;
}

/* The rest of the text is for the prefixes of the callers. */
#define CAUSES_MAX 360
#define PLACES_MAX 440
#define ALSO "; also "
#define MORE "; more faults: "

/* Where the text has ": cause" as the whole cause of a fault, or NULL. */
static char *
find_cause(char *text, const char *cause)
{
    for (char *at = strstr(text, ": "); at != NULL; at = strstr(at + 1, ": ")) {
        if (strncmp(at + 2, cause, strlen(cause)) != 0) {
            continue;
        }
        const char *rest = at + 2 + strlen(cause);

        if (*rest == '\0' || strstr(rest, ALSO) == rest || strstr(rest, MORE) == rest) {
            return at;
        }
    }
    return NULL;
}

int
err_add(struct err *err, const char *cause, const char *place_fmt, ...)
{
    char place[128] = " and ";
    char *const name = place + strlen(place);
    va_list args;

    va_start(args, place_fmt);
    (void)vsnprintf(name, sizeof place - strlen(place), place_fmt, args);
    va_end(args);
    if (err == NULL || err->code == HA_OK) {
        return err_set(err, HA_EINVAL, "%s: %s", name, cause);
    }
    const size_t len = strlen(err->text);
    const size_t n = strlen(place);
    const bool has_more = strstr(err->text, MORE) != NULL;
    char *const same = find_cause(err->text, cause);
    char *const end = err->text + len;
    const size_t room = sizeof err->text - len;

    if (len + n > PLACES_MAX) {
        (void)snprintf(end, room, "%s", strstr(err->text, "; and more") ? "" : "; and more");
    } else if (same != NULL) {
        memmove(same + n, same, strlen(same) + 1);
        memcpy(same, place, n);
    } else if (!has_more && len + n + strlen(cause) <= CAUSES_MAX) {
        (void)snprintf(end, room, ALSO "%s: %s", name, cause);
    } else {
        (void)snprintf(end, room, "%s%s", has_more ? ", " : MORE, name);
    }
    return HA_EINVAL;
}
