/*
 * variable.h - a row of variables.def, and how a value is read by it. For the agent and hapool.
 *
 * Pure: the same text gives the same answer. Errors: HA_EINVAL and "NAME=value: what is wrong.
 * what to use".
 */
#ifndef HA_CONFIG_VARIABLE_H
#define HA_CONFIG_VARIABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* Who gets a variable in the stack of deploy/; bits. */
enum config_to {
    TO_SCRIPT = 1, /* no container: deploy/hawser uses it */
    TO_DATABASE = 2,
    TO_WITNESS = 4,
    TO_PGPOOL = 8,
    TO_PGBOUNCER = 16,
    /* The founders, witnesses among them, must agree on the whole declaration. */
    TO_AGENTS = TO_DATABASE | TO_WITNESS,
    TO_ALL = TO_AGENTS | TO_PGPOOL | TO_PGBOUNCER,
};

/* How a variable can change while the agent runs. */
enum config_live {
    LIVE_NEVER = 0,
    LIVE_NODE,    /* by hactl settings, also for one member or role, and by HA_SETTINGS_FILE */
    LIVE_CLUSTER, /* by hactl settings, for all: it is part of the declaration */
    LIVE_TAG,     /* by hactl tags, and by HA_SETTINGS_FILE */
};

enum variable_type {
    VARIABLE_UNTYPED = 0, /* a function reads it, or no program does */
    VARIABLE_NUMBER,
    VARIABLE_BYTES,
    VARIABLE_INTERVAL,
    VARIABLE_CHOICE,
    VARIABLE_TEXT,
    VARIABLE_PATH,
};

/* A member of a program's configuration. The size is 0 where there is none. */
struct variable_field {
    size_t offset;
    size_t size;
};

#define VARIABLE_FIELD(type, member)                                                               \
    {                                                                                              \
        .offset = offsetof(type, member), .size = sizeof(((type *)NULL)->member)                   \
    }

struct config;
typedef int (*config_read_fn)(struct config *out, struct err *err);

/* A row of variables.def, which explains most of this. Texts that are not given are NULL. */
struct config_variable {
    const char *name;
    const char *fallback; /* what holds when it is not set */
    const char *help;
    uint8_t type;      /* enum variable_type */
    const char *range; /* for people */
    const char *least; /* the bounds of a number, written as values are */
    const char *most;
    bool allows_zero;        /* also below `least` */
    const char *words;       /* values that may have any letter case, with ", " between them */
    const char *otherwise;   /* the default as a value, where `fallback` is prose; "" = zero */
    const char *short_below; /* a shorter span, such as "1h", gets a warning about its unit */
    unsigned scale;          /* the field gets so many times the number */
    bool is_removed;         /* `fallback` is its harmless value, and `help` the advice */

    /* For the agent: */
    bool is_other;       /* it does not read it */
    bool is_secret;      /* NAME_FILE is read as well; the value is never shown */
    bool may_be_file;    /* NAME_FILE is read as well, as in the official image */
    bool is_of_database; /* a witness does not judge it */
    uint8_t live;        /* enum config_live */
    uint8_t level;       /* the cluster's level from which it may be declared; 0 = any */
    struct variable_field field;
    config_read_fn then;
    config_read_fn by;

    /* For hapool: */
    unsigned gateways; /* enum config_to: which of them read it */
    struct variable_field gateway_field;

    /* For dev/variables: */
    bool is_shown;       /* hawser.env has it without a # */
    unsigned to;         /* enum config_to */
    const char *preset;  /* what the stack gives where hawser.env does not set it */
    const char *value;   /* what the stack gives instead of ${NAME:-preset} */
    const char *why_not; /* why hawser.env may not set it */
    const char *example; /* its value in hawser.env, instead of the default */
    const char *hint;    /* what hawser.env says after the meaning */
};

/*
 * Checks `value` and puts it into `field` of `config`; NULL stands for the default. `like` is the
 * field of the variable that the default names, if it names one.
 */
int variable_read(const struct config_variable *v,
                  const char *value,
                  void *config,
                  struct variable_field field,
                  const struct variable_field *like,
                  struct err *err) HA_MUST_CHECK;

/* The row of the first `len` bytes of `name`, or NULL. A table ends with a row without a name. */
const struct config_variable *
variable_find(const struct config_variable *table, const char *name, size_t len);

/*
 * Adds the name and the advice to `faults`, which begins zeroed, if the variable is a removed one
 * and `value` asks for something. `v` and `value` may be NULL. True if it has added them.
 */
bool variable_note_removed(const struct config_variable *v, const char *value, struct err *faults);

/* Copies a text that must fit. */
int config_parse_text(const char *name, const char *value, char *out, size_t size, struct err *err)
    HA_MUST_CHECK;

/* A plain decimal number within bounds. */
int config_parse_number(const char *name,
                        const char *value,
                        uint64_t min,
                        uint64_t max,
                        uint64_t *out,
                        struct err *err) HA_MUST_CHECK;

/* "0", or a number with s, min, h or d. False for anything else, and beyond `max_s`. */
bool config_parse_seconds(const char *value, uint32_t max_s, uint32_t *out_s);

/* A cluster's ID, as hactl status --verbose shows it; "" gives 0. */
int config_parse_cluster_id(const char *name, const char *value, uint64_t *out, struct err *err)
    HA_MUST_CHECK;

/* One of the words in `choices`, which has ", " between them; its index. */
int config_parse_choice(const char *name,
                        const char *value,
                        const char *choices,
                        uint8_t *out,
                        struct err *err) HA_MUST_CHECK;

#endif
