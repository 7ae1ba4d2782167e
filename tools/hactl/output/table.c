#include "tools/hactl/output/table.h"

#include <libsmartcols.h>
#include <locale.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* libsmartcols draws no frame, and does not pad its last column. So each line gets one more cell
 * with this text, which is cut off again. */
#define LAST_CELL "."

void
table_init(struct table *table, const char *title)
{
    *table = (struct table){.title = title, .cells = scols_new_table()};
    REQUIRE(table->cells != NULL && scols_table_set_column_separator(table->cells, " | ") == 0,
            "there is memory");
    (void)scols_table_enable_noheadings(table->cells, 1);
    (void)scols_table_enable_noencoding(table->cells, 1);
    (void)scols_table_set_termforce(table->cells, SCOLS_TERMFORCE_NEVER); /* no cell is cut */
}

/* The column has no name: its head is its first cell, and is aligned like the others. */
void
table_column(struct table *table, const char *head, bool is_right)
{
    REQUIRE(table->n_rows == 0, "columns come first");
    REQUIRE(scols_table_new_column(table->cells, "", 0, is_right ? SCOLS_FL_RIGHT : 0) != NULL &&
                (table->n_columns > 0 || scols_table_new_line(table->cells, NULL) != NULL),
            "there is memory");
    table->n_columns++;
    table_cell(table, table->n_columns - 1, "%s", head);
}

void
table_row(struct table *table, const char *color)
{
    struct libscols_line *line = scols_table_new_line(table->cells, NULL);

    REQUIRE(line != NULL && (color == NULL || scols_line_set_color(line, color) == 0),
            "there is memory");
    table->n_rows++;
}

void
table_cell(struct table *table, size_t column, const char *fmt, ...)
{
    char *text = NULL;
    va_list args;

    REQUIRE(column < table->n_columns, "the table has that column");
    va_start(args, fmt);
    const int len = vasprintf(&text, fmt, args);
    va_end(args);
    REQUIRE(len >= 0, "there is memory");
    for (char *at = text; *at != 0; at++) {
        if ((unsigned char)*at < 0x20 || *at == 0x7f) {
            *at = '?';
        }
    }
    (void)scols_line_set_data(scols_table_get_line(table->cells, table->n_rows), column, text);
    free(text);
}

size_t
table_width_of(const char *text)
{
    size_t n = 0;

    for (; *text != 0; text++) {
        n += ((unsigned char)*text & 0xc0) != 0x80;
    }
    return n;
}

/* The lines, to be freed. Texts are UTF-8 whatever the environment says, and are measured so. */
static char *
lay_out(struct table *t)
{
    locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    locale_t before = uselocale(utf8);
    char *text = NULL;

    REQUIRE(scols_table_new_column(t->cells, "", 0, 0) != NULL, "there is memory");
    for (size_t i = 0; i <= t->n_rows; i++) {
        (void)scols_line_set_data(scols_table_get_line(t->cells, i), t->n_columns, LAST_CELL);
    }
    REQUIRE(scols_print_table_to_string(t->cells, &text) == 0 && text != NULL, "there is memory");
    (void)uselocale(before);
    if (utf8 != (locale_t)0) {
        freelocale(utf8);
    }
    return text;
}

/* "+ Title ---+-----+", by the line of the heads. The title lies over it, as far as it goes. */
static void
print_border(const char *heads, const char *title, FILE *to)
{
    const size_t width = strcspn(heads, "\n") - strlen(" " LAST_CELL);
    size_t covered = title == NULL ? 0 : table_width_of(title) + 1;

    (void)fprintf(to, title == NULL ? "+-%s" : "+ %s ", title == NULL ? "" : title);
    for (size_t i = 0; i + 1 < width; i++) {
        if (((unsigned char)heads[i] & 0xc0) == 0x80) {
            continue;
        }
        if (covered > 0) {
            covered--;
        } else {
            (void)fputc(heads[i] == '|' ? '+' : '-', to);
        }
    }
    (void)fputs("+\n", to);
}

void
table_print(struct table *t, FILE *to)
{
    char *text = lay_out(t);
    const char *line = text;

    print_border(text, t->title, to);
    for (size_t i = 0; i <= t->n_rows && *line != 0; i++) {
        const char *color = scols_line_get_color(scols_table_get_line(t->cells, i));
        const size_t len = strcspn(line, "\n");

        (void)fprintf(to,
                      "%s| %.*s%s\n",
                      color == NULL ? "" : color,
                      (int)(len - strlen(" " LAST_CELL)),
                      line,
                      color == NULL ? "" : "\x1b[0m");
        line += len + (line[len] == '\n');
        if (i == 0) {
            print_border(text, NULL, to);
        }
    }
    print_border(text, NULL, to);
    free(text);
    table_free(t);
}

void
table_free(struct table *table)
{
    scols_unref_table(table->cells);
    table->cells = NULL;
}

void
table_columns(struct table *table, const char *heads)
{
    for (const char *at = heads; at != NULL;) {
        const char *bar = strchr(at, '|');
        const bool is_right = *at == '>';
        char head[64];

        (void)snprintf(head, sizeof head, "%.*s", (int)strcspn(at + is_right, "|"), at + is_right);
        table_column(table, head, is_right);
        at = bar == NULL ? NULL : bar + 1;
    }
}
