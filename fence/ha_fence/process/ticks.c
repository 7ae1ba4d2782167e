#include "fence/ha_fence/process/ticks.h"

#include "postgres.h"

#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NS_PER_S 1000000000
#ifndef sigev_notify_thread_id
#define sigev_notify_thread_id _sigev_un._tid /* NOLINT(readability-identifier-naming) */
#endif

void
fence_ticks_start(clockid_t clock, int signum, void (*handler)(int), uint64_t every_ns)
{
    const struct sigaction tick = {.sa_handler = handler, .sa_flags = SA_RESTART};
    const struct timespec every = {(time_t)(every_ns / NS_PER_S), (long)(every_ns % NS_PER_S)};
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = signum};
    timer_t timer;

    event.sigev_notify_thread_id = (pid_t)syscall(SYS_gettid);
    if (sigaction(signum, &tick, NULL) == 0 && timer_create(clock, &event, &timer) == 0) {
        (void)timer_settime(timer, 0, &(struct itimerspec){every, every}, NULL);
    }
}
