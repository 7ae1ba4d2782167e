/*
 * quote.h - a user's text as part of a suggested command.
 *
 * The result is a value, so it can be used in place: printf("%s", quote_shell(name).text). For SQL
 * inside a command line, build the statement first, and then quote all of it for the shell.
 *
 * Errors: none. A text that is too long becomes "...", because a part of it could be another name.
 */
#ifndef HA_BASE_QUOTE_H
#define HA_BASE_QUOTE_H

#define QUOTED_MAX 2048

struct quoted {
    char text[QUOTED_MAX];
};

/* One word for a POSIX shell. A word that needs no quotes gets none. */
struct quoted quote_shell(const char *text);

/* An SQL identifier, always in double quotes. */
struct quoted quote_identifier(const char *name);

#endif
