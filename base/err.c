#include "base/err.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/command_name.h"
#include "base/err_rest.h"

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
        err->reason = 0;
        err->n_parts = 0;
        va_start(args, fmt);
        (void)vsnprintf(err->text, sizeof err->text, named_format(fmt), args);
        va_end(args);
    }
    return code;
}

/* Text was inserted at `from`. A part that this has pushed over the end loses its piece. */
static void
move_parts(struct err *err, size_t from, size_t by)
{
    for (size_t i = 0; i < err->n_parts && i < HA_ERR_PARTS_MAX; i++) {
        struct err_part *part = &err->parts[i];
        const size_t at = part->at + (part->at >= from ? by : 0);

        part->at = (uint16_t)(at + part->len < sizeof err->text ? at : 0);
        part->len = at + part->len < sizeof err->text ? part->len : 0;
    }
}

void
err_add_part(struct err *err, unsigned number, const char *piece)
{
    if (err == NULL || err->n_parts == UINT16_MAX || err->n_parts++ >= HA_ERR_PARTS_MAX) {
        return;
    }
    const char *found = strstr(err->text, piece);

    err->parts[err->n_parts - 1] =
        (struct err_part){.number = (uint16_t)number,
                          .at = (uint16_t)(found == NULL ? 0 : found - err->text),
                          .len = (uint16_t)(found == NULL ? 0 : strlen(piece))};
}

bool
err_part_text(const struct err *err, size_t i, char out[HA_ERR_TEXT_MAX])
{
    if (i >= err->n_parts || i >= HA_ERR_PARTS_MAX || err->parts[i].at >= strlen(err->text)) {
        return false;
    }
    (void)snprintf(out, HA_ERR_TEXT_MAX, "%.*s", err->parts[i].len, err->text + err->parts[i].at);
    return out[0] != '\0';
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
    len = vsnprintf(err->text, sizeof err->text, named_format(fmt), args);
    va_end(args);
    if (len >= 0 && (size_t)len < sizeof err->text) {
        (void)snprintf(err->text + len, sizeof err->text - (size_t)len, ": %s", old);
    }
    move_parts(err, 0, (size_t)len + strlen(": "));
    return err->code;
}

/* The rest of the text is for the prefixes of the callers. */
#define CAUSES_MAX 360
#define PLACES_MAX 440
#define ALSO "; also "
#define MORE "; more faults: "
#define FULL "; and more"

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
        (void)snprintf(end, room, "%s", strstr(err->text, FULL) ? "" : FULL);
        err_rest_add(name, cause);
    } else if (same != NULL) {
        memmove(same + n, same, strlen(same) + 1);
        memcpy(same, place, n);
        move_parts(err, (size_t)(same - err->text), n);
    } else if (!has_more && len + n + strlen(cause) <= CAUSES_MAX) {
        (void)snprintf(end, room, ALSO "%s: %s", name, cause);
    } else {
        (void)snprintf(end, room, "%s%s", has_more ? ", " : MORE, name);
        err_rest_add(name, cause);
    }
    return HA_EINVAL;
}
