/*
 * node_file.h - `hactl --read-env FILE`, by which hawser-node reads /etc/hawser/hawser.env.
 */
#ifndef HA_TOOLS_HACTL_NODE_FILE_H
#define HA_TOOLS_HACTL_NODE_FILE_H

#include <stdio.h>

/*
 * Prints three texts for each line that is no comment, each with a NUL behind it: its number, the
 * name and the value. For a wrong line the name is empty and the value is the cause; line 0 stands
 * for the whole file. Returns the exit status.
 */
int node_file_print(const char *path, FILE *to);

#endif
