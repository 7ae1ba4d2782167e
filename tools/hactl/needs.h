/*
 * needs.h - `hactl --needs ARGUMENT...`: what that command line needs from the user's machine.
 *
 * deploy/lib/hactl.sh asks this before it runs the command in a container. Each record has three
 * fields, and each field ends with a NUL:
 *
 *     file     KEY     NAME      a file to copy (common/caller_file.h)
 *     include  KEY     NAME      the same for a file or directory that may be missing
 *     input    -       NAME      the standard input must be this file, or the user's own for "-"
 *     input    dump    NAME      the same, or a named pipe with that content in HACTL_DUMP
 *     editor   SUFFIX  COMMAND   the user edits the text that this command prints
 *
 * Included files are found only in files that are already copied, so the script asks repeatedly.
 */
#ifndef HA_TOOLS_HACTL_NEEDS_H
#define HA_TOOLS_HACTL_NEEDS_H

#include <stdio.h>

/* `argv` is as for hactl_run(). An invalid command line needs nothing. */
void needs_print(int argc, char **argv, FILE *out);

#endif
