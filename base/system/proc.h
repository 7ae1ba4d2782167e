/*
 * proc.h - what /proc says about processes. Its other files are read with small_file_read().
 *
 * Errors: none; a process that has ended meanwhile is just not there. Any thread may call these.
 */
#ifndef HA_BASE_PROC_H
#define HA_BASE_PROC_H

#include <dirent.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

struct proc_stat {
    char name[64];
    char state; /* the letter that ps shows */
    pid_t parent;
    uint64_t faults;      /* minor and major */
    uint64_t cpu_ticks;   /* user and system */
    uint64_t start_ticks; /* since boot */
};

/* False, with zeros in `out`, when it is gone. */
bool proc_stat_read(pid_t pid, struct proc_stat *out);

struct proc_list {
    DIR *all;
    FILE *children;
};

struct proc_list proc_list_all(void);

/* Those of its main thread. Much cheaper than all, but not every kernel has this list. */
struct proc_list proc_list_children(pid_t parent);

/* 0 at the end, and the list is closed then. */
pid_t proc_list_next(struct proc_list *list);

/* For a caller that stops before the end; harmless after it. */
void proc_list_close(struct proc_list *list);

#endif
