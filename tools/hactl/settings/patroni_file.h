/*
 * patroni_file.h - what a configuration of Patroni comes to in the declared document.
 *
 * Only what an agent cannot know is decided here, such as which settings are of the old machines.
 */
#ifndef HA_TOOLS_HACTL_PATRONI_FILE_H
#define HA_TOOLS_HACTL_PATRONI_FILE_H

#include <jansson.h>
#include <stdio.h>

struct patroni_file {
    json_t *settings; /* by the file's key, a change of [postgres] or [agent] */
    json_t *lines;    /* by "hba" and "ident", a list of texts */
    json_t *left_out; /* by the file's key, why; never the value, which may be a password */
};

/* The mapping in a YAML file, to be released; NULL after a message. */
json_t *patroni_file_load(const char *path, FILE *err_out);

/*
 * Fills the three objects from a patroni.yml, or from the output of `patronictl show-config`.
 * `config` is used up. `sync` is the HA_SYNC that is in force.
 */
void patroni_file_read(json_t *config, const char *sync, const struct patroni_file *out);

/* What that value costs against Hawser's default, or NULL. */
const char *patroni_file_cost(const char *name, const char *value);

#endif
