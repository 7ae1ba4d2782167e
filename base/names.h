/*
 * names.h - lists of the names of environment variables: "ORACLE_HOME,WALG_*".
 *
 * Commas or blanks separate the items. One that ends with * stands for all names that begin so.
 * Pure.
 */
#ifndef HA_BASE_NAMES_H
#define HA_BASE_NAMES_H

#include <stdbool.h>
#include <stddef.h>

/* The length of the item at which `*list` stands afterwards; 0 at the end of the list. */
size_t names_next(const char **list);

/* `entry` is a name, or NAME=value. */
bool names_contain(const char *list, const char *entry);

#endif
