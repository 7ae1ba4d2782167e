/*
 * What PostgreSQL's own programs say of settings and of POSTGRES_INITDB_ARGS, before anything is
 * started with them: otherwise the servers of a rolling update stop, one after the other, and none
 * starts again. A running server would ignore a whole reload because of one unknown name.
 */
#include "agent/postgres/settings/pg_judge.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/process/pg_judge_run.h"
#include "agent/postgres/settings/pg_initdb_args.h"
#include "agent/postgres/settings/pg_sizes.h"
#include "agent/postgres/settings/pg_user_conf.h"
#include "agent/postgres/sql/pg_text.h"
#include "base/memory.h"
#include "base/system/small_file.h"
#include "store/document/document_mask.h"

#define SAID_MAX 8192
#define ARGS_MAX 64
#define LAST_LIBRARY "hawser_trial_ends_here"
#define BOOTS_UNASKED_SINCE 15 /* major version; before, `postgres --boot` needs -x1 */
#define BLOCK_BYTES 8192       /* the unit in which the server tells shared_buffers */

/* ---- settings ---- */

/* A set that is being judged. */
struct candidate {
    const struct postgres *pg;
    const struct pg_user_conf *conf;
    int file; /* the set in PostgreSQL's syntax */
    char program[PG_PATH_MAX + 16];
};

#define FILE_OPTION "--config_file=/proc/self/fd/0"

static int
ask(const struct candidate *c, const char *const argv[], char said[SAID_MAX])
{
    return pg_judge_run(c->pg, argv, c->file, PG_JUDGE_LIMIT_MS, said, SAID_MAX);
}

/* In a trial, libraries may log what they like; a warning counts when it is about a setting. */
static const char *
complaint_in(const char *line, bool is_trial)
{
    const char *log = strstr(line, "LOG:  ");
    const char *fatal = strstr(line, "FATAL:  ");
    const char *warning = strstr(line, "WARNING:  ");

    if (strstr(line, "configuration file") != NULL || strstr(line, LAST_LIBRARY) != NULL) {
        return NULL;
    }
    if (!is_trial) {
        return log;
    }
    return warning != NULL && strstr(warning, "parameter") != NULL ? warning : fatal;
}

/* What the server complains about, as one text: "2026-12-01 ... LOG:  what" gives "what". The names
 * of files are ours. Nothing when it could not read them, which is no fault of the settings. */
static void
take_complaints(char *said, bool is_trial, char *out, size_t size)
{
    bool is_continued = false;
    char *rest = NULL;
    size_t len = 0;

    out[0] = '\0';
    for (char *line = strtok_r(said, "\n", &rest); line != NULL && len + 1 < size;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *hint = strstr(line, "HINT:  ");
        const char *more = hint != NULL ? hint : strstr(line, "DETAIL:  ");
        const char *what = more == NULL ? complaint_in(line, is_trial) : is_continued ? more : NULL;
        char *file = strstr(line, " in file \"");

        is_continued = what != NULL;
        if (what == NULL) {
            continue;
        }
        if (file != NULL && file > what) {
            *file = '\0';
        }
        what += strcspn(what, " ");
        len += (size_t)snprintf(out + len,
                                size - len,
                                "%s%s",
                                len == 0 ? "" : (more == NULL ? "; " : ": "),
                                what + strspn(what, " "));
    }
}

/* PostgreSQL quotes the value that it refuses, and the refusal is logged. A value may be a secret
 * by its setting's name alone, and then only that name is told. */
static int
refuse(const struct candidate *c, const char *fault, struct err *err)
{
    char shown[DOCUMENT_SHOWN_MAX];
    char text[HA_ERR_TEXT_MAX];

    document_mask_text(fault, text, sizeof text);
    for (size_t i = 0; i < c->conf->n; i++) {
        const struct pg_user_setting *s = &c->conf->settings[i];
        const struct document_entry entry = {
            DOCUMENT_POSTGRES, DOCUMENT_SCOPE_ALL, s->name, s->value};

        document_mask_value(&entry, shown);
        if (strcasestr(text, s->name) != NULL && strcmp(shown, DOCUMENT_MASK) == 0) {
            return err_set(err,
                           HA_EINVAL,
                           "PostgreSQL %u does not accept the value of %s",
                           c->pg->paths.major,
                           s->name);
        }
    }
    return err_set(err,
                   HA_EINVAL,
                   "PostgreSQL %u does not accept this configuration: %s",
                   c->pg->paths.major,
                   text);
}

