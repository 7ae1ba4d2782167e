/*
 * patroni_file.h - what a configuration of Patroni comes to in the declared document.
 *
 * Only what an agent cannot know is decided here, such as which settings are of the old machines.
 */
#ifndef HA_TOOLS_HACTL_PATRONI_FILE_H
#define HA_TOOLS_HACTL_PATRONI_FILE_H

#include <jansson.h>

enum patroni_place {
    PATRONI_NOWHERE = 0,
    PATRONI_OF_BOOTSTRAP, /* added once to initdb's file */
    PATRONI_OF_DCS,       /* what the dynamic configuration began with */
    PATRONI_OF_CLUSTER,   /* the dynamic configuration */
    PATRONI_OF_MEMBER,
};

struct patroni_file {
    json_t *settings; /* by the file's key, a change of [postgres] or [agent] */
    json_t *lines;    /* by "hba" and "ident", a list of texts */
    json_t *left_out; /* by the file's key, why; never the value, which may be a password */
    enum patroni_place hba_place;
};

/*
 * Fills the three objects from a patroni.yml, or from the output of `patronictl show-config`.
 * `config` is used up. `declaration` is that of the cluster's status.
 */
void patroni_file_read(json_t *config, const json_t *declaration, struct patroni_file *out);

/* What that value costs against Hawser's default, or NULL. */
const char *patroni_file_cost(const char *name, const char *value);

/* In milliseconds or bytes; `unit` is that of a bare number. -1 if the text is no number. */
double patroni_file_amount(const char *text, double unit);

#endif
