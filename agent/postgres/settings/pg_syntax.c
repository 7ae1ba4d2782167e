#include "agent/postgres/settings/pg_syntax.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/names.h"

#define SPACE " \t\r"
/* What a server's own postgresql.conf says about its place, and the agent says anew. */
#define OF_THE_PLACE                                                                               \
    "cluster_name data_directory external_pid_file hba_file hot_standby ident_file "               \
    "listen_addresses password_encryption port ssl ssl_cert_file ssl_key_file "                    \
    "unix_socket_directories unix_socket_group unix_socket_permissions wal_log_hints"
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
    char *const copy = MUST(strdup(text));
    char *next;
    size_t number = 0;
    int rc = HA_OK;

    out->n = 0;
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

/* Goes on after a wrong line. With `aside`, which may be NULL, the place's settings go there. */
static void
parse(const char *text,
      bool is_checked,
      struct pg_user_conf *out,
      struct pg_user_conf *aside,
      struct err *faults)
{
    char *const copy = MUST(strdup(text));
    struct pg_user_setting setting = {.origin = PG_ORIGIN_FILE};

    out->n = 0;
    for (char *rest = copy; rest != NULL;) {
        char *line = strsep(&rest, "\n");

        line += strspn(line, SPACE);
        setting.line++;
        if (*line == '\0' || *line == '#') {
            continue;
        }
        setting.name = line;
        const char *fault = cut_line(line, &setting.value);
        const bool is_aside =
            fault == NULL && aside != NULL &&
            (names_contain(OF_THE_PLACE, line) ||
             (strcmp(line, "include_dir") == 0 && strcmp(setting.value, PG_SYNTAX_CONF_D) == 0));

        if (fault == NULL && is_checked && !is_aside) {
            fault = pg_user_conf_fault(setting.name, setting.value);
        }
        if (fault == NULL && !pg_user_conf_put(is_aside ? aside : out, &setting)) {
            fault = TOO_MANY;
        }
        if (fault != NULL) {
            (void)err_add(faults, fault, "line %u, \"%.64s\"", setting.line, setting.name);
        }
    }
    free(copy);
}

int
pg_syntax_parse(const char *text, bool is_checked, struct pg_user_conf *out, struct err *err)
{
    struct err faults = {0};

    parse(text, is_checked, out, NULL, &faults);
    if (faults.code == HA_OK) {
        return HA_OK;
    }
    pg_user_conf_free(out);
    return err_set(err, HA_EINVAL, "%s", faults.text);
}

void
pg_syntax_parse_users(const char *text,
                      struct pg_user_conf *out,
                      struct pg_user_conf *left_out,
                      struct err *faults)
{
    left_out->n = 0;
    parse(text, true, out, left_out, faults);
    if (pg_user_conf_get(left_out, "data_directory") == NULL) {
        pg_user_conf_free(left_out);
        pg_user_conf_free(out);
        *faults = (struct err){0};
        parse(text, true, out, NULL, faults);
    }
}