/* The value of a setting, as the server tells it; -1 with what it complains about. */
static int64_t
ask_value(const struct candidate *c, const char *name, char *fault, size_t size)
{
    char said[SAID_MAX];
    const char *const argv[] = {
        c->program, "-C", name, FILE_OPTION, "--log_min_messages=log", "-D", "/", NULL};
    const char *last;

    fault[0] = '\0';
    if (ask(c, argv, said) != 0) {
        take_complaints(said, false, fault, size);
        return -1;
    }
    if (said[0] != '\0') {
        said[strlen(said) - 1] = '\0'; /* the line end; the value stands in the last line */
    }
    last = strrchr(said, '\n');
    return strtoll(last == NULL ? said : last + 1, NULL, 10);
}

/* The settings as a file that has no name and goes with its descriptor; -1 = there is none. */
static int
make_file(const struct pg_user_conf *conf)
{
    const int fd = memfd_create("settings", MFD_CLOEXEC);
    struct pg_text text = {0};

    pg_user_conf_write(conf, NULL, &text);
    if (fd >= 0 && !small_file_write(fd, text.data, text.len)) {
        (void)close(fd);
        pg_text_free(&text);
        return -1;
    }
    pg_text_free(&text);
    return fd;
}

/* With its swap: the kernel refuses no server that asks for less. */
static int64_t
own_memory(void)
{
    struct sysinfo info;

    return sysinfo(&info) == 0 ? (int64_t)((info.totalram + info.totalswap) * info.mem_unit) : 0;
}

/* Settings that are right one by one, and with which the server ends all the same. */
static int
judge_together(const struct candidate *c, int64_t buffers, struct err *err)
{
    const struct postgres *pg = c->pg;
    const int64_t has = pg->config.memory != 0 ? (int64_t)pg->config.memory : own_memory();
    char fault[SAID_MAX];
    int64_t clients;
    int64_t reserved;

    if (pg_user_conf_get(c->conf, "shared_buffers") != NULL && has > 0 &&
        buffers > has / BLOCK_BYTES) {
        return err_set(err,
                       HA_EINVAL,
                       "shared_buffers=%s is too large, because the machine has only %lld MB of "
                       "memory. A quarter of the memory is a usual value",
                       pg_user_conf_get(c->conf, "shared_buffers"),
                       (long long)(has >> 20));
    }
    if (pg_user_conf_get(c->conf, "max_connections") == NULL &&
        pg_user_conf_get(c->conf, "superuser_reserved_connections") == NULL) {
        return HA_OK;
    }
    clients = ask_value(c, "max_connections", fault, sizeof fault);
    reserved = ask_value(c, "superuser_reserved_connections", fault, sizeof fault);
    return clients > reserved || clients < 0
               ? HA_OK
               : err_set(err,
                         HA_EINVAL,
                         "max_connections=%lld is too low; it must be higher than "
                         "superuser_reserved_connections, which is %lld",
                         (long long)clients,
                         (long long)reserved);
}

static bool
has_library(const char *directory, const char *name, int len)
{
    char path[PG_PATH_MAX + 128];

    (void)snprintf(path, sizeof path, "%s/%.*s.so", directory, len, name);
    if (access(path, R_OK) == 0) {
        return true;
    }
    path[strlen(path) - strlen(".so")] = '\0'; /* it may be named with its ending */
    return access(path, R_OK) == 0;
}

/* A library that is not there ends the server, or each of its sessions. `below` is their place
 * in the server's directory of libraries. */
static int
judge_libraries(const struct candidate *c, const char *setting, const char *below, struct err *err)
{
    static const char SEPARATORS[] = ", \"";
    const char *at = pg_user_conf_get(c->conf, setting);
    char directory[PG_PATH_MAX];

    (void)snprintf(directory, sizeof directory, "%s", c->pg->paths.bin_dir);
    (void)snprintf(strrchr(directory, '/'), sizeof "/lib", "/lib");
    /* Where the server's own are not, nothing is known of others. */
    if (at == NULL || !has_library(directory, "libpqwalreceiver", 16) ||
        pg_user_conf_get(c->conf, "dynamic_library_path") != NULL) {
        return HA_OK;
    }
    (void)snprintf(strchr(directory, 0), sizeof directory - strlen(directory), "%s", below);
    while (*(at += strspn(at, SEPARATORS)) != '\0') {
        const int len = (int)strcspn(at, SEPARATORS);

        if (memchr(at, '/', (size_t)len) == NULL &&
            memmem(at, (size_t)len, "ha_fence", 8) == NULL && !has_library(directory, at, len)) {
            return err_set(err,
                           HA_EINVAL,
                           "%s: the library %.*s.so is not installed in %.200s; use only libraries "
                           "that the image contains",
                           setting,
                           len < 64 ? len : 64,
                           at,
                           directory);
        }
        at += len;
    }
    return HA_OK;
}

