#include "agent/config/variable.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/require.h"
#include "base/units.h"

#define INTERVAL_MAX_S (366 * 86400U)

static int
parse_whole(
    const char *name, const char *value, const char *allowed, uint64_t *out, struct err *err)
{
    if (value[0] == 0 || value[strspn(value, "0123456789")] != 0) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%s: not a whole number. Use a number in the range %s",
                       name,
                       value,
                       allowed);
    }
    *out = strtoull(value, NULL, 10); /* too large a one is UINT64_MAX, which no range has */
    return HA_OK;
}

static int
out_of_bounds(const char *name, const char *value, const char *allowed, struct err *err)
{
    return err_set(
        err, HA_EINVAL, "%s=%s: out of range. Use a number in the range %s", name, value, allowed);
}

int
config_parse_number(
    const char *name, const char *value, uint64_t min, uint64_t max, uint64_t *out, struct err *err)
{
    char allowed[48];

    (void)snprintf(
        allowed, sizeof allowed, "%llu to %llu", (unsigned long long)min, (unsigned long long)max);
    if (parse_whole(name, value, allowed, out, err) != HA_OK) {
        return HA_EINVAL;
    }
    return *out >= min && *out <= max ? HA_OK : out_of_bounds(name, value, allowed, err);
}

static int
parse_bytes(const char *name, const char *value, uint64_t *out, struct err *err)
{
    if (units_parse(UNITS_BYTES, value, out)) {
        return HA_OK;
    }
    return err_set(err,
                   HA_EINVAL,
                   "%s=%s: not a size. Use a number of bytes, or a number with kB, MB or GB",
                   name,
                   value);
}

bool
config_parse_seconds(const char *value, uint32_t max_s, uint32_t *out_s)
{
    uint64_t seconds = 0;
    const bool is_read = units_parse(UNITS_SECONDS, value, &seconds) && seconds <= max_s;

    *out_s = is_read ? (uint32_t)seconds : 0;
    return is_read;
}

int
config_parse_choice(
    const char *name, const char *value, const char *choices, uint8_t *out, struct err *err)
{
    const char *at = choices;

    for (uint8_t i = 0; *at != 0; i++) {
        const size_t len = strcspn(at, ",");

        if (strlen(value) == len && strncasecmp(value, at, len) == 0) {
            *out = i;
            return HA_OK;
        }
        at += len + strspn(at + len, ", ");
    }
    return err_set(err, HA_EINVAL, "%s=%s: unknown value. Use one of: %s", name, value, choices);
}

int
config_parse_text(const char *name, const char *value, char *out, size_t size, struct err *err)
{
    if (strlen(value) >= size) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%.40s...: too long. Use less than %zu characters",
                       name,
                       value,
                       size);
    }
    memcpy(out, value, strlen(value) + 1);
    return HA_OK;
}

/* The bounds are written as values are, so the row's own parser reads them. */
static int
parse_in_range(const struct config_variable *v, const char *value, uint64_t *out, struct err *err)
{
    const char *const words[2] = {v->least, v->most};
    uint64_t bounds[2] = {0};

    if ((v->type == VARIABLE_BYTES ? parse_bytes(v->name, value, out, err)
                                   : parse_whole(v->name, value, v->range, out, err)) != HA_OK) {
        return HA_EINVAL;
    }
    if (v->least == NULL || (*out == 0 && v->allows_zero)) {
        return HA_OK;
    }
    for (size_t i = 0; i < 2; i++) {
        const bool is_read =
            (v->type == VARIABLE_BYTES ? parse_bytes("", words[i], &bounds[i], NULL)
                                       : parse_whole("", words[i], "", &bounds[i], NULL)) == HA_OK;

        REQUIRE(is_read, "the bounds are values");
    }
    return *out >= bounds[0] && *out <= bounds[1] ? HA_OK
                                                  : out_of_bounds(v->name, value, v->range, err);
}

