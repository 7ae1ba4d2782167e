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

#endif
