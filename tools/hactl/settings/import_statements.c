#include "tools/hactl/settings/import_statements.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/command_name.h"
#include "base/conf_line.h"
#include "base/memory.h"
#include "base/names.h"
#include "base/text.h"

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz_"
#define OF_A_WORD LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ$" DIGITS
/* PostgreSQL writes each item of these as an identifier (GUC_LIST_QUOTE). */
#define LISTS_OF_NAMES                                                                             \
    "search_path temp_tablespaces shared_preload_libraries session_preload_libraries "             \
    "local_preload_libraries oauth_validator_libraries unix_socket_directories"

struct reading {
    const char *at;
    char *token; /* has room for the whole file */
    json_t *parameters;
    json_t *left_out;
};

/* SQL has no comments with #, but PGTune has printed them. One without an end stays. */
static const char *
skip_blanks(const char *at)
{
    for (;;) {
        at += strspn(at, " \t\r\n\f");
        if (*at == '#' || text_begins(at, "--")) {
            at += strcspn(at, "\n");
            continue;
        }
        const char *end = at;
        size_t depth = 0;

        while (*end != '\0' && (depth > 0 || (end == at && text_begins(at, "/*")))) {
            const bool opens = text_begins(end, "/*");
            const bool closes = text_begins(end, "*/");

            depth = depth + opens - closes;
            end += opens || closes ? 2 : 1;
        }
        if (end == at || depth > 0) {
            return at;
        }
        at = end;
    }
}

/* A keyword or a sign. */
static bool
take(struct reading *r, const char *wanted)
{
    const size_t len = strlen(wanted);

    r->at = skip_blanks(r->at);
    if (strncasecmp(r->at, wanted, len) != 0 ||
        (strspn(wanted, OF_A_WORD) > 0 && strspn(r->at, OF_A_WORD) > len)) {
        return false;
    }
    r->at += len;
    return true;
}

static size_t
number_length(const char *at)
{
    char *end;

    (void)strtod(at, &end);
    return strspn(at, DIGITS "+-.") > 0 ? (size_t)(end - at) : 0;
}

/* A string, an identifier or a number, written to `out` without its quotes. */
static bool
take_item(struct reading *r, char *out)
{
    const char *at = r->at = skip_blanks(r->at);

    if (*at != '\'' && *at != '"') {
        const size_t len = number_length(at) > 0 ? number_length(at) : strspn(at, OF_A_WORD);

        (void)text_copy(out, len + 1, at);
        conf_line_fold(out);
        r->at += len;
        return len > 0 && *at != '$';
    }
    for (const char quote = *at++; *at != quote || *++at == quote; at++) {
        if (*at == '\0') {
            return false;
        }
        *out++ = *at;
    }
    *out = '\0';
    r->at = at;
    return true;
}

static bool
take_name(struct reading *r)
{
    for (char *end = r->token; take_item(r, end); *end++ = '.') {
        end += strlen(end);
        if (!take(r, ".")) {
            conf_line_fold(r->token);
            return true;
        }
    }
    return false;
}

static void
put_item(const char *item, bool is_name, FILE *to)
{
    if (!is_name || (item[strspn(item, LOWER DIGITS)] == '\0' && strspn(item, DIGITS) == 0)) {
        (void)fputs(item, to);
        return;
    }
    (void)fputc('"', to);
    for (; *item != '\0'; item++) {
        (void)fprintf(to, "%s%c", *item == '"' ? "\"" : "", *item);
    }
    (void)fputc('"', to);
}

static bool
take_value(struct reading *r, const char *name)
{
    char *value = NULL;
    size_t len = 0;
    FILE *to = MUST(open_memstream(&value, &len));
    bool is_read;

    while ((is_read = take_item(r, r->token))) {
        put_item(r->token, names_contain(LISTS_OF_NAMES, name), to);
        if (!take(r, ",")) {
            break;
        }
        (void)fputs(", ", to);
    }
    is_read = fclose(to) == 0 && is_read &&
              json_object_set_new(r->parameters, name, json_string(value)) == 0;
    (void)json_object_del(r->left_out, name);
    free(value);
    return is_read;
}

static bool
reset(const struct reading *r, const char *name)
{
    if (strcmp(name, "all") == 0) {
        (void)json_object_clear(r->parameters);
    }
    (void)json_object_del(r->parameters, name);
    return json_object_set_new(r->left_out,
                               name,
                               json_string(named_text("the file resets it, but an import removes "
                                                      "no setting. Use hactl settings unset"))) ==
           0;
}

/* Hawser reloads the configuration itself, so a call of pg_reload_conf() is skipped. */
static bool
take_statement(struct reading *r)
{
    if (take(r, "select")) {
        return (!take(r, "pg_catalog") || take(r, ".")) && take(r, "pg_reload_conf") &&
               take(r, "(") && take(r, ")");
    }
    if (!take(r, "alter") || !take(r, "system")) {
        return false;
    }
    if (take(r, "reset")) {
        return take_name(r) && reset(r, r->token);
    }
    if (!take(r, "set") || !take_name(r) || !(take(r, "=") || take(r, "to"))) {
        return false;
    }
    char *name = MUST(strdup(r->token));
    const bool is_read = take(r, "default") ? reset(r, name) : take_value(r, name);

    free(name);
    return is_read;
}

bool
import_statements_match(const char *text)
{
    return take(&(struct reading){.at = text}, "alter");
}

int
import_statements_read(const char *text, json_t *parameters, json_t *left_out, struct err *err)
{
    struct reading r = {text, MUST(malloc(strlen(text) + 1)), parameters, left_out};
    bool is_read = true;
    unsigned line = 1;

    while (is_read && *skip_blanks(r.at) != '\0') {
        is_read = take(&r, ";") || (take_statement(&r) && (take(&r, ";") || *r.at == '\0'));
    }
    free(r.token);
    if (is_read) {
        return HA_OK;
    }
    for (; text < r.at; text++) {
        line += *text == '\n';
    }
    return err_set(err,
                   HA_EINVAL,
                   "line %u: expected ALTER SYSTEM SET name = 'value'; in UTF-8, with plain single "
                   "quotes and a semicolon after each statement",
                   line);
}
