#include "agent/postgres/process/pg_proc.h"

#include <dirent.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/system/span.h"

#define TITLE "postgres: " /* of each process that knows what it is for */
#define ORPHAN_LOOKS_MAX 100

static bool
holds(const char *pid, const char *target)
{
    char path[64];
    char link[PATH_MAX];
    const struct dirent *entry;
    bool is_held = false;
    DIR *dir;

    if (snprintf(path, sizeof path, "/proc/%.20s/fd", pid) >= (int)sizeof path) {
        return false;
    }
    dir = opendir(path);
    while (dir != NULL && !is_held && (entry = readdir(dir)) != NULL) {
        const ssize_t len = readlinkat(dirfd(dir), entry->d_name, link, sizeof link - 1);

        if (len > 0) {
            link[len] = '\0';
            is_held = strcmp(link, target) == 0;
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return is_held;
}

/* Our own processes, or, as root, those of that user; 0 = root itself again. */
static void
look_as(uid_t uid, gid_t gid)
{
    if (geteuid() == 0) {
        (void)setfsgid(gid);
        (void)setfsuid(uid);
    }
}

/* The name of a program and its parent. False when it is gone. */
static bool
read_stat(long pid, char name[64], long *parent)
{
    char path[64];
    char line[512] = "";
    const char *begin;
    const char *end;
    FILE *file;

    (void)snprintf(path, sizeof path, "/proc/%ld/stat", pid);
    file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    (void)!fgets(line, sizeof line, file);
    (void)fclose(file);
    /* "pid (name) state parent ...", and the name may hold anything. */
    begin = strchr(line, '(');
    end = strrchr(line, ')');
    if (begin == NULL || end == NULL || strlen(end) < 5) {
        return false;
    }
    (void)snprintf(name, 64, "%.*s", (int)(end - begin - 1), begin + 1);
    *parent = strtol(end + 4, NULL, 10);
    return true;
}

/* An agent is a process with the name of this one. */
static bool
has_living_agent(long pid)
{
    char own[64];
    char name[64];
    long parent;

    if (!read_stat((long)getpid(), own, &parent)) {
        return true;
    }
    while (pid > 0 && pid != (long)getpid() && read_stat(pid, name, &parent)) {
        if (strcmp(name, own) == 0) {
            return true;
        }
        pid = parent;
    }
    return false;
}

static size_t
kill_holders(const char *target, pid_t spare, bool is_orphans_only)
{
    const struct dirent *entry;
    size_t n = 0;
    DIR *dir = opendir("/proc");

    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        char *end;
        const long pid = strtol(entry->d_name, &end, 10);

        if (pid <= 1 || *end != '\0' || (pid_t)pid == getpid() || (pid_t)pid == spare) {
            continue;
        }
        if (holds(entry->d_name, target) && !(is_orphans_only && has_living_agent(pid))) {
            n++;
            (void)kill((pid_t)pid, SIGKILL);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return n;
}

size_t
pg_proc_kill_holders(ino_t pipe, pid_t spare, uid_t uid, gid_t gid)
{
    const int64_t begun = span_begin();
    char target[64];
    size_t n;

    (void)snprintf(target, sizeof target, "pipe:[%llu]", (unsigned long long)pipe);
    look_as(uid, gid);
    n = kill_holders(target, spare, false);
    look_as(0, getegid());
    span_end(begun, "searching /proc for what is left of a child");
    return n;
}

size_t
pg_proc_kill_orphans(const char *lock, uid_t uid, gid_t gid)
{
    char target[PATH_MAX];
    size_t killed = 0;
    size_t n = 1;

    if (realpath(lock, target) == NULL) {
        return 0;
    }
    /* Again until a look finds none: who is forked meanwhile may be missed. */
    for (unsigned look = 0; n > 0 && look < ORPHAN_LOOKS_MAX; look++) {
        n = kill_holders(target, 0, true); /* the guardian is root's */
        look_as(uid, gid);
        n += kill_holders(target, 0, true);
        look_as(0, getegid());
        killed = n > killed ? n : killed;
    }
    return killed;
}

bool
pg_proc_is_server(pid_t pid, const char *pgdata, uid_t uid, gid_t gid)
{
    char path[64];
    char name[64];
    struct stat data;
    struct stat cwd;
    long parent;
    bool is_there;

    if (pid <= 1 || !read_stat(pid, name, &parent) || strcmp(name, "postgres") != 0 ||
        stat(pgdata, &data) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
    look_as(uid, gid);
    is_there = stat(path, &cwd) == 0 && cwd.st_dev == data.st_dev && cwd.st_ino == data.st_ino;
    look_as(0, getegid());
    return is_there;
}

/* The beginning of its command line; "" when it has ended. */
static void
read_title(pid_t pid, char out[sizeof TITLE])
{
    char path[64];
    FILE *file;

    memset(out, 0, sizeof TITLE);
    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)pid);
    file = fopen(path, "re");
    if (file != NULL) {
        (void)!fread(out, 1, sizeof TITLE - 1, file);
        (void)fclose(file);
    }
}

/* Visits all processes `depth` levels below `root`. True when one of the visits was. */
static bool
visit_below(pid_t root, int depth, bool (*visit)(pid_t pid)) /* NOLINT(misc-no-recursion) */
{
    char path[80];
    bool is_any = false;
    FILE *file;
    int child;

    if (depth == 0) {
        return visit(root);
    }
    (void)snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)root, (int)root);
    file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    while (fscanf(file, "%d", &child) == 1) { /* NOLINT(cert-err34-c): the kernel writes numbers */
        is_any |= visit_below(child, depth - 1, visit);
    }
    (void)fclose(file);
    return is_any;
}

static bool
still_runs(pid_t pid)
{
    char title[sizeof TITLE];

    read_title(pid, title);
    return title[0] != '\0';
}

static bool
hold(pid_t pid)
{
    (void)kill(pid, SIGSTOP);
    return visit_below(pid, 1, still_runs);
}

bool
pg_proc_hold(pid_t root, int depth)
{
    return visit_below(root, depth, hold);
}

/* Until its client has sent a startup packet, a backend has the postmaster's command line. */
static bool
end_if_untitled(pid_t pid)
{
    char title[sizeof TITLE];
    char name[64];
    long parent;

    if (!read_stat(pid, name, &parent) || strcmp(name, "postgres") != 0) {
        return false;
    }
    read_title(pid, title);
    return title[0] != '\0' && strcmp(title, TITLE) != 0 && kill(pid, SIGTERM) == 0;
}

void
pg_proc_end_strangers(pid_t root, int depth)
{
    (void)visit_below(root, depth, end_if_untitled);
}
