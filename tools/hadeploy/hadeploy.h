/*
 * hadeploy.h - reads and checks for deploy/hawser, which runs it from the database image.
 *
 * The engine may be on another machine, so all comes on the standard input: the script's variables
 * as NAME=value and a NUL each, another NUL, and then files. The answer is records of a word, a
 * blank, a text and a NUL; deploy/reader.sh acts on them.
 *
 * Memory: nothing is freed, for the program ends at once.
 */
#ifndef HA_HADEPLOY_HADEPLOY_H
#define HA_HADEPLOY_HADEPLOY_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "base/require.h"

/* Writes a record; the format begins with its word. */
#define TELL(...) ((void)printf(__VA_ARGS__), (void)putchar('\0'))

/* Of a line in a file. The arguments are evaluated only for what is told. */
#define FAULT(path, line, fmt, ...)                                                                \
    (may_tell(true) ? TELL("fault %s line %u: " fmt, path, line, __VA_ARGS__) : (void)0)
#define NOTE(path, line, fmt, ...)                                                                 \
    (may_tell(false) ? TELL("note %s line %u: " fmt, path, line, __VA_ARGS__) : (void)0)

/* Counts a fault or a note. The wrong file would give one for each of its lines. */
bool may_tell(bool is_fault);

char *format(const char *fmt, ...) HA_PRINTF(1, 2);

/* A variable of the script; "" if it is not set. */
const char *get(const char *name);
void set(const char *name, const char *value);

/* Its row in variables.def, or NULL. */
const struct config_variable *row_of(const char *name);

/* The items of a list with commas or blanks, and a NULL. */
char **items(const char *list);

/* `pattern` is an extended regular expression. */
bool matches(const char *text, const char *pattern);

/* The name of the list that is written most like `name`, with `limit` letters at most changed. */
const char *nearest(const char *name, size_t limit, const char *list);

/* A statement of a Python file. The caller sets `at` to a text whose lines end with LF. */
struct python {
    const char *at;
    char *text; /* in one line, without comments */
    char *code; /* the same, with quotes in the place of strings and of what stands in brackets */
    size_t len;
    unsigned line;
    unsigned n_ends;   /* of lines, before `at` */
    const char *fault; /* why Python would refuse it, or NULL */
    bool is_in_block;  /* of `if`, `def` and the like, so it may never run */
    size_t block_indent;
};

bool python_next(struct python *p);

/* `env_lines` has the line of each name in hawser.env. */
void read_env_py(const char *path, char *text, size_t size, const json_t *env_lines);

/* hawser.env, of `env_size` bytes, and behind it an env.py. */
void read_files(char *text, size_t size);
void check_values(void);
void check_own_ports(const char *gateway);

/* From `ports`, lines of "service port protocol mode constraints...". */
void check_others_ports(void);

/* From `n_pgpools`, `had_pgpools`, `had_children`, and `control`, the words of pg_controldata. */
void check_connections(const char *conf_file);

/* From `nodes`, lines of "name address label-of-database", and `labels`, of "node name=value". */
bool find_members(void);
void find_labels(void);

/* Unlike the other verbs, this prints lines for a person. False if a receiver does not work. */
bool try_receivers(const char *urls);

/* Whether a variable's value must not be shown or kept. */
bool may_be_secret(const char *name, const char *value);

/* Writes the record of one line of the file that the Swarm keeps. */
void keep_variable(const char *name, const char *value);
/* The same for each variable of variables.def that has a value now. */
void keep_settable(void);

/* Compose files with a NUL behind each. NULL after a fault. */
json_t *compose_read(const char *at, const char *end);

/* Facts are texts by name: the variables, "image", "mount TARGET", "port NUMBER" and the like. */
json_t *facts_of_compose(const json_t *stack, const json_t *service);
/* What cannot be compared is taken from `wanted`. From `resolve` and `digests.IMAGE`. */
json_t *facts_of_swarm(const json_t *spec, const json_t *wanted);
/* Its keys are the names of those that differ. */
json_t *facts_changed(json_t *had, json_t *wanted);
const char *facts_form(const json_t *service);
/* "" for none. Unlike picture_text(), it takes a name with dots. */
const char *fact(const json_t *facts, const char *name);

/* What the change of that fact gives up, as the predicate of a sentence; NULL = nothing. */
const char *policy_weakening(const char *name, const json_t *had, const json_t *wanted);

#define GATEWAYS "pgpool pgbouncer haproxy"
#define ABSENCES_MAX 128

/* What `docker inspect` says of the stack; NULL where Docker has not answered. */
struct swarm {
    json_t *services;
    json_t *nodes;
    json_t *tasks;
};

enum absence_kind {
    ABSENCE_NONE = 0,
    ABSENCE_COMING,
    ABSENCE_LOST, /* its machine */
    ABSENCE_HELD, /* by an operator */
    ABSENCE_REJECTED,
    ABSENCE_FAILS,
};

/* Whether a member or a gateway runs, and why not. */
struct absence {
    enum absence_kind kind;
    const char *who;
    const char *address; /* NULL for a gateway */
    const char *cause;
    const char *cure; /* a command, a page, or "" */
    int64_t exit_status;
    bool is_voter;
    bool is_database;
    bool is_pending;
};

/* Three answers with a NUL behind each. Returns what follows them. */
const char *swarm_read(struct swarm *swarm, const char *at, const char *end);
/* `name` is without the stack's. NULL if there is none. */
const json_t *swarm_service(const struct swarm *swarm, const char *name);

/* One entry for each, also for those that run. */
size_t absent_members(const struct swarm *swarm, struct absence out[ABSENCES_MAX]);
size_t
absent_gateways(const struct swarm *swarm, const char *name, struct absence out[ABSENCES_MAX]);

/* These two write records "swarm KEY=line", of which deploy/plan.sh has the list. */
void tell_tasks(const struct swarm *swarm);
/* From `verb`, `kept`, `head` (the primary that serves) and `answering` (addresses of agents). */
void tell_plan(const struct swarm *swarm, const json_t *stack);

#endif
