#include "tools/hactl/settings/document_text.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/config/spelling.h"
#include "base/memory.h"
#include "base/names.h"
#include "base/text.h"
#include "store/document/tag.h"
#include "tools/hactl/common/picture.h"

#define VERSION_LINE "# version "
#define BLANKS " \t\r"
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define LETTERS CAPITALS "abcdefghijklmnopqrstuvwxyz"
/* In these settings PostgreSQL itself reads double quotes. */
#define LISTS                                                                                      \
    "search_path temp_tablespaces shared_preload_libraries session_preload_libraries "             \
    "local_preload_libraries unix_socket_directories synchronous_standby_names"

bool
document_is_of_lines(const char *section)
{
    return strcmp(section, "hba") == 0 || strcmp(section, "ident") == 0;
}

static bool
is_of_options(const char *section)
{
    return strcmp(section, "role") == 0 || strcmp(section, "database") == 0;
}

/* ---- what would be misread without single quotes around it ---- */

/* As a word processor or a web page leaves them. */
static bool
is_typographic(const char *at)
{
    return strncmp(at, "\xc2\xa0", 2) == 0 ||
           (strncmp(at, "\xe2\x80", 2) == 0 && ((unsigned char)at[2] & 0xf8) == 0x98);
}

static bool
is_exported(const char *name)
{
    return strncasecmp(name, "export", 6) == 0 && strspn(name + 6, BLANKS) > 0;
}

#define TYPOGRAPHIC                                                                                \
    "typographic quotes and no-break spaces become part of the text; to quote a value, use "       \
    "plain single quotes"

static const char *
doubt_of_name(const char *name)
{
    for (const char *at = name; *at != 0; at++) {
        if (is_typographic(at)) {
            return TYPOGRAPHIC;
        }
    }
    return name[0] == '\'' || name[0] == '"'
               ? "the opening quote becomes part of the name, because the name has no closing quote"
               : NULL;
}

static const char *
doubt_of_options(const char *at)
{
    for (bool is_in_quotes = false; *at != 0; at++) {
        is_in_quotes ^= *at == '"';
        if (!is_in_quotes && is_typographic(at)) {
            return TYPOGRAPHIC;
        }
        if (!is_in_quotes && (*at == ',' || strncmp(at, "='", 2) == 0)) {
            return "commas and single quotes become part of a name; write options like this: "
                   "extension=a extension=b owner=\"c, d\"";
        }
    }
    return NULL;
}

static const char *
doubt_of_value(const char *section, const char *name, const char *value)
{
    const size_t len = strlen(value);
    size_t n = 1;

    if (is_of_options(section)) {
        return doubt_of_options(value);
    }
    if (is_typographic(value) || (len > 2 && is_typographic(value + len - 2))) {
        return TYPOGRAPHIC;
    }
    while (n < len && (value[n] != '"' || value[n - 1] == '\\')) {
        n++;
    }
    return value[0] == '"' && (n == len || (n + 1 == len && !names_contain(LISTS, name)))
               ? "the double quotes become part of the value; to quote a value, use single quotes"
               : NULL;
}

/* ---- printing ---- */

static bool
needs_quotes(const char *value)
{
    return value[0] == 0 || value[0] == ' ' || value[strlen(value) - 1] == ' ' ||
           value[0] == '\'' || strchr(value, '#') != NULL;
}

static void
print_text(const char *text, bool is_quoted, FILE *to)
{
    (void)fputs(is_quoted ? "'" : "", to);
    for (; *text != 0; text++) {
        (void)fprintf(to, "%s%c", is_quoted && *text == '\'' ? "'" : "", *text);
    }
    (void)fputs(is_quoted ? "'" : "", to);
}

static void
print_entry(const json_t *entry, FILE *to)
{
    const char *name = picture_text(entry, "name");
    const char *value = picture_text(entry, "value");
    const char *doubt = doubt_of_value(picture_text(entry, "section"), name, value);

    print_text(name, is_exported(name) || doubt_of_name(name) != NULL, to);
    (void)fputs(name[0] == 0 ? "" : " = ", to);
    print_text(value, name[0] != 0 && (needs_quotes(value) || doubt != NULL), to);
    (void)fputc('\n', to);
}

