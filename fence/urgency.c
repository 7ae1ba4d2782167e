#include "fence/urgency.h"

#include <sched.h>
#include <sys/mman.h>
#include <sys/resource.h>

#define NICENESS (-20)
#define POLICY (SCHED_OTHER | SCHED_RESET_ON_FORK)

bool
urgency_raise_priority(void)
{
    const struct sched_param none = {0};

    if (sched_getscheduler(0) == SCHED_OTHER && getpriority(PRIO_PROCESS, 0) == 0) {
        (void)sched_setscheduler(0, POLICY, &none);
    }
    if (sched_getscheduler(0) == POLICY && getpriority(PRIO_PROCESS, 0) == 0) {
        (void)setpriority(PRIO_PROCESS, 0, NICENESS);
    }
    return getpriority(PRIO_PROCESS, 0) < 0;
}

void
urgency_lower_priority(void)
{
    if (sched_getscheduler(0) == POLICY && getpriority(PRIO_PROCESS, 0) == NICENESS) {
        (void)setpriority(PRIO_PROCESS, 0, 0);
    }
}

/* A limit counts address space, and would make a later malloc() fail. With a limit of 0 the call
 * succeeds only for a process to which no limit applies. */
bool
urgency_lock_memory(void)
{
    struct rlimit given;

    if (getrlimit(RLIMIT_MEMLOCK, &given) != 0) {
        return false;
    }
    const struct rlimit trial = {given.rlim_cur == RLIM_INFINITY ? RLIM_INFINITY : 0,
                                 given.rlim_max};
    const bool is_locked = setrlimit(RLIMIT_MEMLOCK, &trial) == 0 &&
                           mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0;

    (void)setrlimit(RLIMIT_MEMLOCK, &given);
    return is_locked;
}
