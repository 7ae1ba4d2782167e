#include "agent/postgres/activity/activity_rows.h"

#include <ctype.h>
#include <iconv.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/sql/pg_query.h"
#include "base/memory.h"
#include "base/password_text.h"
#include "base/text.h"

#define STATEMENT_MAX 1200
#define SHORTENED "..."
#define REPLACEMENT "\xef\xbf\xbd"
#define UTF8_PER_BYTE 4

struct reader {
    json_t *row;
    const char *keys; /* those that remain */
    const char *encoding;
};

static bool
is_open(iconv_t converter)
{
    return (intptr_t)converter != -1;
}

/* iconv knows PostgreSQL's names without their underscores, and with CP in place of WIN. It does
 * not know SQL_ASCII, whose texts are most often meant as UTF-8. */
static iconv_t
open_converter(const char *encoding)
{
    const bool is_windows = text_begins(encoding, "WIN");
    char name[32] = "CP";
    size_t len = is_windows ? strlen(name) : 0;

    for (const char *at = encoding + (is_windows ? strlen("WIN") : 0);
         *at != '\0' && len + 1 < sizeof name;
         at++) {
        if (*at != '_') {
            name[len++] = *at;
        }
    }
    name[len] = '\0';
    iconv_t converter = iconv_open("UTF-8", len > 0 ? name : "UTF-8");

    return is_open(converter) ? converter : iconv_open("UTF-8", "UTF-8");
}

/* The result is to be freed. */
static char *
convert(const char *text, const char *encoding)
{
    iconv_t converter = open_converter(encoding);
    char *in = (char *)(uintptr_t)text;
    size_t in_len = strlen(text);
    size_t out_len = in_len * UTF8_PER_BYTE;
    char *converted = MUST(calloc(out_len + 1, 1));
    char *out = converted;

    if (!is_open(converter)) {
        return memcpy(converted, text, in_len);
    }
    while (iconv(converter, &in, &in_len, &out, &out_len) == SIZE_MAX &&
           out_len >= strlen(REPLACEMENT)) {
        out = stpcpy(out, REPLACEMENT);
        out_len -= strlen(REPLACEMENT);
        in++;
        in_len--;
    }
    (void)iconv_close(converter);
    return converted;
}

static json_t *
text_json(const char *text, const char *encoding)
{
    json_t *value = json_string(text);

    if (value != NULL) {
        return value;
    }
    char *converted = convert(text, encoding);

    value = json_string(converted);
    if (value == NULL) { /* iconv accepts code points beyond those of Unicode */
        text_make_printable(converted);
        value = json_string(converted);
    }
    free(converted);
    return value;
}

json_t *
activity_rows_text(const char *text)
{
    return text_json(text, "");
}

static json_t *
statement_json(const char *raw, const char *encoding)
{
    json_t *complete = MUST(text_json(raw, encoding));
    const char *text = json_string_value(complete);
    const char *secret = password_text_find(text);
    char line[STATEMENT_MAX + UTF8_PER_BYTE + sizeof PASSWORD_TEXT_HIDDEN];
    size_t len = 0;

    /* The line ends before a character, not inside one. */
    for (; *text != '\0' && text != secret && (len < STATEMENT_MAX || (*text & 0xc0) == 0x80);
         text++) {
        if (!isspace((unsigned char)*text)) {
            line[len++] = *text;
        } else if (len > 0 && line[len - 1] != ' ') {
            line[len++] = ' ';
        }
    }
    (void)text_copy(line + len,
                    sizeof line - len,
                    text == secret  ? PASSWORD_TEXT_HIDDEN
                    : *text != '\0' ? SHORTENED
                                    : "");
    json_decref(complete);
    return json_string(line);
}

static void
take_field(struct reader *r, const char *text)
{
    const char *word = r->keys;
    const size_t len = strcspn(word, " ");
    const int has_type = !isalpha((unsigned char)word[0]);
    char key[32];

    r->keys += len + (word[len] == ' ');
    if (word[0] == '@') {
        r->encoding = text;
        return;
    }
    json_t *value = word[0] == '?'    ? json_boolean(text[0] == 't')
                    : text[0] == '\0' ? json_null()
                    : word[0] == '#'  ? json_integer(strtoll(text, NULL, 10))
                    : word[0] == '$'  ? statement_json(text, r->encoding)
                    : word[0] == '!'  ? json_string_nocheck(text)
                                      : text_json(text, r->encoding);

    (void)snprintf(key, sizeof key, "%.*s", (int)len - has_type, word + has_type);
    (void)json_object_set_new_nocheck(r->row, key, value);
}

void
activity_rows_add_answer(json_t *rows, const char *keys, const struct pg_answer *answer)
{
    for (int i = 0; i < answer->n_rows; i++) {
        struct reader r = {.row = json_object(), .keys = keys, .encoding = ""};

        for (int column = 0; *r.keys != '\0'; column++) {
            take_field(&r, pg_answer_get(answer, i, column));
        }
        (void)json_array_append_new(rows, r.row);
    }
}

void
activity_rows_add_lines(json_t *rows, const char *keys, const char *lines)
{
    char *copy = MUST(strdup(lines));
    char *rest = copy;

    for (char *line = strsep(&rest, "\n"); rest != NULL; line = strsep(&rest, "\n")) {
        struct reader r = {.row = json_object(), .keys = keys, .encoding = ""};

        while (*r.keys != '\0' && line != NULL) {
            take_field(&r, strsep(&line, "\t"));
        }
        (void)json_array_append_new(rows, r.row);
    }
    free(copy);
}
