/*
 * table.h - a table of text in patronictl's frame, laid out by libsmartcols.
 *
 * Memory: texts are copied, but for the title. table_print() or table_free() releases them.
 */
#ifndef HA_TOOLS_TABLE_H
#define HA_TOOLS_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "base/require.h"

struct table {
    const char *title; /* may be NULL */
    size_t n_columns;
    size_t n_rows;
    struct libscols_table *cells; /* its first line has the heads */
};

void table_init(struct table *table, const char *title);

/* All columns come before the first row. Figures stand to the right. */
void table_column(struct table *table, const char *head, bool is_right);

/* Several at once: "Member|>Lag", where ">" puts a column to the right. */
void table_columns(struct table *table, const char *heads);

/* Begins a row. `color` is an escape sequence, or NULL. */
void table_row(struct table *table, const char *color);

/* A cell of the newest row. Control characters become question marks. */
void table_cell(struct table *table, size_t column, const char *fmt, ...) HA_PRINTF(3, 4);

/* The columns that a text of UTF-8 takes: one for each character. */
size_t table_width_of(const char *text);

/* Prints the table, and releases it. */
void table_print(struct table *table, FILE *to);
void table_free(struct table *table);

#endif
