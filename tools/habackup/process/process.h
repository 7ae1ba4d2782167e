/*
 * process.h - other programs: started, waited for, and what they said.
 *
 * Their output goes to files in memory, so none of them ever waits for its reader. haguard ends
 * whatever is left when habackup ends.
 */
#ifndef HA_HABACKUP_PROCESS_H
#define HA_HABACKUP_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"
#include "tools/habackup/backup/cause.h"
#include "tools/habackup/process/confine.h"

struct process {
    const char *name;
    pid_t pid;
    int out;
    int errors;
    bool has_ended;
    int status; /* as a shell has it */
};

/* argv[0] is searched in PATH. With NULL for `confine` it may write wherever this program may. */
int process_start(struct process *p,
                  const char *const argv[],
                  const struct confine *confine,
                  struct err *err) HA_MUST_CHECK;

/* Does not wait. */
bool process_has_ended(struct process *p);

/* Bytes that it has written to its standard error. */
size_t process_complaints(const struct process *p);

/* What it has written there, to be freed. */
char *process_log(const struct process *p);

/* Waits for its end, and passes its standard error on. Any status but 0 is an error, with the line
 * that explains it best. `out` may be NULL; else it gets the standard output, to be freed. */
int process_finish(struct process *p, char **out, struct err *err) HA_MUST_CHECK;

/* Of the program that was finished last, from all lines of its error. */
enum cause process_last_cause(void);

/* Both at once. */
int process_run(const char *const argv[], char **out, struct err *err) HA_MUST_CHECK;

/* The same with the standard output in a file. */
int process_run_into(const char *const argv[], const char *path, struct err *err) HA_MUST_CHECK;

/* As process_run(), but hands over each line of the standard output as it comes. */
int process_follow(const char *const argv[],
                   const struct confine *confine,
                   void (*on_line)(void *data, const char *line),
                   void *data,
                   struct err *err) HA_MUST_CHECK;

/* For much output: hands over each line, and drops the standard error. Returns its status. */
int process_each_line(const char *const argv[],
                      void (*on_line)(void *data, const char *line),
                      void *data);

/* Replaces this program. Returns only with an error. */
int process_become(const char *const argv[], struct err *err) HA_MUST_CHECK;

#endif