/* ---- a trial with the libraries ---- */

/* A postmaster reads the control file before it loads a library. Bootstrap mode writes one, and
 * then ends for lack of the other directories. */
static bool
make_control_file(const struct candidate *c, const char *dir)
{
    static const char *const DIRS[] = {"",
                                       "/global",
                                       "/pg_wal",
                                       "/pg_notify",
                                       "/pg_dynshmem",
                                       "/pg_xact",
                                       "/pg_subtrans",
                                       "/pg_multixact",
                                       "/pg_multixact/members",
                                       "/pg_multixact/offsets"};
    const struct postgres *pg = c->pg;
    const char *const argv[] = {c->program,
                                "--boot",
                                "-F",
                                "-X1048576",
                                "--shared_buffers=1MB",
                                "--config_file=/dev/null",
                                "-D",
                                dir,
                                pg->paths.major < BOOTS_UNASKED_SINCE ? "-x1" : NULL,
                                NULL};
    struct pg_text version = {0};
    char path[PG_PATH_MAX];
    char said[256];
    bool is_made;

    pg_text_add(&version, "%u\n", pg->paths.major);
    (void)snprintf(path, sizeof path, "%.100s/PG_VERSION", dir);
    is_made = pg_file_put(pg, path, &version, NULL) == HA_OK;
    for (size_t i = 1; is_made && i < HA_COUNT_OF(DIRS); i++) {
        (void)snprintf(path, sizeof path, "%.100s%s", dir, DIRS[i]);
        is_made = mkdir(path, 0700) == 0;
    }
    /* From the inside out: PostgreSQL's user gets in when nothing more is done there as root. */
    for (size_t i = HA_COUNT_OF(DIRS); is_made && geteuid() == 0 && i > 0; i--) {
        (void)snprintf(path, sizeof path, "%.100s%s", dir, DIRS[i - 1]);
        is_made = chown(path, pg->config.uid, pg->config.gid) == 0;
    }
    (void)snprintf(path, sizeof path, "%.100s/global/pg_control", dir);
    return is_made && pg_judge_ask(pg, argv, said, sizeof said) >= 0 && access(path, F_OK) == 0;
}

static void
add_libraries(const struct candidate *c, const char *setting, struct pg_text *option)
{
    const char *list = pg_user_conf_get(c->conf, setting);

    while (list != NULL && *list != '\0') {
        const size_t len = strcspn(list, ",");

        /* The agent loads its own ha_fence in place of any that is named. */
        if (strspn(list, " \"") < len && memmem(list, len, "ha_fence", 8) == NULL) {
            pg_text_add(option, "%.*s,", (int)len, list);
        }
        list += len + (list[len] == ',');
    }
}

/*
 * `postgres -C` loads no library, and so knows neither whether one loads nor what its settings
 * allow. A real postmaster is started in a temporary directory instead. The last library of its
 * list does not exist, which ends it before it has a socket or shared memory.
 */
static int
judge_by_trial(const struct candidate *c, struct err *err)
{
    static const char OPTION[] = "--shared_preload_libraries=";
    char dir[] = "/tmp/hawser-trial.XXXXXX";
    char fault[HA_ERR_TEXT_MAX] = "";
    char said[SAID_MAX];
    struct pg_text option = {0};

    pg_text_add(&option, "%s", OPTION);
    add_libraries(c, "shared_preload_libraries", &option);
    add_libraries(c, "session_preload_libraries", &option);
    if (option.len > strlen(OPTION) && mkdtemp(dir) != NULL) {
        pg_text_add(&option, LAST_LIBRARY);
        const char *const argv[] = {
            c->program, "-D", dir, FILE_OPTION, "--log_min_messages=warning", option.data, NULL};

        if (make_control_file(c, dir)) {
            const int status = ask(c, argv, said);

            take_complaints(said, true, fault, sizeof fault);
            if (status < 0 && fault[0] == '\0') {
                (void)snprintf(
                    fault, sizeof fault, "the server crashes or hangs in a preloaded library");
            }
        }
        pg_file_remove_tree(dir);
    }
    pg_text_free(&option);
    return fault[0] == '\0' ? HA_OK : refuse(c, fault, err);
}

