/*
 * envfile.h - the one reader of text that users write, and of its lines of NAME=value.
 *
 * A byte order mark, any kind of line end, blank lines, comments, `export`, quotes and blanks
 * around the name and the value change nothing. Nothing is expanded, and nothing is guessed.
 * A file of another syntax goes through envfile_clean() before its own parser.
 *
 * Memory: the text is the caller's, and is cut into names and values in place. Pure.
 * Errors: the caller puts the file and `line` before the text, which never shows a value.
 */
#ifndef HA_BASE_ENVFILE_H
#define HA_BASE_ENVFILE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

/* The caller sets the first two. `end` points to a NUL behind the text. */
struct envfile {
    char *at;
    char *end;
    unsigned line;
    char *name;     /* after HA_EINVAL: the first word of the line */
    char *value;    /* as it is written */
    bool is_padded; /* blanks were cut from the value, and none stand before the = */
    bool is_clean;  /* the text has been through envfile_clean() */
};

/* The length of the byte order mark that the text begins with, or 0. It is for text that cannot go
 * through envfile_clean(): a stream, or a secret from which keys were derived. */
size_t envfile_mark(const char *text);

/* HA_EINVAL with "line N: ..." if there is a NUL among the `len` bytes, as in UTF-16. A NUL must
 * follow them. */
int envfile_check(const char *text, size_t len, struct err *err) HA_MUST_CHECK;

/*
 * Leaves the `len` bytes, which have a NUL behind them, as a string without byte order marks whose
 * lines end with LF. If envfile_check() fails, the text stays as it was.
 */
int envfile_clean(char *text, size_t len, struct err *err) HA_MUST_CHECK;

/* The next assignment. HA_ENOTFOUND at the end; HA_EINVAL for another line, after which one can go
 * on; HA_ECORRUPT for a file that is not text in UTF-8. */
int envfile_next(struct envfile *file, struct err *err) HA_MUST_CHECK;

/* Whether a variable's name says that it is a password or a key. */
bool envfile_is_secret(const char *name);

/* The same, or that its value has a syntax of its own: a # in it is no comment. */
bool envfile_is_verbatim(const char *name);

/* Removes quotes and a comment. With `is_verbatim`, a # belongs to a value without quotes. */
int envfile_unquote(char *value, bool is_verbatim, struct err *err) HA_MUST_CHECK;

#endif
