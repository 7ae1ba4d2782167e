/*
 * import_file.h - reads another server's configuration: Patroni's YAML, or a postgresql.conf.
 */
#ifndef HA_TOOLS_HACTL_IMPORT_FILE_H
#define HA_TOOLS_HACTL_IMPORT_FILE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* The mapping in a YAML file, to be released; NULL after a message. */
json_t *import_file_load_yaml(const char *path, FILE *err_out);

/*
 * A configuration of Patroni, to be released; NULL after a message. The settings of a
 * postgresql.conf are its postgresql.parameters, and `left_out` gets the includes that are absent.
 */
json_t *import_file_load(const char *path, json_t *left_out, bool *is_patronis, FILE *err_out);

#endif
