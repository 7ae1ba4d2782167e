#include "tools/habackup/process/process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/system/program.h"
#include "tools/habackup/backup/option.h"

#define PASSED_ON_MAX 8192

static enum cause last_cause;

int
process_become(const char *const argv[], struct err *err)
{
    /* execvp() does not change its arguments; their type is historical. */
    (void)execvp(argv[0], (char *const *)(uintptr_t)argv);
    return err_set(err, HA_EFAILED, "cannot run %s: %s", argv[0], strerror(errno));
}

static void
become(const struct program *program)
{
    struct err err = {0};

    if ((program->data != NULL && confine_self(program->data, &err) != HA_OK) ||
        process_become(program->argv, &err) != HA_OK) {
        (void)fprintf(stderr, "%s\n", err.text);
    }
}

static int
start(struct process *p,
      const char *const argv[],
      const struct confine *confine,
      int out,
      struct err *err)
{
    const char *slash = strrchr(argv[0], '/');

    *p = (struct process){.name = slash == NULL ? argv[0] : slash + 1,
                          .out = out,
                          .errors = memfd_create("errors", MFD_CLOEXEC)};
    (void)fflush(NULL);
    const struct program program = {
        .argv = argv, .out = out, .errors = p->errors, .become = become, .data = confine};

    p->pid = p->out < 0 || p->errors < 0 ? -1 : program_start(&program);
    return p->pid > 0 ? HA_OK
                      : err_set(err, HA_EFAILED, "cannot start %s: %s", p->name, strerror(errno));
}

int
process_start(struct process *p,
              const char *const argv[],
              const struct confine *confine,
              struct err *err)
{
    return start(p, argv, confine, memfd_create("out", MFD_CLOEXEC), err);
}

static bool
reap(struct process *p, int flags)
{
    int raw = 0;

    while (!p->has_ended) {
        const pid_t pid = waitpid(p->pid, &raw, flags);

        if (pid == 0) {
            return false;
        }
        p->has_ended = pid > 0 || errno != EINTR;
        p->status = pid < 0          ? PROGRAM_NOT_STARTED
                    : WIFEXITED(raw) ? WEXITSTATUS(raw)
                                     : 128 + WTERMSIG(raw);
    }
    return true;
}

bool
process_has_ended(struct process *p)
{
    return reap(p, WNOHANG);
}

static size_t
size_of(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
}

size_t
process_complaints(const struct process *p)
{
    return size_of(p->errors);
}

static char *
read_text(int fd)
{
    const size_t size = size_of(fd);
    char *text = MUST(calloc(1, size + 1));

    ENSURE(pread(fd, text, size, 0) == (ssize_t)size, "a file in memory can be read");
    return text;
}

char *
process_log(const struct process *p)
{
    return read_text(p->errors);
}

/* The first error is the cause of the later ones. */
static const char *
best_line(const char *text)
{
    static const char *const MARKS[] = {"ERROR: ", "PANIC: ", "FATAL: ", "error: "};

    for (size_t i = 0; i < HA_COUNT_OF(MARKS); i++) {
        const char *at = strstr(text, MARKS[i]);

        if (at != NULL) {
            at += strlen(MARKS[i]);
            return at + strspn(at, " ");
        }
    }
    return text;
}

/* Errors quote users' names and rows. Behind a mark, the agent takes no line of them for a result
 * or for progress. */
static void
pass_on(const char *errors)
{
    const char *end = errors + strnlen(errors, PASSED_ON_MAX);

    for (const char *line = errors; line < end; line += strspn(line, "\r\n")) {
        const size_t whole = strcspn(line, "\r\n");

        (void)fprintf(
            stderr, "> %.*s\n", (int)(whole < PASSED_ON_MAX ? whole : PASSED_ON_MAX), line);
        line += whole;
    }
}

int
process_finish(struct process *p, char **out, struct err *err)
{
    (void)reap(p, 0);
    char *errors = read_text(p->errors);
    char *said = read_text(p->out);
    const char *line = best_line(errors[0] != '\0' ? errors : said);
    const bool has_passphrase = option_get("REPO1_CIPHER_PASS")[0] != '\0';
    int rc = HA_OK;

    (void)close(p->errors);
    (void)close(p->out);
    pass_on(errors);
    last_cause = p->status != 0 ? cause_of(line, has_passphrase) : CAUSE_UNKNOWN;
    if (p->status != 0 && strcmp(p->name, "pgbackrest") == 0 &&
        cause_explain(line, has_passphrase, err)) {
        rc = CAUSE_EXPLAINED;
    } else if (p->status != 0 && line[0] == '\0') {
        rc = err_set(err, HA_EFAILED, "%s exited with status %d", p->name, p->status);
    } else if (p->status != 0) {
        const size_t len = strcspn(line, "\n");
        /* pgBackRest has the reason of each repository below a heading. */
        const bool is_heading = len > 0 && line[len - 1] == ':';
        const char *more = is_heading ? line + len + strspn(line + len, "\n ") : "";

        rc = err_set(err,
                     HA_EFAILED,
                     "%s: %.*s%s%.*s",
                     p->name,
                     (int)len,
                     line,
                     is_heading ? " " : "",
                     (int)strcspn(more, "\n"),
                     more);
    }
    free(errors);
    if (rc == HA_OK && out != NULL) {
        *out = said;
    } else {
        free(said);
    }
    return rc;
}

enum cause
process_last_cause(void)
{
    return last_cause;
}

int
process_run(const char *const argv[], char **out, struct err *err)
{
    struct process p;
    const int rc = process_start(&p, argv, NULL, err);

    return rc == HA_OK ? process_finish(&p, out, err) : rc;
}

int
process_run_into(const char *const argv[], const char *path, struct err *err)
{
    struct process p;
    const int rc =
        start(&p, argv, NULL, open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600), err);

    (void)close(p.out);
    p.out = memfd_create("out", MFD_CLOEXEC);
    return rc == HA_OK ? process_finish(&p, NULL, err) : rc;
}

/* Returns when the program has closed its standard output, which is then an empty file. */
static int
follow(struct process *p,
       const char *const argv[],
       const struct confine *confine,
       void (*on_line)(void *data, const char *line),
       void *data,
       struct err *err)
{
    char *line = NULL;
    size_t size = 0;
    int ends[2];

    REQUIRE(pipe2(ends, O_CLOEXEC) == 0, "there are descriptors");
    const int rc = start(p, argv, confine, ends[1], err);
    FILE *from = MUST(fdopen(ends[0], "r"));

    (void)close(ends[1]);
    while (getline(&line, &size, from) > 0) {
        on_line(data, line);
    }
    free(line);
    (void)fclose(from);
    p->out = memfd_create("out", MFD_CLOEXEC);
    return rc;
}

int
process_follow(const char *const argv[],
               const struct confine *confine,
               void (*on_line)(void *data, const char *line),
               void *data,
               struct err *err)
{
    struct process p;
    const int rc = follow(&p, argv, confine, on_line, data, err);

    return rc == HA_OK ? process_finish(&p, NULL, err) : rc;
}

int
process_each_line(const char *const argv[],
                  void (*on_line)(void *data, const char *line),
                  void *data)
{
    struct process p;
    struct err err = {0};
    const int rc = follow(&p, argv, NULL, on_line, data, &err);

    (void)close(p.errors);
    (void)close(p.out);
    return rc == HA_OK && reap(&p, 0) ? p.status : PROGRAM_NOT_STARTED;
}
