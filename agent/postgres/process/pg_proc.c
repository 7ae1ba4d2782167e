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

#include "base/system/proc.h"
#include "base/system/small_file.h"
#include "base/system/span.h"
#include "fence/reader_stop.h"

#define TITLE "postgres: "   /* of each process that knows what it is for */
#define SENDER_TITLE_MAX 128 /* cluster_name comes before the kind of process */
#define ORPHAN_LOOKS_MAX 100

static bool
holds(pid_t pid, const char *target)
{
    char path[64];
    char link[PATH_MAX];
    const struct dirent *entry;
    bool is_held = false;
    DIR *dir;

    (void)snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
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

/* An agent is a process with the name of this one. */
static bool
has_living_agent(pid_t pid)
{
    struct proc_stat own;
    struct proc_stat other;

    if (!proc_stat_read(getpid(), &own)) {
        return true;
    }
    while (pid > 0 && pid != getpid() && proc_stat_read(pid, &other)) {
        if (strcmp(other.name, own.name) == 0) {
            return true;
        }
        pid = other.parent;
    }
    return false;
}

static bool
is_postgres(pid_t pid)
{
    struct proc_stat process;

    return proc_stat_read(pid, &process) && strcmp(process.name, "postgres") == 0;
}

static size_t
kill_holders(const char *target, pid_t spare, bool is_orphans_only)
{
    struct proc_list all = proc_list_all();
    size_t n = 0;

    for (pid_t pid; (pid = proc_list_next(&all)) != 0;) {
        if (pid > 1 && pid != getpid() && pid != spare && holds(pid, target) &&
            !(is_orphans_only && has_living_agent(pid))) {
            n++;
            (void)kill(pid, SIGKILL);
        }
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
    struct stat data;
    struct stat cwd;
    bool is_there;

    if (pid <= 1 || !is_postgres(pid) || stat(pgdata, &data) != 0) {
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
    (void)small_file_read(out, sizeof TITLE, "/proc/%d/cmdline", (int)pid);
}

/* Visits all processes `depth` levels below `root`. True when one of the visits was. */
static bool
visit_below(pid_t root, int depth, bool (*visit)(pid_t pid)) /* NOLINT(misc-no-recursion) */
{
    bool is_any = false;

    if (depth == 0) {
        return visit(root);
    }
    struct proc_list children = proc_list_children(root);

    for (pid_t child; (child = proc_list_next(&children)) != 0;) {
        is_any |= visit_below(child, depth - 1, visit);
    }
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

    if (!is_postgres(pid)) {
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

static bool
is_sender(pid_t pid)
{
    char title[SENDER_TITLE_MAX];

    (void)small_file_read(title, sizeof title, "/proc/%d/cmdline", (int)pid);
    return strstr(title, ": walsender ") != NULL;
}

static bool
reload_if_sender(pid_t pid)
{
    return is_sender(pid) && kill(pid, SIGHUP) == 0;
}

static bool
stop_if_sender(pid_t pid)
{
    return is_sender(pid) && kill(pid, READER_STOP_SIGNAL) == 0;
}

void
pg_proc_stop_readers(pid_t root, int depth)
{
    (void)visit_below(root, depth, stop_if_sender);
}

void
pg_proc_reload_senders(pid_t root, int depth)
{
    (void)visit_below(root, depth, reload_if_sender);
}

static bool
reload_if_postgres(pid_t pid)
{
    return is_postgres(pid) && kill(pid, SIGHUP) == 0;
}

bool
pg_proc_reload_postmaster(pid_t guardian)
{
    return visit_below(guardian, 1, reload_if_postgres);
}
