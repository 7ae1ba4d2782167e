/*
 * script.h - takes the plain output of pg_dump apart, in the place of psql.
 *
 * psql would run a script's backslash commands, take a script that is cut short for a whole one,
 * and send all of it through one session.
 *
 * Memory: that of the longest statement; rows pass in pieces. The encoding must be one that a
 *         server can have, in which no character contains a byte of ASCII.
 */
#ifndef HA_HACTL_APP_SCRIPT_H
#define HA_HACTL_APP_SCRIPT_H

#include <stdbool.h>
#include <stdio.h>

enum script_item {
    SCRIPT_END,
    SCRIPT_STATEMENT, /* with its semicolon */
    SCRIPT_COMMENT,   /* a line between two statements */
    SCRIPT_COMMAND,   /* a line that begins with a backslash */
    SCRIPT_ROWS,      /* a piece of the data of a COPY */
    SCRIPT_BROKEN,    /* it ends inside a statement or the rows, or has a NUL */
};

/* The caller sets `file`, and frees `text`. */
struct script {
    FILE *file;
    bool has_escapes; /* standard_conforming_strings is off */
    char *text;       /* of the last item */
    size_t len;
    size_t size;
    enum { ROWS_AHEAD, ROWS_AT_LINE, ROWS_IN_LINE, ROWS_OVER } rows;
};

enum script_item script_next(struct script *script);

/* After a COPY, until it returns something else. SCRIPT_END is the end of that table's rows. */
enum script_item script_next_rows(struct script *script);

/* NULL ends the list. */
bool script_is_one_of(const char *text, const char *const *beginnings);

#endif
