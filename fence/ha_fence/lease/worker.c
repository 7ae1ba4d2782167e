/*
 * worker.c - ends a primary that outlived its lease, and tells the agent how the server fares.
 *
 * The checks at commit and at the output are enough for safety; this is for the rest:
 * it frees clients that wait for a fenced server, and ends long statements. It acts only
 * after a live lease was seen on this server, or a server that starts before its
 * lease would end in a loop. It needs nobody outside, but does not survive its own
 * SIGSTOP; then the guardian acts, or whoever wakes finds the lease expired.
 */
#include "postgres.h"

#include <ctype.h>
#include <dirent.h>
#include <dlfcn.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "access/xlog.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/standby/asker.h"
#include "fence/pulse_layout.h"

#define LOOK_EVERY_MS 100
#define ESCALATE_AFTER_MS 1000

PGDLLEXPORT void ha_fence_worker(Datum arg);

static bool
is_child_of(const char *pid, pid_t parent)
{
    char path[64];
    char line[512];
    FILE *file;
    char *at;
    int ppid = 0;

    snprintf(path, sizeof path, "/proc/%s/stat", pid);
    file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    /* pid (name) state ppid: the name may hold anything, so look for the last bracket. */
    if (fgets(line, sizeof line, file) != NULL) {
        at = strrchr(line, ')');
        if (at != NULL && strlen(at) > 4) {
            ppid = (int)strtol(at + 4, NULL, 10);
        }
    }
    (void)fclose(file);
    return ppid == (int)parent;
}

static void
signal_others(int signum)
{
    struct dirent *entry;
    DIR *dir;

    dir = opendir("/proc");
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (isdigit((unsigned char)entry->d_name[0]) && is_child_of(entry->d_name, PostmasterPid)) {
            const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

            if (pid != MyProcPid) {
                (void)kill(pid, signum);
            }
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
}

/* SIGQUIT stays pending on a postmaster that is stopped: kill its children, then itself. */
static void
kill_all(void)
{
    (void)kill(PostmasterPid, SIGSTOP); /* it must not fork meanwhile */
    signal_others(SIGKILL);
    (void)kill(PostmasterPid, SIGKILL);
    _exit(2);
}

static void
end_server(enum lease_fault fault)
{
    struct pollfd out = {.fd = STDERR_FILENO, .events = POLLOUT};

    __atomic_store_n(&fence_shared->is_ended, 1, __ATOMIC_SEQ_CST);
    (void)kill(PostmasterPid, SIGQUIT);
    /* Whoever reads the log may be frozen; there must be time for what follows. */
    if (poll(&out, 1, 0) == 1 && (out.revents & POLLOUT) != 0) {
        ereport(LOG,
                (errmsg("ha_fence: %s (primary number " UINT64_FORMAT "): shutting down PostgreSQL",
                        lease_fault_text(fault),
                        (uint64)fence_shared->reign)));
    }
    /* A postmaster that runs sends SIGQUIT to us, too, long before this is over. */
    for (int waited = 0; waited < ESCALATE_AFTER_MS; waited += 10) {
        pg_usleep(10000L);
    }
    kill_all();
}

void
ha_fence_worker(Datum arg)
{
    uint64_t cut_for = 0;

    (void)arg;
    fence_process_begin();
    fence_pulse_open();
    for (;;) {
        long wait_ms = PULSE_REST_MS;

        if (fence_is_active()) {
            const enum lease_fault fault = fence_look();
            const struct lease_view view = {.at = fence_page()};

            if (fault == LEASE_LIVE) {
                wait_ms = Min(wait_ms, (long)lease_view_rest_ms(&view));
            } else if (fence_is_lapse(fault)) {
                wait_ms = LOOK_EVERY_MS;
                if (lease_view_has_expired_again(&view, &cut_for)) {
                    signal_others(LEASE_CUT_SIGNAL);
                }
            } else if (__atomic_load_n(&fence_shared->reign, __ATOMIC_SEQ_CST) != 0) {
                end_server(fault);
            }
        }
        if (!RecoveryInProgress()) {
            fence_asker_wake(); /* if there still is one, it becomes the canary */
        }
        fence_replay_clear_way();
        fence_idle_slots_release();
        if (!fence_pulse_beat()) {
            wait_ms = Min(wait_ms, LOOK_EVERY_MS);
        }
        fence_process_wait(Max(wait_ms, 1), fence_pulse_ask_fd());
    }
}

static void
add_worker(const char *function, const char *name, BgWorkerStartTime start)
{
    BackgroundWorker worker = {0};
    Dl_info info;

    /* By its own path, as the library need not lie in $libdir. */
    if (dladdr(&fence_shared, &info) == 0 ||
        snprintf(worker.bgw_library_name, sizeof worker.bgw_library_name, "%s", info.dli_fname) >=
            (int)sizeof worker.bgw_library_name) {
        ereport(FATAL,
                (errmsg("ha_fence: the path of the library is longer than %d bytes, so PostgreSQL "
                        "cannot start. Install ha_fence in a directory with a shorter path",
                        (int)sizeof worker.bgw_library_name - 1)));
    }
    worker.bgw_flags = BGWORKER_SHMEM_ACCESS;
    worker.bgw_start_time = start;
    worker.bgw_restart_time = 1; /* somebody may terminate it; it comes back */
    snprintf(worker.bgw_function_name, sizeof worker.bgw_function_name, "%s", function);
    snprintf(worker.bgw_name, sizeof worker.bgw_name, "%s", name);
    snprintf(worker.bgw_type, sizeof worker.bgw_type, "%s", name);
    RegisterBackgroundWorker(&worker);
}

void
fence_init_worker(void)
{
    if (!IsPostmasterEnvironment || IsBinaryUpgrade) {
        return;
    }
    add_worker("ha_fence_worker", "ha_fence", BgWorkerStart_PostmasterStart);
    if (fence_pulse_file[0] != '\0') {
        add_worker("ha_fence_canary", "ha_fence canary", BgWorkerStart_ConsistentState);
    }
}
