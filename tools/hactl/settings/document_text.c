#include "tools/hactl/settings/document_text.h"

#include <stdlib.h>
#include <string.h>

#include "tools/hactl/common/picture.h"

#define VERSION_LINE "# version "
#define BLANKS " \t\r"

bool
document_is_of_lines(const char *section)
{
    return strcmp(section, "hba") == 0 || strcmp(section, "ident") == 0;
}

/* ---- printing ---- */

static bool
needs_quotes(const char *value)
{
    return value[0] == 0 || value[0] == ' ' || value[strlen(value) - 1] == ' ' ||
           value[0] == '\'' || strchr(value, '#') != NULL;
}

static void
print_entry(const json_t *entry, FILE *to)
{
    const char *name = picture_text(entry, "name");
    const char *value = picture_text(entry, "value");

    if (name[0] == 0 || !needs_quotes(value)) {
        (void)fprintf(to, "%s%s%s\n", name, name[0] == 0 ? "" : " = ", value);
        return;
    }
    (void)fprintf(to, "%s = '", name);
    for (; *value != 0; value++) {
        (void)fprintf(to, "%s%c", *value == '\'' ? "'" : "", *value);
    }
    (void)fputs("'\n", to);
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
quoted_length(const char *text)
{
    for (size_t n = 1; text[0] == '\'' && text[n] != 0; n++) {
        if (text[n] == '\'' && text[++n] != '\'') {
            return n;
        }
    }
    return 0;
}

void
document_unquote(char *value)
{
    const size_t n = quoted_length(value);
    size_t len = 0;

    if (n == 0 || value[n] != 0) {
        return;
    }
    for (size_t i = 1; i + 1 < n; i += value[i] == '\'' ? 2 : 1) {
        value[len++] = value[i];
    }
    value[len] = 0;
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

static char *
fold(char *text)
{
    for (char *c = text; *c != 0; c++) {
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c - 'A' + 'a' : *c);
    }
    return text;
}

struct reader {
    json_t *page;
    json_t *seen;        /* an object with a key for each entry that has a name */
    const char *section; /* NULL before the first */
    const char *scope;
};

static const char *
read_head(struct reader *r, char *line)
{
    line[strcspn(line, "#")] = 0;
    const size_t len = strlen(trim(line));

    if (line[len - 1] != ']') {
        return "the name of a section ends with ']'";
    }
    line[len - 1] = 0;
    line = trim(line + 1);
    char *gap = line + strcspn(line, BLANKS);

    r->section = fold(line);
    r->scope = *gap == 0 ? "all" : trim(gap + 1);
    *gap = 0;
    return NULL;
}

/* A '#' begins a comment as in postgresql.conf: anywhere outside a quoted value. */
static const char *
read_value(char **value)
{
    char *text = trim(*value);
    const size_t n = quoted_length(text);
    char *rest = text + n + strcspn(text + n, "#");

    *rest = 0;
    *value = trim(text);
    if (text[0] == '\'' && (n == 0 || text[n] != 0)) {
        return "a quoted value ends with its closing quote; a quote inside it is written twice";
    }
    document_unquote(text);
    return NULL;
}

static const char *
read_entry(struct reader *r, char *line)
{
    const char *name = "";
    char *value = line;

    if (r->section == NULL) {
        return "a section such as [postgres] must come first";
    }
    if (!document_is_of_lines(r->section)) {
        value = strchr(line, '=');
        if (value == NULL || value == line) {
            return "expected NAME = VALUE";
        }
        *value++ = 0;
        name = trim(line);
        const char *fault = read_value(&value);

        if (fault != NULL) {
            return fault;
        }
        name = strcmp(r->section, "postgres") == 0 ? fold(line) : name;
    }
    json_t *key = json_sprintf("%s %s %s", r->section, r->scope, name);
    const bool is_twice =
        key != NULL && name[0] != 0 && json_object_get(r->seen, json_string_value(key)) != NULL;

    (void)json_object_set_new(r->seen, json_string_value(key), json_true());
    json_decref(key);
    /* clang-format off */
    if (json_array_append_new(json_object_get(r->page, "entries"),
                              json_pack("{s:s, s:s, s:s, s:s}", "section", r->section,
                                        "scope", r->scope, "name", name, "value", value)) != 0) {
        /* clang-format on */
        return "it is not UTF-8";
    }
    return is_twice ? "this name stands in its section already" : NULL;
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
    struct reader r = {.page = json_pack("{s:[]}", "entries"), .seen = json_object()};
    char *const copy = strndup(text, len);
    struct err faults = {0};
    bool has_text = false;
    size_t number = 0;

    REQUIRE(copy != NULL, "there is memory");
    const bool has_nul = strlen(copy) < len;

    for (char *rest = copy; rest != NULL;) {
        char *line = trim(strsep(&rest, "\n"));
        const bool is_first = !has_text;

        has_text = has_text || line[0] != 0;
        const char *fault = read_line(&r, line, is_first);

        number++;
        if (fault != NULL) {
            (void)err_add(&faults, fault, "line %zu", number);
        }
    }
    if (has_nul) {
        (void)err_add(&faults, "it has a NUL byte", "line %zu", number);
    }
    free(copy);
    json_decref(r.seen);
    *page = faults.code == HA_OK ? r.page : NULL;
    if (faults.code == HA_OK) {
        return HA_OK;
    }
    json_decref(r.page);
    return err_set(err, HA_EINVAL, "%s", faults.text);
}