static int
parse_scalar(const struct config_variable *v, const char *value, uint64_t *out, struct err *err)
{
    uint32_t seconds = 0;
    uint8_t choice = 0;

    if (v->type == VARIABLE_CHOICE) {
        const int rc = config_parse_choice(v->name, value, v->range, &choice, err);

        *out = choice;
        return rc;
    }
    if (v->type != VARIABLE_INTERVAL) {
        return parse_in_range(v, value, out, err);
    }
    if (!config_parse_seconds(value, INTERVAL_MAX_S, &seconds)) {
        return err_set(err,
                       HA_EINVAL,
                       "%s=%.40s: invalid duration. Use 0, or a number with s, min, h or d, such "
                       "as 12h (at most 366d)",
                       v->name,
                       value);
    }
    *out = seconds;
    return HA_OK;
}

static void
store(char *to, size_t size, uint64_t number)
{
    const uint8_t u8 = (uint8_t)number;
    const uint16_t u16 = (uint16_t)number;
    const uint32_t u32 = (uint32_t)number;
    const void *const of_size[] = {[1] = &u8, [2] = &u16, [4] = &u32, [8] = &number};

    REQUIRE(size < HA_COUNT_OF(of_size) && of_size[size] != NULL, "the field is a number");
    REQUIRE(size == sizeof number || number >> (8 * size) == 0, "the field holds the range");
    memcpy(to, of_size[size], size);
}

int
variable_read(const struct config_variable *v,
              const char *value,
              void *config,
              struct variable_field field,
              const struct variable_field *like,
              struct err *err)
{
    char *to = (char *)config + field.offset;
    uint64_t number = 0;

    if (value == NULL && like != NULL) {
        value = (const char *)config + like->offset;
    } else if (value == NULL && v->otherwise != NULL) {
        value = v->otherwise;
    } else if (value == NULL) {
        value = strcmp(v->fallback, "none") == 0 ? "" : v->fallback;
    }
    if (v->type == VARIABLE_TEXT || v->type == VARIABLE_PATH) {
        if (config_parse_text(v->name, value, to, field.size, err) != HA_OK) {
            return HA_EINVAL;
        }
        return v->type == VARIABLE_TEXT || value[0] == 0 || value[0] == '/'
                   ? HA_OK
                   : err_set(err,
                             HA_EINVAL,
                             "%s=%s: not an absolute path. Use a path that begins with /",
                             v->name,
                             value);
    }
    if (value[0] != 0 && parse_scalar(v, value, &number, err) != HA_OK) {
        return HA_EINVAL;
    }
    if (field.size != 0) {
        store(to, field.size, v->scale == 0 ? number : number * v->scale);
    }
    return HA_OK;
}

const struct config_variable *
variable_find(const struct config_variable *table, const char *name, size_t len)
{
    for (const struct config_variable *v = table; v->name != NULL; v++) {
        if (strlen(v->name) == len && strncmp(v->name, name, len) == 0) {
            return v;
        }
    }
    return NULL;
}

bool
variable_note_removed(const struct config_variable *v, const char *value, struct err *faults)
{
    char why[HA_ERR_TEXT_MAX];

    if (v == NULL || !v->is_removed || value == NULL || value[0] == 0 ||
        strcasecmp(value, v->fallback) == 0) {
        return false;
    }
    (void)snprintf(why, sizeof why, "this variable was removed, and has no effect. %s", v->help);
    (void)err_add(faults, why, "%s", v->name);
    return true;
}

int
config_parse_cluster_id(const char *name, const char *value, uint64_t *out, struct err *err)
{
    const size_t len = strspn(value, "0123456789abcdefABCDEF");

    *out = strtoull(value, NULL, 16);
    if (value[0] == 0 || (len == 16 && value[len] == 0 && *out != 0)) {
        return HA_OK;
    }
    return err_set(err,
                   HA_EINVAL,
                   "%s=%.40s: invalid cluster ID. Use the 16 digits after `Cluster ID` in hactl "
                   "status --verbose",
                   name,
                   value);
}
