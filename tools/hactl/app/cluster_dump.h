/*
 * cluster_dump.h - finds the items of one database in the output of pg_dumpall.
 *
 * Pure. Memory: the caller's.
 */
#ifndef HA_HACTL_APP_CLUSTER_DUMP_H
#define HA_HACTL_APP_CLUSTER_DUMP_H

#include "tools/hactl/app/statement.h"

/* The caller sets `wanted`, and zeroes the rest. */
struct cluster_dump {
    const char *wanted;
    bool is_inside;
    bool is_found;
    char last[STATEMENT_VALUE_MAX];
    char others[160]; /* the names of the other databases with commas, as far as they fit */
};

/* Before each item: a database begins with its CREATE DATABASE or \connect. */
void cluster_dump_follow(struct cluster_dump *dump, enum script_item item, const struct script *s);

#endif
