#include "agent/postgres/access/access_judge.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/process/pg_judge_run.h"
#include "agent/postgres/sql/pg_text.h"

#define SAID_MAX 8192
#define PATH_BYTES (PG_PATH_MAX + 64)
#define MARK "verdict "
#define MAKE_LIMIT_MS 60000

/* $0 is the directory, $1 that of PostgreSQL's programs. */
#define IN_DIRECTORY "cd \"$0\" && exec "
static const char MAKE[] =
    IN_DIRECTORY "\"$1/initdb\" -D data -U judge --no-sync --locale=C -A reject --wal-segsize=1";
static const char ASK[] =
    IN_DIRECTORY "\"$1/postgres\" --single -D data --hba_file=\"$0/lines\" "
                 "--ident_file=\"$0/lines\" --ssl=on --fsync=off --shared_buffers=1MB "
                 "--huge_pages=off --log_checkpoints=off template1 <question";

/* A line for each of the first wrong ones. For some faults PostgreSQL has only an empty row. */
static int
write_question(const struct postgres *pg, const char *dir, enum access_kind kind, struct err *err)
{
    char path[PATH_BYTES];
    struct pg_text sql = {0};

    pg_text_add(&sql,
                "SELECT '" MARK "' || coalesce(string_agg(fault, chr(10)), '') FROM (SELECT"
                " line_number || ' ' || left(coalesce(error, 'an option has a wrong value'), 150)"
                " AS fault FROM %s IS NULL OR error IS NOT NULL"
                " ORDER BY line_number LIMIT 40) wrong\n",
                kind == ACCESS_HBA ? "pg_hba_file_rules WHERE type"
                                   : "pg_ident_file_mappings WHERE map_name");
    (void)snprintf(path, sizeof path, "%s/question", dir);
    return pg_file_put(pg, path, &sql, err);
}

static int
run(const struct postgres *pg, const char *dir, const char *script, char said[SAID_MAX])
{
    const char *const argv[] = {"/bin/sh", "-c", script, dir, pg->paths.bin_dir, NULL};
    const unsigned limit_ms = script == MAKE ? MAKE_LIMIT_MS : PG_JUDGE_LIMIT_MS;

    return pg_judge_run(pg, argv, PROGRAM_NO_INPUT, limit_ms, said, SAID_MAX);
}

/* What follows MARK in the answer, or NULL. */
static char *
ask(const struct postgres *pg, const char *dir, char said[SAID_MAX])
{
    char *answer = run(pg, dir, ASK, said) == 0 ? strstr(said, "= \"" MARK) : NULL;
    char *end = answer == NULL ? NULL : strstr(answer, "\"\t(typeid");

    if (end == NULL) {
        return NULL;
    }
    *end = '\0';
    return answer + strlen("= \"" MARK);
}

/* Also replaces one that a crash has damaged, or that another major version has made. */
static bool
make_data(const struct postgres *pg, const char *dir, char said[SAID_MAX])
{
    char path[PATH_BYTES];

    (void)snprintf(path, sizeof path, "%s/data", dir);
    pg_file_remove_tree(path);
    if (mkdir(path, 0700) != 0 ||
        (geteuid() == 0 && lchown(path, pg->config.uid, pg->config.gid) != 0)) {
        (void)snprintf(said, SAID_MAX, "%s", strerror(errno));
        return false;
    }
    return run(pg, dir, MAKE, said) == 0;
}

/* The text goes to the status, which must be valid UTF-8 and on one line. */
static const char *
plain(char *text)
{
    for (char *c = text; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~') {
            *c = *c == '\n' ? ' ' : '?';
        }
    }
    return text;
}

static bool
may_hold_secret(const char *lines, unsigned long number)
{
    for (; number > 1 && strchr(lines, '\n') != NULL; number--) {
        lines = strchr(lines, '\n') + 1;
    }
    const size_t len = strcspn(lines, "\n");

    return memmem(lines, len, "passw", 5) != NULL || memmem(lines, len, "secret", 6) != NULL;
}

/* Adds to the faults that `err` has already. */
static void
take_verdict(char *answer, const char *lines, struct err *err)
{
    for (char *line; (line = strsep(&answer, "\n")) != NULL && *line != '\0';) {
        char *why;
        const unsigned long number = strtoul(line, &why, 10);

        /* PostgreSQL quotes what it has not understood, which can be a part of a password. */
        if (may_hold_secret(lines, number) && strstr(why, " requires argument ") == NULL) {
            why[strcspn(why, ":\"")] = '\0';
        }
        access_lines_add_fault(err, (unsigned)number, plain(why + strspn(why, " ")));
    }
}

/* Adds what PostgreSQL refuses to `faults`; `err` says why it could not be asked. */
static int
ask_server(const struct postgres *pg,
           const char *dir,
           enum access_kind kind,
           const char *text,
           struct err *faults,
           struct err *err)
{
    char path[PATH_BYTES];
    char said[SAID_MAX];
    struct pg_text lines = {0};
    char *answer;

    (void)mkdir(dir, 0755);
    (void)chmod(dir, 0755);
    (void)snprintf(path, sizeof path, "%s/lines", dir);
    pg_text_add(&lines, "%s", text);
    if (pg_file_put(pg, path, &lines, err) != HA_OK ||
        write_question(pg, dir, kind, err) != HA_OK) {
        err->code = HA_EBUSY;
        return err_prefix(err, "cannot check the access rules");
    }
    answer = ask(pg, dir, said);
    if (answer == NULL && make_data(pg, dir, said)) {
        answer = ask(pg, dir, said);
    }
    (void)unlink(path);
    if (answer == NULL) {
        const size_t len = strlen(said);

        return err_set(err,
                       HA_EBUSY,
                       "cannot check the access rules in %.100s: %s",
                       dir,
                       plain(said + (len > 250 ? len - 250 : 0)));
    }
    take_verdict(answer, text, faults);
    return HA_OK;
}

int
access_judge(const struct postgres *pg,
             const char *dir,
             enum access_kind kind,
             const char *text,
             struct pg_text *out,
             struct err *err)
{
    struct err faults = {0};
    struct err failure = {0};
    const int rc = access_lines_read(kind, text, pg->facts.version, out, &faults);

    if ((rc == HA_OK || rc == HA_EINVAL) && out->len > 0 &&
        (kind == ACCESS_HBA || pg->facts.version >= ACCESS_IDENT_VIEW_SINCE) &&
        ask_server(pg, dir, kind, out->data, &faults, &failure) != HA_OK && rc == HA_OK) {
        faults = failure;
    }
    if (faults.code != HA_OK) {
        *err = faults;
    }
    return faults.code;
}
