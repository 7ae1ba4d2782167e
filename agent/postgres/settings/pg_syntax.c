#include "agent/postgres/settings/pg_syntax.h"

#include <stdlib.h>
#include <string.h>

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define SPACE " \t\r"
#define TOO_MANY "there are too many settings"

static void
fold(char *name)
{
    for (char *at = name; *at != '\0'; at++) {
        *at = (char)(*at >= 'A' && *at <= 'Z' ? *at - 'A' + 'a' : *at);
    }
}

/* --- POSTGRESQL_CONF --- */

/* Cuts blanks at both ends, in place. */
static char *
trim(char *text)
{
    static const char BLANKS[] = " \t\r\n";
    size_t len;

    text += strspn(text, BLANKS);
    len = strlen(text);
    while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL) {
        len--;
    }
    text[len] = '\0';
    return text;
}

/* 'it''s' becomes it's, in place. False when the quotes do not match. */
static bool
unquote(char *value)
{
    char *to = value;
    const char *from = value;

    if (*from != '\'') {
        return true;
    }
    for (from++; *from != '\0'; from++) {
        if (*from == '\'' && from[1] == '\'') {
            from++;
        } else if (*from == '\'') {
            *to = '\0';
            return from[1] == '\0';
        }
        *to++ = *from;
    }
    return false;
}

/* Ends the entry at its '|' and removes the escapes, in place. Returns the next one, or NULL. */
static char *
cut_entry(char *entry)
{
    char *to = entry;
    char *from = entry;
    char *next;

    for (; *from != '\0' && *from != '|'; from++) {
        from += from[0] == '\\' && from[1] == '|';
        *to++ = *from;
    }
    next = *from == '|' ? from + 1 : NULL;
    *to = '\0';
    return next;
}

/* One entry, cut to pieces in place. `number` counts from 1. */
static int
split_entry(struct pg_user_conf *out, char *entry, size_t number, struct err *err)
{
    char *value = strchr(entry, '=');
    const char *fault;
    char *name;

    if (value == NULL) {
        return err_set(err,
                       HA_EINVAL,
                       "POSTGRESQL_CONF: entry %zu, \"%.80s\": there is no '=' in it; allowed: "
                       "name=value|name=value, with a backslash before a '|' in a value",
                       number,
                       trim(entry));
    }
    *value = '\0';
    value = trim(value + 1);
    name = trim(entry);
    fold(name);
    const struct pg_user_setting setting = {name, value, PG_ORIGIN_VARIABLE, 0};

    fault = unquote(value) ? pg_user_conf_fault(name, value) : "the quotes do not match";
    if (fault == NULL && pg_user_conf_get(out, name) != NULL) {
        fault = "the setting is named twice";
    }
    if (fault == NULL && !pg_user_conf_put(out, &setting)) {
        fault = TOO_MANY;
    }
    if (fault != NULL) {
        return err_set(
            err, HA_EINVAL, "POSTGRESQL_CONF: entry %zu, \"%.80s\": %s", number, name, fault);
    }
    return HA_OK;
}

int
pg_syntax_split(const char *text, struct pg_user_conf *out, struct err *err)
{
    char *const copy = strdup(text);
    char *next;
    size_t number = 0;
    int rc = HA_OK;

    out->n = 0;
    if (copy == NULL) {
        return err_set(err, HA_ENOMEM, "POSTGRESQL_CONF: %s", err_code_text(HA_ENOMEM));
    }
    for (char *entry = copy; entry != NULL && rc == HA_OK; entry = next) {
        next = cut_entry(entry);
        number++;
        if (*trim(entry) != '\0') {
            rc = split_entry(out, trim(entry), number, err);
        }
    }
    free(copy);
    if (rc != HA_OK) {
        pg_user_conf_free(out);
    }
    return rc;
}

/* --- postgresql.conf --- */

/* The character that the escape after a backslash stands for; moves `at` to its last byte. */
static char
unescape(char **at)
{
    static const char LETTERS[] = "bfnrt";
    const char *letter = strchr(LETTERS, **at);
    unsigned code = 0;
    int n = 0;

    if (letter != NULL) {
        return "\b\f\n\r\t"[letter - LETTERS];
    }
    for (; n < 3 && (*at)[n] >= '0' && (*at)[n] <= '7'; n++) {
        code = code * 8 + (unsigned)((*at)[n] - '0');
    }
    if (n == 0) {
        return **at;
    }
    *at += n - 1;
    return (char)(code & 0xff);
}

/* Unquotes the value that begins with a quote, in place. Returns what follows it, or NULL. */
static char *
cut_quoted(char *value)
{
    char *to = value;

    for (char *at = value + 1; *at != '\0'; at++) {
        if (*at == '\'' && at[1] != '\'') {
            *to = '\0';
            return at + 1;
        }
        if (*at == '\\' && at[1] != '\0') {
            at++;
            *to++ = unescape(&at);
        } else {
            at += *at == '\'';
            *to++ = *at;
        }
    }
    return NULL;
}

/* Cuts a line that is no comment into name and value, in place. Returns its fault, or NULL. */
static const char *
cut_line(char *name, const char **value_out)
{
    char *const name_end = name + strcspn(name, SPACE "=#'");
    char *value = name_end + strspn(name_end, SPACE);
    const char *fault = NULL;
    char *end;

    value += *value == '=';
    value += strspn(value, SPACE);
    if (value == name_end || *value == '\0' || *value == '#') {
        fault = "there is no value; allowed: name = value, and '' for an empty one";
    } else if ((end = *value == '\'' ? cut_quoted(value) : value + strcspn(value, SPACE "#'")) ==
               NULL) {
        fault = "the quotes do not match";
    } else if (strchr("#", end[strspn(end, SPACE)]) == NULL) {
        fault = "something follows the value; allowed: a value with blanks in single quotes";
    } else {
        *end = '\0';
    }
    *name_end = '\0';
    fold(name);
    *value_out = value;
    return fault;
}

int
pg_syntax_parse(const char *text, bool is_checked, struct pg_user_conf *out, struct err *err)
{
    const size_t mark_len = strlen(BYTE_ORDER_MARK);
    char *const copy =
        strdup(text + (strncmp(text, BYTE_ORDER_MARK, mark_len) == 0 ? mark_len : 0));
    struct pg_user_setting setting = {.origin = PG_ORIGIN_FILE};
    const char *fault = NULL;
    int rc = HA_OK;

    out->n = 0;
    if (copy == NULL) {
        return err_set(err, HA_ENOMEM, "%s", err_code_text(HA_ENOMEM));
    }
    for (char *rest = copy; rest != NULL && fault == NULL;) {
        char *line = strsep(&rest, "\n");

        line += strspn(line, SPACE);
        setting.line++;
        if (*line == '\0' || *line == '#') {
            continue;
        }
        setting.name = line;
        fault = cut_line(line, &setting.value);
        if (fault == NULL && is_checked) {
            fault = pg_user_conf_fault(setting.name, setting.value);
        }
        if (fault == NULL && !pg_user_conf_put(out, &setting)) {
            fault = TOO_MANY;
        }
    }
    if (fault != NULL) {
        rc = err_set(err, HA_EINVAL, "line %u, \"%.80s\": %s", setting.line, setting.name, fault);
        pg_user_conf_free(out);
    }
    free(copy);
    return rc;
}
