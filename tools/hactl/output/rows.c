#include "tools/hactl/output/rows.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/output/yaml_text.h"

enum row_format
rows_format(const struct options *options, enum row_format usual)
{
    if (options->format != FORMAT_UNSAID) {
        return (enum row_format)options->format;
    }
    return options->is_json ? FORMAT_JSON : usual;
}

/* As Python prints it, because scripts compare the output of patronictl with "False". */
static void
print_value(json_t *value, FILE *to)
{
    const char *before = "{";
    const char *name;
    json_t *inner;

    if (json_is_string(value)) {
        (void)fputs(json_string_value(value), to);
    } else if (json_is_boolean(value) || json_is_null(value)) {
        (void)fputs(json_is_null(value) ? "None" : json_is_true(value) ? "True" : "False", to);
    } else if (json_object_size(value) == 0) {
        (void)json_dumpf(value, to, JSON_ENCODE_ANY);
    }
    json_object_foreach(value, name, inner)
    {
        char text[128];

        render_tag_value(inner, text, sizeof text);
        (void)fprintf(to, "%s%s: %s", before, name, text);
        before = ", ";
    }
    (void)fputs(json_object_size(value) > 0 ? "}" : "", to);
}

static void
print_line(const json_t *values, const char *delimiter, FILE *to)
{
    for (size_t i = 0; i < json_array_size(values); i++) {
        (void)fputs(i == 0 ? "" : delimiter, to);
        print_value(json_array_get(values, i), to);
    }
    (void)fputc('\n', to);
}

static void
put_cell(struct table *t, size_t column, json_t *value)
{
    char *text = NULL;
    size_t len = 0;
    FILE *to = MUST(open_memstream(&text, &len));

    print_value(value, to);
    (void)fclose(to);
    table_cell(t, column, "%s", text);
    free(text);
}

static void
print_pretty(const char *title, const json_t *columns, const json_t *rows, FILE *to)
{
    const size_t first = title == NULL ? 0 : 1;
    struct table t;

    table_init(&t, title);
    for (size_t k = first; k < json_array_size(columns); k++) {
        const char *head = json_string_value(json_array_get(columns, k));
        const bool is_lag = title != NULL && strstr(head, " Lag") != NULL;
        bool is_right = is_lag || strstr(head, "LSN") != NULL;

        for (size_t i = 0; i < json_array_size(rows); i++) {
            is_right = is_right || json_is_integer(json_array_get(json_array_get(rows, i), k));
        }
        table_column(&t, is_lag ? "Lag" : head, is_right);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        table_row(&t, NULL);
        for (size_t k = first; k < json_array_size(columns) && k < json_array_size(row); k++) {
            put_cell(&t, k - first, json_array_get(row, k));
        }
    }
    table_print(&t, to);
}

static json_t *
objects_of(const json_t *columns, const json_t *rows, bool keeps_empty)
{
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *object = json_object();

        for (size_t k = 0; k < json_array_size(columns); k++) {
            json_t *value = json_array_get(json_array_get(rows, i), k);

            if (keeps_empty || !json_is_string(value) || json_string_length(value) > 0) {
                (void)json_object_set(object, json_string_value(json_array_get(columns, k)), value);
            }
        }
        (void)json_array_append_new(list, object);
    }
    return list;
}

void
rows_print(const struct context *c,
           enum row_format format,
           const char *title,
           const json_t *columns,
           const json_t *rows)
{
    const char *delimiter = c->options.query.delimiter != NULL ? c->options.query.delimiter : "\t";

    if (format == FORMAT_PRETTY) {
        print_pretty(title, columns, rows, c->out);
    } else if (format == FORMAT_TSV) {
        print_line(columns, delimiter, c->out);
        for (size_t i = 0; i < json_array_size(rows); i++) {
            print_line(json_array_get(rows, i), delimiter, c->out);
        }
    } else {
        json_t *list = objects_of(columns, rows, title == NULL);

        if (format == FORMAT_YAML) {
            yaml_text_print(list, c->out);
        } else { /* on one line, as patronictl has it */
            (void)json_dumpf(list, c->out, 0);
            (void)fputc('\n', c->out);
        }
        json_decref(list);
    }
}
