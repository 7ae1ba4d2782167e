#include "tools/hactl/settings_edit.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/hactl/document.h"
#include "tools/hactl/document_merge.h"
#include "tools/hactl/document_text.h"

#define PAGE "/hawser/document"
#define FILE_BYTES_MAX ((size_t)256 * 1024)
#define SUFFIX ".conf"

static enum exit_status
read_file(const struct context *c, const char *path, json_t **page)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    char *text = malloc(FILE_BYTES_MAX + 1);
    struct err err = {0};

    REQUIRE(text != NULL, "there is memory");
    const size_t len = file == NULL ? 0 : fread(text, 1, FILE_BYTES_MAX + 1, file);

    if (file == NULL || ferror(file)) {
        (void)err_set(&err, HA_EIO, "%s", strerror(errno));
    } else if (len == 0 || len > FILE_BYTES_MAX) {
        /* An empty one is more often an accident than the wish to remove everything. */
        (void)err_set(&err, HA_EINVAL, "it is empty, or bigger than %zu bytes", FILE_BYTES_MAX);
    } else {
        err.code = document_parse(text, len, page, &err);
    }
    if (file != NULL && file != stdin) {
        (void)fclose(file);
    }
    free(text);
    if (err.code != HA_OK) {
        (void)fprintf(c->err, "hactl: %s: %s\n", path, err.text);
    }
    return err.code == HA_OK ? EXIT_YES : EXIT_USAGE;
}

/* Fills `changes` for the newest version, and says which that is. */
static enum exit_status
find_changes(struct change *ch, const json_t *wanted, json_t *changes, int64_t *version)
{
    const json_t *named = json_object_get(wanted, "version");
    json_t *newest = NULL;
    json_t *base = NULL;
    struct err err = {0};
    char path[64];
    enum exit_status status = document_fetch(ch, PAGE, &newest);

    *version = picture_int(newest, "version");
    if (status == EXIT_YES && named != NULL && json_integer_value(named) != *version) {
        (void)snprintf(path, sizeof path, PAGE "?version=%lld", json_integer_value(named));
        status = document_fetch(ch, path, &base);
    }
    if (status == EXIT_YES &&
        document_merge(json_object_get(base != NULL ? base : newest, "entries"),
                       json_object_get(wanted, "entries"),
                       json_object_get(newest, "entries"),
                       changes,
                       &err) != HA_OK) {
        (void)snprintf(ch->text,
                       sizeof ch->text,
                       "somebody else has changed %.128s since version %lld (hactl settings "
                       "history). To replace all that is in force by your text, remove its first "
                       "line",
                       err.text,
                       json_integer_value(named));
        status = change_report(ch, EXIT_REFUSED, "");
    }
    json_decref(newest);
    json_decref(base);
    return status;
}

/* A person took some time: the cluster gets all of --timeout again. */
static void
restart_clock(struct change *ch)
{
    ch->until_ms += client_now_ms() - ch->begun_ms;
    ch->begun_ms = client_now_ms();
}

static bool
is_confirmed(struct change *ch, const json_t *checked)
{
    const struct context *c = ch->context;
    char line[16] = "";

    document_print_diff(json_object_get(checked, "diff"), "", c->options.is_json ? c->err : c->out);
    (void)fflush(c->out);
    if (c->options.is_forced) {
        return true;
    }
    if (picture_text(checked, "warning")[0] != 0) {
        (void)fprintf(c->err, "hactl: warning: %s\n", picture_text(checked, "warning"));
    }
    (void)fputs("Make these changes? [y/N] ", c->err);
    if (fgets(line, sizeof line, stdin) == NULL) {
        (void)fputs("\nhactl: nobody answered; with --force it does not ask\n", c->err);
    }
    restart_clock(ch);
    return line[0] == 'y' || line[0] == 'Y';
}

/* `is_settled`: the cluster has what the file says. */
static enum exit_status
apply_file(struct change *ch, const char *path, bool *is_settled)
{
    const struct context *c = ch->context;
    json_t *body = json_pack("{s:[], s:b}", "changes", "dry_run", true);
    json_t *wanted = NULL;
    json_t *answer = NULL;
    int64_t version = 0;
    enum exit_status status = read_file(c, path, &wanted);

    if (status == EXIT_YES) {
        status = find_changes(ch, wanted, json_object_get(body, "changes"), &version);
    }
    if (status == EXIT_YES) {
        status = document_post(ch, version, body, &answer);
    }
    const bool differs = json_array_size(json_object_get(answer, "diff")) > 0;

    if (differs && !c->options.is_dry_run) {
        const bool is_wanted = is_confirmed(ch, answer);

        json_decref(answer);
        answer = NULL;
        (void)json_object_del(body, "dry_run");
        status = is_wanted ? document_post(ch, version, body, &answer) : EXIT_NO;
    }
    if (status == EXIT_YES) {
        document_report(c, answer, c->options.is_dry_run);
    }
    *is_settled = status == EXIT_YES && !(differs && c->options.is_dry_run);
    json_decref(answer);
    json_decref(wanted);
    json_decref(body);
    return status;
}

enum exit_status
settings_apply(struct change *ch)
{
    bool is_settled;

    return apply_file(ch, ch->context->options.words[1], &is_settled);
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

/* Only its owner can read the file: a secret may be typed into it. */
static bool
write_temporary(const json_t *page, char *path, size_t size)
{
    const char *dir = getenv("TMPDIR");

    (void)snprintf(
        path, size, "%.400s/hawser-XXXXXX" SUFFIX, dir != NULL && dir[0] != 0 ? dir : "/tmp");
    const int fd = mkstemps(path, sizeof SUFFIX - 1);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");

    if (file == NULL) {
        return false;
    }
    document_print(page, file);
    const bool is_written = !ferror(file);

    return fclose(file) == 0 && is_written;
}

enum exit_status
settings_edit(struct change *ch)
{
    FILE *const err = ch->context->err;
    bool is_settled = false;
    char path[512];
    json_t *page;
    enum exit_status status = document_fetch(ch, PAGE, &page);

    if (status != EXIT_YES) {
        return status;
    }
    if (!write_temporary(page, path, sizeof path)) {
        (void)fprintf(err, "hactl: %s: %s; TMPDIR names another place\n", path, strerror(errno));
        json_decref(page);
        return EXIT_USAGE;
    }
    json_decref(page);
    if (run_editor(path)) {
        restart_clock(ch);
        status = apply_file(ch, path, &is_settled);
    } else {
        (void)fputs("hactl: the editor (VISUAL, EDITOR, else vi) failed; nothing was sent\n", err);
        status = EXIT_NO;
    }
    if (is_settled) {
        (void)unlink(path);
    } else {
        (void)fprintf(err, "hactl: your text is kept; to go on: hactl settings apply %s\n", path);
    }
    return status;
}
