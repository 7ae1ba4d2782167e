/*
 * conf_line.h - the one reader of lines in the syntax of postgresql.conf.
 *
 * Memory: the text is the caller's, and is cut into names and values in place. Pure.
 */
#ifndef HA_BASE_CONF_LINE_H
#define HA_BASE_CONF_LINE_H

#include <stdbool.h>

struct conf_line {
    unsigned number;   /* from 1; the caller begins with 0 */
    const char *name;  /* in lower case */
    const char *value; /* without quoting; not to be used after a fault */
    const char *fault; /* or NULL; it never shows the value */
};

/* Takes the next line that is not blank or a comment off `*rest`. False at the end. */
bool conf_line_next(char **rest, struct conf_line *line);

/* Puts a name into lower case, as PostgreSQL does. */
void conf_line_fold(char *name);

#endif
