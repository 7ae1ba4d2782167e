#include "tools/hactl/app/script.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/memory.h"
#include "base/text.h"

#define PIECE_BYTES 65536
#define STATEMENT_MAX ((size_t)1 << 30) /* the server's own limit */

static void
make_room(struct script *s, size_t n_more)
{
    if (s->len + n_more >= s->size) {
        s->size = 2 * (s->len + n_more);
        s->text = MUST(realloc(s->text, s->size));
    }
}

static int
peek(const struct script *s)
{
    return ungetc(getc_unlocked(s->file), s->file);
}

/* Adds the next byte to the text. A NUL stays unread, and so ends each later call too. */
static int
take(struct script *s)
{
    const int c = getc_unlocked(s->file);

    if (c <= 0 || s->len >= STATEMENT_MAX) {
        (void)ungetc(c, s->file);
        return EOF;
    }
    make_room(s, 1);
    s->text[s->len++] = (char)c;
    s->text[s->len] = '\0';
    return c;
}

static bool
take_if(struct script *s, int wanted)
{
    return peek(s) == wanted && take(s) != EOF;
}

static bool
is_of_word(int c)
{
    return isalnum(c) || c == '_' || c >= 0x80;
}

static void
take_line(struct script *s)
{
    while (peek(s) != '\n' && peek(s) != '\r' && take(s) != EOF) {
    }
}

static void
take_quoted(struct script *s, int quote, bool has_escapes)
{
    for (int c; (c = take(s)) != EOF && (c != quote || take_if(s, quote));) {
        if (c == '\\' && has_escapes) {
            (void)take(s);
        }
    }
}

static void
take_comment(struct script *s)
{
    for (int c, depth = 1; depth > 0 && (c = take(s)) != EOF;) {
        depth += (c == '/' && take_if(s, '*')) - (c == '*' && take_if(s, '/'));
    }
}

/* Behind a dollar sign, which may also begin a parameter. */
static void
take_dollar_quoted(struct script *s)
{
    const size_t tag = s->len - 1;

    if (isdigit(peek(s))) {
        return;
    }
    while (is_of_word(peek(s)) && take(s) != EOF) {
    }
    if (!take_if(s, '$')) {
        return;
    }
    const size_t n = s->len - tag;

    while (take(s) != EOF &&
           (s->len < tag + 2 * n || memcmp(s->text + s->len - n, s->text + tag, n) != 0)) {
    }
}

enum token { TOKEN_OTHER, TOKEN_BLANK, TOKEN_BEGIN, TOKEN_ATOMIC, TOKEN_END, TOKEN_SEMICOLON };

static enum token
take_word(struct script *s)
{
    const size_t first = s->len - 1;

    while ((is_of_word(peek(s)) || peek(s) == '$') && take(s) != EOF) {
    }
    if (strcasecmp(s->text + first, "E") == 0 && take_if(s, '\'')) {
        take_quoted(s, '\'', true);
    }
    return strcasecmp(s->text + first, "BEGIN") == 0    ? TOKEN_BEGIN
           : strcasecmp(s->text + first, "ATOMIC") == 0 ? TOKEN_ATOMIC
           : strcasecmp(s->text + first, "END") == 0    ? TOKEN_END
                                                        : TOKEN_OTHER;
}

/* `c` is its first byte, which the text has already. */
static enum token
take_token(struct script *s, int c)
{
    if (c == '-' && take_if(s, '-')) {
        take_line(s);
        return TOKEN_BLANK;
    }
    if (c == '/' && take_if(s, '*')) {
        take_comment(s);
        return TOKEN_BLANK;
    }
    if (c == '\'' || c == '"') {
        take_quoted(s, c, c == '\'' && s->has_escapes);
    } else if (c == '$') {
        take_dollar_quoted(s);
    }
    return is_of_word(c) ? take_word(s)
           : isspace(c)  ? TOKEN_BLANK
           : c == ';'    ? TOKEN_SEMICOLON
                         : TOKEN_OTHER;
}

static bool
is_routine(const struct script *s)
{
    const char *rest = strncasecmp(s->text, "CREATE OR REPLACE ", 18) == 0 ? s->text + 18
                       : strncasecmp(s->text, "CREATE ", 7) == 0           ? s->text + 7
                                                                           : "";

    return strncasecmp(rest, "FUNCTION", 8) == 0 || strncasecmp(rest, "PROCEDURE", 9) == 0;
}

/* A rule has semicolons in parentheses, and a function between BEGIN ATOMIC and END. Unlike the END
 * of a CASE, that one stands where a statement would begin. */
static enum script_item
take_statement(struct script *s, int c)
{
    enum token last = TOKEN_OTHER;
    bool is_in_body = false;

    for (int depth = 0; c != EOF; c = take(s)) {
        enum token token = take_token(s, c);

        depth += (c == '(') - (c == ')');
        if (token == TOKEN_SEMICOLON && depth <= 0 && !is_in_body) {
            return SCRIPT_STATEMENT;
        }
        if (token == TOKEN_ATOMIC && last == TOKEN_BEGIN && depth == 0 && !is_in_body &&
            is_routine(s)) {
            is_in_body = true;
            token = TOKEN_SEMICOLON;
        }
        is_in_body &= token != TOKEN_END || last != TOKEN_SEMICOLON;
        last = token == TOKEN_BLANK ? last : token;
    }
    return SCRIPT_BROKEN;
}

enum script_item
script_next(struct script *s)
{
    int c;

    s->rows = ROWS_AHEAD;
    do {
        s->len = 0;
        c = take(s);
    } while (isspace(c));
    if (c == EOF) {
        return feof(s->file) ? SCRIPT_END : SCRIPT_BROKEN;
    }
    if (c == '\\' || (c == '-' && peek(s) == '-')) {
        take_line(s);
        return c == '-' ? SCRIPT_COMMENT : SCRIPT_COMMAND;
    }
    return take_statement(s, c);
}

enum script_item
script_next_rows(struct script *s)
{
    for (int c; s->rows == ROWS_AHEAD && (c = take(s)) != EOF;) {
        s->rows = c == '\n' ? ROWS_AT_LINE : ROWS_AHEAD;
    }
    s->len = 0;
    make_room(s, (size_t)2 * PIECE_BYTES);
    while (s->rows != ROWS_OVER && s->len < PIECE_BYTES) {
        const char *line = fgets_unlocked(s->text + s->len, PIECE_BYTES, s->file);
        const size_t n = line != NULL ? strlen(line) : 0;
        const bool is_whole = n > 0 && line[n - 1] == '\n';

        if (!is_whole && n < PIECE_BYTES - 1) {
            return SCRIPT_BROKEN;
        }
        if (s->rows == ROWS_AT_LINE &&
            (strcmp(line, "\\.\n") == 0 || strcmp(line, "\\.\r\n") == 0)) {
            s->rows = ROWS_OVER;
        } else {
            s->rows = is_whole ? ROWS_AT_LINE : ROWS_IN_LINE;
            s->len += n;
        }
    }
    return s->len > 0 ? SCRIPT_ROWS : SCRIPT_END;
}

bool
script_is_one_of(const char *text, const char *const *beginnings)
{
    while (*beginnings != NULL && !text_begins(text, *beginnings)) {
        beginnings++;
    }
    return *beginnings != NULL;
}
