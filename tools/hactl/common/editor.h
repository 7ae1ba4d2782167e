/*
 * editor.h - texts that an operator gives: a file, standard input, or what an editor has saved.
 */
#ifndef HA_TOOLS_HACTL_EDITOR_H
#define HA_TOOLS_HACTL_EDITOR_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#define EDITOR_PATH_MAX 512

/* The whole file, or standard input for "-", as envfile_clean() leaves it; to be freed. NULL, after
 * a message to `err`, if it cannot be read, is empty, is too big or is no text. */
char *editor_read(const char *path, size_t *len, FILE *err);

/* The same, but it may be empty. */
char *editor_read_any(const char *path, size_t *len, FILE *err);

/*
 * Prints the page into a temporary file that only its owner can read, and runs VISUAL or EDITOR on
 * it. `path` is the file, which the caller removes; "" if none could be made. False after
 * a message.
 */
bool editor_run(const json_t *page,
                void (*print)(const json_t *page, FILE *to),
                const char *suffix,
                char path[EDITOR_PATH_MAX],
                FILE *err);

#endif
