/*
 * unpack.h - turns a dump, as it was saved, into plain SQL while it is read.
 *
 * The first bytes choose a program, whose output is looked at in the same way. Nothing is stored.
 */
#ifndef HA_HACTL_APP_UNPACK_H
#define HA_HACTL_APP_UNPACK_H

#include <stdio.h>
#include <sys/types.h>

#include "base/err.h"

#define UNPACK_PROCESSES_MAX 12

struct unpack {
    FILE *sql;
    int complaints; /* a file with the programs' standard error */
    int listing;    /* a file with the names in a tar archive */
    pid_t pids[UNPACK_PROCESSES_MAX];
    size_t n;
};

/* unpack_end() follows, also after an error. */
void unpack_begin(struct unpack *u, int take_fd, const char *pg_restore, struct err *err);

/* If all was read, a program's failure takes the place of the reader's error, as its cause. */
void unpack_end(struct unpack *u, struct err *err);

#endif