static void
print_head(const json_t *entry, FILE *to)
{
    const char *scope = picture_text(entry, "scope");
    const bool is_for_all = strcmp(scope, "all") == 0;

    (void)fprintf(to,
                  "[%s%s%s]\n",
                  picture_text(entry, "section"),
                  is_for_all ? "" : " ",
                  is_for_all ? "" : scope);
}

static bool
has_same_head(const json_t *a, const json_t *b)
{
    return strcmp(picture_text(a, "section"), picture_text(b, "section")) == 0 &&
           strcmp(picture_text(a, "scope"), picture_text(b, "scope")) == 0;
}

/* Prints the first of the entries with all that belong under its head, and takes them out. */
static void
print_group(json_t *entries, FILE *to)
{
    json_t *first = json_incref(json_array_get(entries, 0));
    const bool keeps_order = document_is_of_lines(picture_text(first, "section"));

    (void)fputc('\n', to);
    print_head(first, to);
    for (size_t i = 0; i < json_array_size(entries);) {
        if (has_same_head(first, json_array_get(entries, i))) {
            print_entry(json_array_get(entries, i), to);
            (void)json_array_remove(entries, i);
        } else if (keeps_order) {
            break;
        } else {
            i++;
        }
    }
    json_decref(first);
}

void
document_print(const json_t *page, FILE *to)
{
    json_t *entries = json_copy(json_object_get(page, "entries"));

    (void)fprintf(to,
                  VERSION_LINE
                  "%s\n"
                  "# Sections: [postgres] [hba] [ident] [role] [database] [tag] [agent]\n"
                  "# For some members only: [postgres primary] [postgres standby] [postgres "
                  "ADDRESS]\n",
                  picture_number(page, "version"));
    if (json_array_size(entries) == 0) {
        (void)fputs("\n[postgres]\n", to);
    }
    while (json_array_size(entries) > 0) {
        print_group(entries, to);
    }
    json_decref(entries);
}

void
document_print_diff(const json_t *diff, const char *indent, FILE *to)
{
    for (size_t i = 0; i < json_array_size(diff); i++) {
        const json_t *entry = json_array_get(diff, i);

        if (i == 0 || !has_same_head(entry, json_array_get(diff, i - 1))) {
            (void)fprintf(to, "%s  ", indent);
            print_head(entry, to);
        }
        (void)fprintf(to, "%s%c ", indent, picture_bool(entry, "is_added") ? '+' : '-');
        print_entry(entry, to);
    }
}

/* ---- reading ---- */

/* Of the quoted string at the beginning of `text`, with its quotes; 0 when there is none. */
static size_t
quoted_length(const char *text, char quote)
{
    for (size_t n = 1; text[0] == quote && text[n] != 0; n++) {
        if (text[n] == quote && text[++n] != quote) {
            return n;
        }
    }
    return 0;
}

static bool
unquote(char *text, char quote)
{
    const size_t n = quoted_length(text, quote);
    size_t len = 0;

    if (n == 0 || text[n] != 0) {
        return false;
    }
    for (size_t i = 1; i + 1 < n; i += text[i] == quote ? 2 : 1) {
        text[len++] = text[i];
    }
    text[len] = 0;
    return true;
}

void
document_unquote(char *value)
{
    (void)unquote(value, '\'');
}

static char *
trim(char *text)
{
    size_t len = strlen(text);

    while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL) {
        text[--len] = 0;
    }
    return text + strspn(text, BLANKS);
}

