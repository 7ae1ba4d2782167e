/*
 * import_file.h - reads another server's configuration: Patroni's YAML, a postgresql.conf, or
 * ALTER SYSTEM statements.
 */
#ifndef HA_TOOLS_HACTL_IMPORT_FILE_H
#define HA_TOOLS_HACTL_IMPORT_FILE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

enum import_format { IMPORT_PATRONI, IMPORT_CONF, IMPORT_STATEMENTS };

/* The mapping in a YAML file, to be released; NULL after a message. */
json_t *import_file_load_yaml(const char *path, FILE *err_out);

/*
 * A configuration of Patroni, to be released; NULL after a message. The settings of the other
 * formats are its postgresql.parameters, and `left_out` gets absent includes, and resets.
 */
json_t *
import_file_load(const char *path, json_t *left_out, enum import_format *format, FILE *err_out);

#endif
