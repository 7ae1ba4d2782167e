/*
 * Pgpool's main process replaces ended children in a loop, which has two faults. Each failed login
 * ends a child, so both show while clients keep trying a dead server.
 *
 * - Pgpool does what PCP has asked only once no ended child is left, and so might never detach that
 *   server. Here the loop gets a break after a few children.
 * - Version 4.6 forks there with its signals unblocked. A child that a failover ends before its
 *   first step then removes the main process's sockets and semaphores. Here that child begins with
 *   its signals blocked, as Pgpool's other children do.
 */
#include "tools/hapool/pgpool/preload.h"

#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define CHILDREN_IN_A_ROW 8

static unsigned n_in_a_row; /* 0 = this process is not in that loop */
static sigset_t mask_before_fork;

pid_t
reaper_wait(int *stat_loc, int options, struct rusage *usage)
{
    const bool is_reaping = (options & WNOHANG) != 0;

    if (is_reaping && n_in_a_row >= CHILDREN_IN_A_ROW) {
        n_in_a_row = 0;
        (void)raise(SIGCHLD); /* Pgpool comes back for the others */
        return 0;
    }
    const pid_t pid = wait4(-1, stat_loc, options, usage);

    n_in_a_row = is_reaping && pid > 0 ? n_in_a_row + 1 : 0;
    return pid;
}

static void
before_fork(void)
{
    sigset_t all;

    if (n_in_a_row > 0) {
        (void)sigfillset(&all);
        (void)sigprocmask(SIG_BLOCK, &all, &mask_before_fork);
    }
}

static void
in_parent(void)
{
    if (n_in_a_row > 0) {
        (void)sigprocmask(SIG_SETMASK, &mask_before_fork, NULL);
    }
}

/* The child unblocks its signals itself. */
static void
in_child(void)
{
    n_in_a_row = 0;
}

__attribute__((constructor)) static void
begin(void)
{
    (void)pthread_atfork(before_fork, in_parent, in_child);
}
