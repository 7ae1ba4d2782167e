#include "agent/postgres/access/access_lines.h"

#include <string.h>

#include "base/reason.h"
#include "base/text.h"

#define LINE_BYTES_MAX 4096
#define OLD_TOKEN_MAX 255 /* what PostgreSQL 13 and 14 read of a name */
#define FIELD_OF_METHOD 3 /* the earliest, from 0: that of a `local` line */
#define RADIUS_SERVERS "radiusservers="

/* A name or an option, without its quotes. A field is a list of them with commas between. */
struct token {
    char text[LINE_BYTES_MAX];
    unsigned field;
    bool is_quoted; /* its first character is */
    bool has_comma; /* behind it: the next one belongs to the same field */
};

struct line {
    char text[LINE_BYTES_MAX];
    const char *comment; /* the end of `text` from its '#' on, or "" */
    unsigned n_fields;
    unsigned n_tokens;
};

/* As next_token() in PostgreSQL's hba.c. False at a comment and at the end; `at` is there then. */
static bool
next_token(const char **at, struct token *token)
{
    const char *c = *at + strspn(*at, " \t,");
    bool is_in_quotes = false;
    bool was_quote = false;
    size_t len = 0;

    token->is_quoted = *c == '"';
    *at = c;
    if (*c == '\0' || *c == '#') {
        return false;
    }
    for (; *c != '\0' && (is_in_quotes || strchr(" \t,#", *c) == NULL); c++) {
        if (*c != '"' || was_quote) {
            token->text[len++] = *c;
        }
        was_quote = is_in_quotes && *c == '"' && !was_quote;
        is_in_quotes = is_in_quotes != (*c == '"');
    }
    token->text[len] = '\0';
    token->has_comma = *c == ',';
    *at = c;
    return true;
}

/* PostgreSQL looks these names up whenever it reads the file, and does not start if that fails. */
static bool
names_radius_host(const char *option)
{
    if (strncmp(option, RADIUS_SERVERS, strlen(RADIUS_SERVERS)) != 0) {
        return false;
    }
    for (const char *at = option + strlen(RADIUS_SERVERS); *at != '\0';) {
        const size_t len = strcspn(at, ",");
        const char *digits =
            memchr(at, ':', len) != NULL ? "0123456789abcdefABCDEF:. \"" : "0123456789. \"";

        if (strspn(at, digits) < len) {
            return true;
        }
        at += len + (at[len] == ',');
    }
    return false;
}

static const char *
fault_of_hba(const struct token *token, const char *rest)
{
    if (token->field < FIELD_OF_METHOD) {
        return NULL;
    }
    if (strcmp(token->text, "trust") == 0 && strstr(rest, ACCESS_TRUST_COMMENT) == NULL) {
        return "the method trust lets clients log in without a password; if you want that, end the "
               "line with \"# " ACCESS_TRUST_COMMENT "\"";
    }
    if (names_radius_host(token->text)) {
        return "PostgreSQL would not start while a host name in radiusservers cannot be resolved; "
               "use IP addresses instead";
    }
    return NULL;
}

/* One line that an old server cannot read makes it ignore the whole file, also the agent's map. */
static const char *
fault_of_ident(const struct token *token, unsigned major)
{
    if (token->field == 0 && strcmp(token->text, "hawser") == 0) {
        return "the map name hawser is reserved for the agent's logins; choose another name";
    }
    if (major < ACCESS_IDENT_VIEW_SINCE &&
        (token->text[0] == '/' || token->has_comma || strlen(token->text) >= OLD_TOKEN_MAX)) {
        return "checking this line needs PostgreSQL 15 or later; use three plain names, without "
               "regular expressions or lists";
    }
    return NULL;
}

static const char *
fault_of_any(const struct token *token)
{
    static const char *const DIRECTIVES[] = {"include", "include_if_exists", "include_dir"};
    bool is_include = !token->is_quoted && token->text[0] == '@';

    for (size_t i = 0; token->field == 0 && i < HA_COUNT_OF(DIRECTIVES); i++) {
        is_include |= strcmp(token->text, DIRECTIVES[i]) == 0;
    }
    if (token->text[0] == '\0') {
        return "a name is empty"; /* PostgreSQL skips it, and counts the fields differently */
    }
    return is_include ? "including another file is not allowed, because that file could change "
                        "after this check; write its lines or names here instead"
                      : NULL;
}

static void
split(struct line *line)
{
    struct token token;

    line->n_fields = 0;
    line->n_tokens = 0;
    line->comment = line->text;
    while (next_token(&line->comment, &token)) {
        line->n_tokens++;
        line->n_fields += !token.has_comma;
    }
}

