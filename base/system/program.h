/*
 * program.h - starts another program, for a caller that may wait. Any thread may call these; an
 * event loop uses agent/postgres/process/pg_child.h instead.
 */
#ifndef HA_BASE_PROGRAM_H
#define HA_BASE_PROGRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#define PROGRAM_NO_INPUT (-1)
#define PROGRAM_NOT_STARTED 127 /* its exit status then, as in a shell */

/* A member that is zero leaves that matter as it is in the caller. No signal is blocked. */
struct program {
    const char *const *argv; /* argv[0] is searched in the caller's PATH */
    char *const *env;
    int input; /* descriptors for its standard streams */
    int out;
    int errors;
    uid_t uid; /* who runs it, if root starts it */
    gid_t gid;
    int death_signal; /* it gets this one when the calling thread ends */
    bool has_own_group;
    /* Called in the child in place of exec, by a caller that has no threads. */
    void (*become)(const struct program *program);
    const void *data;
};

/* Returns its process, which the caller reaps, or -1 with errno. */
pid_t program_start(const struct program *program);

/*
 * Runs it in a process group of its own, and waits until it has ended. After `limit_ms` it is
 * killed. Whatever it has started in its group ends with it, and it ends with the caller. Returns
 * its exit status, or -1 if it was killed or there was no process for it; `said` gets the beginning
 * of what it wrote to either stream.
 */
int program_run(const struct program *program, unsigned limit_ms, char *said, size_t size);

#endif
