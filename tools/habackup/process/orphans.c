#include "tools/habackup/process/orphans.h"

#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/system/proc.h"

void
orphans_adopt(void)
{
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
}

void
orphans_reap(pid_t own)
{
    siginfo_t child = {0};

    while (waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0 && child.si_pid != 0 &&
           child.si_pid != own) {
        (void)waitpid(child.si_pid, NULL, 0);
    }
}

/* Returns one of those that have got the signal, or 0. */
static pid_t
signal_children(pid_t spared)
{
    struct proc_list all = proc_list_all();
    struct proc_stat process;
    pid_t last = 0;

    for (pid_t pid; (pid = proc_list_next(&all)) != 0;) {
        if (pid != spared && proc_stat_read(pid, &process) && process.parent == getpid()) {
            /* After SIGQUIT, a server ends its sessions and gives its shared memory back. */
            (void)kill(pid, strcmp(process.name, "postgres") == 0 ? SIGQUIT : SIGKILL);
            last = pid;
        }
    }
    return last;
}

void
orphans_end(pid_t own)
{
    for (pid_t pid; (pid = signal_children(own)) != 0;) {
        (void)waitpid(pid, NULL, 0);
    }
}

void
orphans_signal_all(void)
{
    (void)signal_children(0);
}
