/*
 * envfile.h - lines of NAME=value, as people and their editors save them.
 *
 * A byte order mark, any kind of line end, blank lines, comments, `export`, quotes and blanks
 * around the name and the value change nothing. Nothing is expanded, and nothing is guessed.
 *
 * Memory: the text is the caller's, and is cut into names and values in place. Pure.
 * Errors: the caller puts the file and `line` before the text, which never shows a value.
 */
#ifndef HA_BASE_ENVFILE_H
#define HA_BASE_ENVFILE_H

#include <stdbool.h>

#include "base/err.h"

/* The caller sets the first two. `end` points to a NUL behind the text. */
struct envfile {
    char *at;
    char *end;
    unsigned line;
    char *name;  /* after HA_EINVAL: the first word of the line */
    char *value; /* as it is written */
};

/* The next assignment. HA_ENOTFOUND at the end; HA_EINVAL for another line, after which one can go
 * on; HA_ECORRUPT for a file that is not text in UTF-8. */
int envfile_next(struct envfile *file, struct err *err) HA_MUST_CHECK;

/* Removes quotes and a comment. With `is_verbatim`, a # belongs to a value without quotes. */
int envfile_unquote(char *value, bool is_verbatim, struct err *err) HA_MUST_CHECK;

#endif