static char
lower(char c)
{
    return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

static char *
fold(char *text)
{
    for (char *c = text; *c != 0; c++) {
        *c = lower(*c);
    }
    return text;
}

/* Returns the spelling that the agents store, so that another one is not taken for a change. */
static const char *
document_canonical(const char *section, const char *name, const char *value)
{
    const struct document_entry entry = {document_section_of(section), "", name, value};

    return entry.section == DOCUMENT_AGENT ? spelling_canonical(name, value)
           : entry.section == DOCUMENT_TAG ? tag_canonical(&entry)
                                           : value;
}

void
document_fold_keywords(const char *section, char *value)
{
    bool is_in_quotes = false;
    bool is_keyword = true;

    for (char *c = value; is_of_options(section) && *c != 0; c++) {
        is_in_quotes ^= *c == '"';
        if (!is_in_quotes && (*c == ' ' || *c == '\t')) {
            *c = ' ';
            is_keyword = true;
        } else if (*c == '=') {
            is_keyword = false;
        } else if (is_keyword) {
            *c = lower(*c);
        }
    }
}

struct reader {
    json_t *page;
    json_t *seen;        /* an object with a key for each entry that has a name */
    const char *section; /* NULL before the first */
    const char *scope;
    json_int_t line;
    json_int_t head;  /* the line of the section */
    bool is_headless; /* it has been said that a section must come first */
    struct err doubts;
};

/* No fault: a saved file may mean such a text as it stands. */
static void
note_doubt(struct reader *r, const char *doubt)
{
    if (doubt != NULL) {
        (void)err_add(&r->doubts, doubt, "line %lld", r->line);
    }
}

static const char *
read_head(struct reader *r, char *line)
{
    line[strcspn(line, "#")] = 0;
    const size_t len = strlen(trim(line));

    if (line[len - 1] != ']') {
        return "a section name must end with ']'";
    }
    line[len - 1] = 0;
    line = trim(line + 1);
    char *gap = line + strcspn(line, BLANKS);

    r->scope = *gap == 0 ? "all" : trim(gap + 1);
    *gap = 0;
    r->section = fold(line);
    r->head = r->line;
    for (const char *const *word = (const char *const[]){"all", "primary", "standby", NULL};
         *word != NULL;
         word++) {
        r->scope = strcasecmp(r->scope, *word) == 0 ? *word : r->scope;
    }
    return NULL;
}

static const char *
read_name(struct reader *r, char **name)
{
    char *text = trim(*name);

    text = is_exported(text) ? trim(text + 6) : text;
    *name = text;
    note_doubt(r, unquote(text, '\'') || unquote(text, '"') ? NULL : doubt_of_name(text));
    if (strcmp(r->section, "postgres") == 0) {
        (void)fold(text);
    }
    return text[0] == 0 ? "expected NAME = VALUE" : NULL;
}

/* A '#' begins a comment as in postgresql.conf: anywhere outside a quoted value. */
static const char *
read_value(struct reader *r, const char *name, char **value)
{
    char *text = trim(*value);
    const size_t n = quoted_length(text, '\'');
    char *rest = text + n + strcspn(text + n, "#");

    *rest = 0;
    *value = trim(text);
    if (text[0] == '\'' && (n == 0 || text[n] != 0)) {
        return "a quoted value must end with its closing quote; to include a quote in the value, "
               "write it twice";
    }
    note_doubt(r, unquote(text, '\'') ? NULL : doubt_of_value(r->section, name, text));
    document_fold_keywords(r->section, text);
    return NULL;
}

#define HEADLESS "a section such as [postgres] must come first"

/* By the first line of a file that has no section before it. */
static const char *
guess_kind(const char *line)
{
    const size_t n = strspn(line, LETTERS "0123456789_.");
    const bool is_assigned = line[n + strspn(line + n, BLANKS)] == '=';

    if (line[n] == ':' || line[0] == '{' || strncmp(line, "---", 3) == 0) {
        return named_text(
            HEADLESS
            ". This looks like a Patroni YAML file. To import it, run: hactl settings import FILE");
    }
    if (!is_assigned && (strncmp(line, "host", 4) == 0 || strncmp(line, "local", 5) == 0)) {
        return named_text(HEADLESS
                          ". This looks like a pg_hba.conf. To load it, run: hactl hba load FILE");
    }
    if (is_exported(line) || (is_assigned && strspn(line, CAPITALS "_") == n)) {
        return named_text(
            HEADLESS
            ". This looks like a hawser.env. To use it, run: deploy/hawser deploy --env FILE");
    }
    return is_assigned
               ? named_text(HEADLESS
                            ". This looks like a postgresql.conf. To import it, run `hactl "
                            "settings import FILE`, or set POSTGRESQL_CONF_FILE to its path")
               : HEADLESS;
}

static const char *
read_entry(struct reader *r, char *line)
{
    const char *name = "";
    char *value = line;

    if (r->section == NULL) {
        const bool is_said = r->is_headless;

        r->is_headless = true;
        return is_said ? NULL : guess_kind(line);
    }
    if (!document_is_of_lines(r->section)) {
        value = strchr(line, '=');
        if (value == NULL) {
            return "expected NAME = VALUE";
        }
        *value++ = 0;
        const char *fault = read_name(r, &line);

        name = line;
        fault = fault != NULL ? fault : read_value(r, name, &value);
        if (fault != NULL) {
            return fault;
        }
    }
    const char *canonical = document_canonical(r->section, name, value);
    json_t *key = json_sprintf("%s %s %s", r->section, r->scope, name);
    const bool is_twice =
        key != NULL && name[0] != 0 && json_object_get(r->seen, json_string_value(key)) != NULL;

    (void)json_object_set_new(r->seen, json_string_value(key), json_true());
    json_decref(key);
    if (is_twice) {
        return DOCUMENT_TWICE;
    }
    /* clang-format off */
    if (json_array_append_new(json_object_get(r->page, "entries"),
                              json_pack("{s:s, s:s, s:s, s:s}", "section", r->section,
                                        "scope", r->scope, "name", name, "value", canonical)) != 0) {
        /* clang-format on */
        return "it is not UTF-8";
    }
    (void)json_array_append_new(json_object_get(r->page, "places"),
                                json_pack("{s:I, s:I}", "line", r->line, "head", r->head));
    return NULL;
}

static const char *
read_line(struct reader *r, char *line, bool is_first)
{
    const char *number = line + sizeof VERSION_LINE - 1;

    if (is_first && strncmp(line, VERSION_LINE, sizeof VERSION_LINE - 1) == 0) {
        if (strlen(number) > 18 || number[strspn(number, "0123456789")] != 0) {
            return "expected the number of a version";
        }
        (void)json_object_set_new(r->page, "version", json_integer(strtoll(number, NULL, 10)));
    }
    if (line[0] == 0 || line[0] == '#') {
        return NULL;
    }
    return line[0] == '[' ? read_head(r, line) : read_entry(r, line);
}

int
document_parse(const char *text, size_t len, json_t **page, struct err *err)
{
    struct reader r = {.page = json_pack("{s:[], s:[]}", "entries", "places"),
                       .seen = json_object()};
    char *const copy = MUST(strndup(text, len));
    struct err faults = {0};
    bool has_text = false;

    const bool has_nul = strlen(copy) < len;

    for (char *rest = copy; rest != NULL;) {
        char *line = trim(strsep(&rest, "\n"));
        const bool is_first = !has_text;

        has_text = has_text || line[0] != 0;
        r.line++;
        const char *fault = read_line(&r, line, is_first);

        if (fault != NULL) {
            (void)err_add(&faults, fault, "line %lld", r.line);
        }
    }
    if (has_nul) {
        (void)err_add(&faults, "it has a NUL byte", "line %lld", r.line);
    }
    if (len > 0 && text[len - 1] != '\n' && json_object_get(r.page, "version") != NULL) {
        note_doubt(&r,
                   "the last line has no line break, so the file may be incomplete; entries that "
                   "are missing from the file are removed");
        (void)json_object_set_new(r.page, "unfinished", json_stringn_nocheck(text, len));
    }
    /* As an empty file, it is more often an accident than the wish to remove everything. With a
     * version it is what `settings show` prints where nothing is declared. */
    if (faults.code == HA_OK && r.section == NULL && json_object_get(r.page, "version") == NULL) {
        (void)err_set(&faults,
                      HA_EINVAL,
                      "the file contains only comments. To remove all stored settings, apply a "
                      "file that has only the line [postgres]");
    }
    (void)json_object_set_new(r.page, "warning", json_string(r.doubts.text));
    free(copy);
    json_decref(r.seen);
    *page = r.page;
    return faults.code == HA_OK ? HA_OK : err_set(err, HA_EINVAL, "%s", faults.text);
}

bool
document_is_cut_off(const json_t *parsed, const json_t *original)
{
    const char *beginning = picture_text(parsed, "unfinished");
    char *printed = NULL;
    size_t size;
    FILE *to = MUST(open_memstream(&printed, &size));

    document_print(original, to);
    REQUIRE(fclose(to) == 0, "there is memory");
    const char *rest =
        beginning[0] != 0 && text_begins(printed, beginning) ? printed + strlen(beginning) : "";
    const size_t n_in_line = strcspn(rest, "\n");
    const bool is_cut_off = n_in_line > 0 && rest[n_in_line + 1] != 0;

    free(printed);
    return is_cut_off;
}
