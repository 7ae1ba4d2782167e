#include "tools/hactl/common/editor.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/command_name.h"
#include "base/envfile.h"
#include "base/require.h"
#include "tools/hactl/common/caller_file.h"

#define FILE_BYTES_MAX ((size_t)2 * 1024 * 1024)

char *
editor_read_any(const char *path, size_t *len, FILE *err)
{
    char *text = calloc(1, FILE_BYTES_MAX + 2);
    char copy[PATH_MAX];
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(caller_file_path(path, copy), "re");
    struct err fault = {0};
    bool is_good = false;

    REQUIRE(text != NULL, "there is memory");
    *len = file == NULL ? 0 : fread(text, 1, FILE_BYTES_MAX + 1, file);
    if (file == NULL || ferror(file)) {
        named_fprintf(err, "hactl: %s: %s\n", path, strerror(errno));
    } else if (*len > FILE_BYTES_MAX) {
        named_fprintf(err,
                      "hactl: %s: the file is larger than the limit of %zu bytes\n",
                      path,
                      FILE_BYTES_MAX);
    } else if (envfile_clean(text, *len, &fault) != HA_OK) {
        named_fprintf(err, "hactl: %s: %s\n", path, fault.text);
    } else {
        *len = strlen(text);
        is_good = true;
    }
    if (file != NULL && file != stdin) {
        (void)fclose(file);
    }
    if (!is_good) {
        free(text);
        return NULL;
    }
    return text;
}

/* An empty one is more often an accident than the wish to remove everything. */
char *
editor_read(const char *path, size_t *len, FILE *err)
{
    char *text = editor_read_any(path, len, err);

    if (text != NULL && *len == 0) {
        named_fprintf(err, "hactl: %s: the file is empty, so nothing was changed\n", path);
        free(text);
        return NULL;
    }
    return text;
}

/* The editor is a command line of the shell, as for git. Ctrl-C belongs to it meanwhile. */
static bool
run_editor(const char *path)
{
    const struct sigaction ignore = {.sa_handler = SIG_IGN};
    struct sigaction before;
    int status = -1;

    (void)fflush(NULL);
    const pid_t pid = fork();

    if (pid == 0) {
        (void)execl("/bin/sh",
                    "sh",
                    "-c",
                    "eval \"${VISUAL:-${EDITOR:-vi}}\" '\"$1\"'",
                    "hactl",
                    path,
                    (char *)NULL);
        _exit(127);
    }
    (void)sigaction(SIGINT, &ignore, &before);
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    (void)sigaction(SIGINT, &before, NULL);
    return status == 0;
}

bool
editor_run(const json_t *page,
           void (*print)(const json_t *page, FILE *to),
           const char *suffix,
           char path[EDITOR_PATH_MAX],
           FILE *err)
{
    const char *dir = getenv("TMPDIR");

    (void)snprintf(path,
                   EDITOR_PATH_MAX,
                   "%.400s/hawser-XXXXXX%s",
                   dir != NULL && dir[0] != 0 ? dir : "/tmp",
                   suffix);
    const int fd = mkstemps(path, (int)strlen(suffix));
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    bool is_written = false;

    if (file != NULL) {
        print(page, file);
        is_written = !ferror(file);
        is_written = fclose(file) == 0 && is_written;
    }
    if (!is_written) {
        named_fprintf(
            err,
            "hactl: cannot write the temporary file %s: %s. To use another directory, set TMPDIR\n",
            path,
            strerror(errno));
        path[0] = 0;
        return false;
    }
    if (!run_editor(path)) {
        named_fputs("hactl: the editor failed, so nothing was changed. To choose an editor other "
                    "than vi, set VISUAL or EDITOR\n",
                    err);
        return false;
    }
    return true;
}