static const char *
fault_of(enum access_kind kind, const struct line *line, unsigned major)
{
    struct token token = {.field = 0};
    const char *fault = NULL;

    for (const char *at = line->text; fault == NULL && next_token(&at, &token);) {
        fault = fault_of_any(&token);
        if (fault == NULL) {
            fault = kind == ACCESS_HBA ? fault_of_hba(&token, line->comment)
                                       : fault_of_ident(&token, major);
        }
        token.field += !token.has_comma;
    }
    if (fault == NULL && kind == ACCESS_IDENT && line->n_tokens > 0 && line->n_fields != 3) {
        fault = "the line must have three fields: MAP SYSTEM-USER ROLE";
    }
    /* PostgreSQL would continue the line there, once the comment is gone. */
    if (fault == NULL && line->n_tokens > 0 && line->comment[-1] == '\\') {
        fault =
            "the line ends with an extra backslash; use exactly one backslash to continue a line";
    }
    return fault;
}

/* Takes a line and those that continue it from `at`. Returns what is wrong with it, or NULL. */
static const char *
take_line(const char **at, struct line *line, unsigned *n_taken)
{
    size_t len = 0;
    bool is_continued = true;
    bool is_too_long = false;

    for (*n_taken = 0; is_continued && **at != '\0'; (*n_taken)++) {
        const size_t whole = strcspn(*at, "\n");
        size_t n = whole > 0 && (*at)[whole - 1] == '\r' ? whole - 1 : whole;

        is_continued = n > 0 && (*at)[n - 1] == '\\';
        n -= is_continued;
        is_too_long |= n >= sizeof line->text - len;
        if (!is_too_long) {
            memcpy(line->text + len, *at, n);
            len += n;
        }
        *at += whole + ((*at)[whole] == '\n');
    }
    if (is_too_long) {
        return "too long; a line must be shorter than 4096 bytes";
    }
    line->text[len] = '\0';
    for (size_t i = 0; i < len; i++) {
        if ((unsigned char)line->text[i] < ' ' && line->text[i] != '\t') {
            return "the line contains a control character";
        }
    }
    split(line);
    return NULL;
}

static void
copy_field(const struct line *line, unsigned field, char *out, size_t size)
{
    struct token token = {.field = 0};

    out[0] = '\0';
    for (const char *at = line->text; next_token(&at, &token); token.field += !token.has_comma) {
        const size_t len = strlen(out);

        if (token.field == field) {
            (void)text_copy(out + len, size - len, token.text);
            (void)text_copy(out + strlen(out), size - strlen(out), token.has_comma ? "," : "");
        }
    }
}

static bool
is_direct_only(const struct line *line)
{
    return strstr(line->comment, ACCESS_DIRECT_COMMENT) != NULL;
}

bool
access_lines_next_rule(const char **at, unsigned *n_lines, struct access_rule *out)
{
    struct line line;

    for (unsigned n_taken; **at != '\0';) {
        *out = (struct access_rule){.line = *n_lines + 1};
        const bool is_read = take_line(at, &line, &n_taken) == NULL;

        *n_lines += n_taken;
        if (is_read) {
            copy_field(&line, 0, out->type, sizeof out->type);
        }
        if (!text_begins(out->type, "host")) {
            continue;
        }
        copy_field(&line, 1, out->databases, sizeof out->databases);
        copy_field(&line, 2, out->roles, sizeof out->roles);
        copy_field(&line, 3, out->address, sizeof out->address);
        copy_field(&line, 4, out->mask, sizeof out->mask);
        const bool has_mask = strpbrk(out->mask, ".:") != NULL;

        copy_field(&line, 4 + has_mask, out->method, sizeof out->method);
        out->mask[has_mask ? strlen(out->mask) : 0] = '\0';
        out->is_direct_only = is_direct_only(&line);
        return true;
    }
    return false;
}

void
access_lines_add_fault(struct err *faults, unsigned line, const char *cause)
{
    (void)err_add(faults, cause, "line %u", line);
    faults->reason = REASON_INVALID_RULES;
    err_add_part(faults, line, cause);
}

int
access_lines_read(
    enum access_kind kind, const char *text, unsigned major, struct pg_text *out, struct err *err)
{
    struct err faults = {0};
    struct line line;
    unsigned n_written = 0;
    unsigned n_taken = 0;

    if (strlen(text) > ACCESS_TEXT_MAX) {
        return err_set(err, HA_EINVAL, "too long; the limit is %d bytes", ACCESS_TEXT_MAX);
    }
    for (unsigned number = 1; *text != '\0'; number += n_taken) {
        const char *fault = take_line(&text, &line, &n_taken);

        fault = fault != NULL ? fault : fault_of(kind, &line, major);
        if (fault != NULL) {
            access_lines_add_fault(&faults, number, fault);
        }
        if (fault != NULL || line.n_tokens == 0) {
            continue;
        }
        for (n_written++; n_written < number; n_written++) {
            pg_text_add(out, "\n");
        }
        pg_text_add(out,
                    "%.*s%s\n",
                    (int)(line.comment - line.text),
                    line.text,
                    is_direct_only(&line) ? "# " ACCESS_DIRECT_COMMENT : "");
    }
    if (faults.code != HA_OK) {
        *err = faults;
        return HA_EINVAL;
    }
    return HA_OK;
}
