/*
 * command_name.h - makes a message suggest the command that its reader can run.
 *
 * Messages are written with `hactl` and `deploy/hawser`. On a Swarm, the reader runs both as
 * `hawser`. Like a translation, the name goes into our own literal before any value is formatted
 * in, so a user's text never changes. Never pass a finished text to these functions.
 *
 * Most functions that format a message, such as err_set(), name their format themselves.
 * tests/static/tidy/rule_command_name.py finds the literals that nothing names.
 *
 * Memory: results are in a static pool, and stay valid until the next command_name_set().
 * Errors: none. If the pool is full, the result is the literal itself.
 */
#ifndef HA_BASE_COMMAND_NAME_H
#define HA_BASE_COMMAND_NAME_H

#include <stdio.h>

/* With its NUL. A buffer for a message needs this much for each command in the message. */
#define COMMAND_NAME_MAX 256

/* Marks a literal that must keep the program's own name, such as a stored value, or a command for
 * the JSON key "command". */
#define UNNAMED(literal) literal

/* Marks a literal in a table. The code that reads the table names it. */
#define NAMED_LATER(literal) literal

/* Call it before any thread starts. NULL, "" and a name that is too long all mean hactl. */
void command_name_set(const char *text);

const char *command_name(void);

/*
 * Returns the literal with the name in place of each `hactl` that begins a command. If the name
 * runs the script, it also replaces `deploy/hawser`, and the prefix "hactl:" becomes "hawser:".
 */
const char *named_text(const char *literal);

/* The same for a format of printf(). The compiler checks the values against the literal. */
const char *named_format(const char *literal) __attribute__((format_arg(1)));

/* The same for a statement with messages in SQL strings. They must not be formats of format(). */
const char *named_sql(const char *literal);

#define named_fputs(literal, to) (void)fputs(named_text(literal), to)
#define named_fprintf(to, literal, ...) (void)fprintf(to, named_format(literal), __VA_ARGS__)
#define named_snprintf(out, size, literal, ...)                                                    \
    (void)snprintf(out, size, named_format(literal), __VA_ARGS__)

#endif
