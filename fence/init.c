/*
 * init.c - hainit: PID 1 of the database container.
 *
 *   hainit COMMAND args...
 *
 * Starts the command, hands signals on to it, reaps what others leave behind, and ends with the
 * command's exit status (128 + the signal, if one ended it). The kernel then kills the rest.
 *
 * Unlike other inits it stays for a moment when a signal has ended the command, until no process
 * is left: the guardian of a killed agent ends the server and sends the death certificate.
 */
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define LINGER_S 2

struct init {
    pid_t command;
    bool is_over;
    int status;
};

/* True when it is time to end. */
static bool
reap(struct init *init)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid != init->command || init->is_over) {
            continue;
        }
        init->is_over = true;
        init->status = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
        if (!WIFSIGNALED(status)) {
            return true;
        }
        (void)alarm(LINGER_S);
    }
    return pid < 0 && init->is_over;
}

static int
supervise(struct init *init, const sigset_t *all)
{
    for (;;) {
        siginfo_t info;
        const int signum = sigwaitinfo(all, &info);

        if (signum == SIGCHLD ? reap(init) : signum == SIGALRM && init->is_over) {
            return init->status;
        }
        /* What a terminal sends has reached the command, too. */
        if (signum > 0 && signum != SIGCHLD && !init->is_over && info.si_code != SI_KERNEL) {
            (void)kill(init->command, signum);
        }
    }
}

int
main(int argc, char **argv)
{
    struct init init = {0};
    sigset_t all;
    sigset_t before;

    if (argc < 2) {
        (void)fprintf(stderr, "usage: hainit command args...\n");
        return 2;
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1); /* below `docker run --init` it is not PID 1 */
    init.command = fork();
    if (init.command > 0) {
        return supervise(&init, &all);
    }
    if (init.command == 0) {
        (void)sigprocmask(SIG_SETMASK, &before, NULL);
        (void)execvp(argv[1], argv + 1);
    }
    (void)fprintf(stderr, "hainit: cannot start %s: %s\n", argv[1], strerror(errno));
    return 127;
}