int
pg_judge_conf(const struct postgres *pg,
              const struct pg_user_conf *conf,
              bool is_for_here,
              struct err *err)
{
    struct candidate c = {.pg = pg, .conf = conf, .file = conf->n == 0 ? -1 : make_file(conf)};
    char fault[HA_ERR_TEXT_MAX];
    int64_t buffers;
    int rc;

    if (c.file < 0) {
        return HA_OK;
    }
    (void)snprintf(c.program, sizeof c.program, "%s/postgres", pg->paths.bin_dir);
    buffers = ask_value(&c, "shared_buffers", fault, sizeof fault);
    rc = fault[0] == '\0' ? judge_together(&c, is_for_here ? buffers : 0, err)
                          : refuse(&c, fault, err);
    if (rc == HA_OK) {
        rc = judge_libraries(&c, "shared_preload_libraries", "", err);
    }
    if (rc == HA_OK) {
        rc = judge_libraries(&c, "session_preload_libraries", "", err);
    }
    if (rc == HA_OK) {
        rc = judge_libraries(&c, "local_preload_libraries", "/plugins", err);
    }
    if (rc == HA_OK) {
        rc = judge_by_trial(&c, err);
    }
    (void)close(c.file);
    return rc;
}

int
pg_judge_new_sizes(const struct postgres *pg,
                   const struct pg_user_conf *before,
                   const struct pg_user_conf *conf,
                   struct err *err)
{
    static const struct {
        const char *name;
        int64_t per_mb; /* of the units in which the server tells it */
    } SIZES[] = {
        {"shared_buffers", (1 << 20) / BLOCK_BYTES},
        {"maintenance_work_mem", 1024},
        {"max_wal_size", 1},
        {"min_wal_size", 1},
    };
    struct candidate c = {.pg = pg, .conf = conf};
    char fault[HA_ERR_TEXT_MAX];
    char resource[PG_SIZES_RESOURCE_MAX];
    struct pg_sizes machine = {0};

    (void)snprintf(c.program, sizeof c.program, "%s/postgres", pg->paths.bin_dir);
    for (size_t i = 0; i < HA_COUNT_OF(SIZES); i++) {
        const char *name = SIZES[i].name;
        const char *value = pg_user_conf_get(conf, name);

        c.file = value == NULL || pg_user_conf_agree(before, conf, name) ? -1 : make_file(conf);
        if (c.file < 0) {
            continue;
        }
        const int64_t mb = ask_value(&c, name, fault, sizeof fault) / SIZES[i].per_mb;

        (void)close(c.file);
        pg_sizes_read_machine(pg, &machine);
        if (mb > 0 && pg_sizes_exceeded(&machine, name, (uint64_t)mb, resource) != NULL) {
            return err_set(err,
                           HA_EINVAL,
                           "%s=%s is too large, because this member has only %s",
                           name,
                           value,
                           resource);
        }
    }
    return HA_OK;
}

/* ---- POSTGRES_INITDB_ARGS ---- */

/*
 * initdb judges its options and locales before it looks at the directory, and refuses one that is
 * not empty: it is shown that of its own programs, which PostgreSQL's user cannot write either.
 */
int
pg_judge_initdb(const struct postgres *pg, struct err *err)
{
    char program[PG_PATH_MAX + 16];
    char said[SAID_MAX];
    const char *argv[ARGS_MAX] = {program, "-D", pg->paths.bin_dir, "-U", pg->config.superuser};
    char *const memory = MUST(strdup(pg->config.initdb_args));
    const char *fault;
    int n;

    (void)snprintf(program, sizeof program, "%s/initdb", pg->paths.bin_dir);
    n = pg_initdb_words(memory, argv + 5, ARGS_MAX - 6, err);
    if (n <= 0) {
        free(memory);
        return n;
    }
    argv[5 + n] = NULL;
    if (pg_judge_ask(pg, argv, said, sizeof said) < 0 || strstr(said, "not empty") != NULL) {
        free(memory);
        return HA_OK;
    }
    free(memory);
    fault = strstr(said, "error: ");
    fault = fault != NULL ? fault + strlen("error: ") : strstr(said, "unrecognized option");
    return fault == NULL
               ? err_set(err,
                         HA_EINVAL,
                         "POSTGRES_INITDB_ARGS=%.200s: initdb creates no data directory with these "
                         "arguments",
                         pg->config.initdb_args)
               : err_set(err,
                         HA_EINVAL,
                         "POSTGRES_INITDB_ARGS: initdb does not accept these arguments: %.*s; see "
                         "initdb --help",
                         (int)strcspn(fault, "\n"),
                         fault);
}
