/*
 * rows.h - rows in patronictl's formats: pretty, tsv, json and yaml.
 */
#ifndef HA_TOOLS_HACTL_ROWS_H
#define HA_TOOLS_HACTL_ROWS_H

#include "tools/hactl/common/hactl.h"

/* The format that --format or --json asks for, else `usual`. */
enum row_format rows_format(const struct options *options, enum row_format usual);

/*
 * `columns` is an array of texts, and `rows` an array of arrays of any values. With a title, which
 * only pretty shows, it is a list of members: pretty leaves out the first column, the cluster's
 * name, and JSON and YAML leave out empty texts.
 */
void rows_print(const struct context *c,
                enum row_format format,
                const char *title,
                const json_t *columns,
                const json_t *rows);

#endif
