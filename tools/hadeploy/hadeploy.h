/*
 * hadeploy.h - decides for deploy/hawser, which runs it from the database image.
 *
 * The engine may be on another machine, so all comes on the standard input: the script's variables
 * as NAME=value and a NUL each, another NUL, and then files. The answer is records of a word, a
 * blank, a text and a NUL; deploy/reader.sh acts on them. records.h has more.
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
#define TELL(...) tell(format(__VA_ARGS__))
void tell(const char *text);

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
const char *get_or(const char *name, const char *otherwise);
bool is_set(const char *name);
bool is(const char *name, const char *value);
/* With the stack's default. */
const char *get_or_preset(const char *name);
/* Its file and line, or "". */
const char *place_of_variable(const char *name);

/* These two also tell the script. */
void set(const char *name, const char *value);
void set_from_file(const char *name, const char *value, const char *path, unsigned line);
void set_here(const char *name, const char *value);

bool same(const char *a, const char *b);
const char *in_capitals(const char *text);
const char *in_small_letters(const char *text);
/* With each of those characters twice, as CSV and compose files escape them. */
const char *doubled(const char *text, char c);
/* The name that Docker gives a service, secret or config of the stack. */
const char *of_stack(const char *name);
/* Twelve digits of the SHA-256 of a text and the bytes after it. */
const char *sum_of(const char *first, const char *bytes, size_t size);

/* The element of an array of texts; "" if there is none. */
const char *text_at(const json_t *array, size_t i);
void put(json_t *object, const char *name, const char *value);
/* What lies at a path such as "Spec.Labels", or NULL. */
json_t *below(const json_t *json, const char *path);

#define EACH(item, array)                                                                          \
    for (json_t **item##_at = elements(array), *(item) = NULL; ((item) = *item##_at) != NULL;      \
         item##_at++)
json_t **elements(const json_t *array);

/* Its row in variables.def, or NULL. */
const struct config_variable *row_of(const char *name);

/* The items of a list with commas or blanks, and a NULL. */
char **items(const char *list);
size_t count(const char *list);
/* Each item once, with blanks between them. */
const char *sorted(char **all);
/* The list with one more item, unless it has that one. */
const char *with(const char *list, const char *separator, const char *item);
/* The lines that are not empty, and a NULL. */
char **lines_of(const char *text);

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

/* A NUL follows each text. Returns the variables of other programs. */
json_t *read_files(char *env, size_t env_size, char *env_py, size_t env_py_size);
bool check_stack_name(void);
void check_values(void);
/* Of a size such as 4g or 512MB; 0 for any other text. */
long long bytes_of(const char *size);
void check_own_ports(const char *gateway);

/* From `ports`, lines of "service port protocol mode constraints...". Returns NAME=port of each
 * that no service publishes yet. */
const char *check_others_ports(void);

/* From `n_pgpools`, `had_pgpools`, `had_children`, and `control`, the words of pg_controldata. */
void check_connections(const char *conf_file);
/* For so many gateways with a read port. */
unsigned long connections_needed(unsigned long n_pgpools, unsigned long sessions);

/* From `nodes`, lines of "name address label-of-database", and `labels`, of "node name=value".
 * The addresses of `expelled` need no node. */
bool find_members(void);
/* Returns the tags, one in each line. */
const char *find_labels(void);
/* Of the node with that name or address; "" if there is none. */
const char *address_of(const char *who);

/* Unlike the other verbs, this prints lines for a person. False if a receiver does not work. */
bool try_receivers(const char *urls);

/* Whether a variable's value must not be shown or kept. */
bool may_be_secret(const char *name, const char *value);

/* NAME=value as hawser.env has it, or NULL if no line can hold that value. */
const char *line_for_file(const char *name, const char *value);
/* Adds a line to the file that the Swarm keeps. */
void keep_variable(const char *name, const char *value);
/* The same for each variable of variables.def that has a value now. Returns the file. */
const char *keep_settable(void);

/* Takes a compose file into `stack`, which may be NULL. */
json_t *compose_add(json_t *stack, const char *text);
json_t *compose_merge(json_t *stack, json_t *file);
/* Variables, labels and networks may also be written as a list of NAME or NAME=value. Anything
 * other than a list gives an empty mapping. */
json_t *compose_list_as_mapping(const json_t *list);
/* Copies: with the values of the variables, and with a text for each number and boolean. */
json_t *compose_filled(json_t *stack);
json_t *compose_as_texts(json_t *stack);
/* Makes numbers and booleans of the texts where Docker demands them in a service. */
void compose_give_types(json_t *tree);

/* Facts are texts by name: the variables, "image", "mount TARGET", "port NUMBER" and the like. */
json_t *facts_of_compose(const json_t *stack, const json_t *service);
/* What cannot be compared is taken from `wanted`. From `resolve` and `digests.IMAGE`. */
json_t *facts_of_swarm(const json_t *spec, const json_t *wanted);
/* Its keys are the names of those that differ. */
json_t *facts_changed(json_t *had, json_t *wanted);
#define FORM "other options"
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
    json_t *networks;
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

/* The first element that has this text at that path, or NULL. */
const json_t *swarm_find(const json_t *list, const char *path, const char *text);
/* `name` is without the stack's. NULL if there is none. */
const json_t *swarm_service(const struct swarm *swarm, const char *name);

/* One entry for each, also for those that run. */
size_t absent_members(const struct swarm *swarm, struct absence out[ABSENCES_MAX]);
size_t
absent_gateways(const struct swarm *swarm, const char *name, struct absence out[ABSENCES_MAX]);

/* These two write records "swarm KEY=line", of which deploy/waits.sh has the list. */
void tell_tasks(const struct swarm *swarm);
void tell_updates(const struct swarm *swarm);
/* Whether a task of the newest run of the job `declare` has ended well. */
bool is_declared(const struct swarm *swarm);

/* Writes records "seen KEY=text" of the answer of `hactl status --json`. */
void tell_status(const json_t *status);
/* What the cluster loses with the list of HA_MEMBERS, in lines; NULL if no cluster has answered. */
const char *status_loss(const json_t *status);
bool status_ignores_restore(const json_t *status);
/* "" unless exactly one cluster has answered. */
const char *status_cluster(const json_t *status);
/* Why HA_DECLARATION must not move the primary, or NULL. */
const char *status_refusal_of_number(const json_t *status);

struct plan {
    json_t *changes; /* the keys of these two are sentences */
    json_t *weakenings;
    json_t *mounts;     /* by service, the directories of the node */
    const char *danger; /* "" = none */
    /* Lists of services: */
    const char *added;
    const char *restarts;
    const char *stays;
    const char *new_images;
    const char *awaits;
    const char *awaits_rollback;
    const char *goes_back; /* when a new task fails */
};

/* From `verb`, `head` (the primary that serves), `answering` and `expelled` (addresses). */
struct plan plan_make(const struct swarm *swarm, json_t *stack);

/* Answers the deploy/hawser of 0.2.0 to 0.4.0. False for a verb that those do not have. */
bool answer_older_script(const char *verb, char *at, char *end);

#endif
