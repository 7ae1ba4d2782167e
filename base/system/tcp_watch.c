#include "base/system/tcp_watch.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/system/tcp_silence.h"

#define IDLE_S 5
#define PROBE_EVERY_S 2
#define PROBES 8
#define LEAST_WAIT_MS 1000
#define MOST_WAIT_MS 20000 /* so a new socket is checked before a usual timeout has passed */
#define FDS_MAX 65536      /* a higher descriptor has only the keepalives */

/* By descriptor. The inode shows whether the number still belongs to that socket; 0 = none. */
static _Atomic uint32_t inodes[FDS_MAX];
static atomic_int n_fds;

static uint32_t
inode_of(int fd)
{
    struct stat status;

    return fstat(fd, &status) == 0 ? (uint32_t)status.st_ino : 0;
}

/* The owner may close `fd` at any moment, so this works on a copy. Unsent bytes are discarded,
 * because they must not reach the server after the owner has reported an error. */
static void
shut(int fd, uint32_t inode)
{
    static const struct linger DISCARD = {.l_onoff = 1, .l_linger = 0};
    const int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);

    if (copy >= 0 && inode_of(copy) == inode) {
        (void)setsockopt(copy, SOL_SOCKET, SO_LINGER, &DISCARD, sizeof DISCARD);
        (void)shutdown(copy, SHUT_RDWR);
    }
    if (copy >= 0) {
        (void)close(copy);
    }
}

/* Returns the milliseconds until the socket needs its next check. */
static int64_t
check(int fd)
{
    uint32_t inode = inodes[fd];
    struct tcp_info info = {0};

    if (inode == 0 || inode_of(fd) != inode) {
        (void)atomic_compare_exchange_strong(&inodes[fd], &inode, 0);
        return MOST_WAIT_MS;
    }
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) != 0 ||
        info.tcpi_state != TCP_ESTABLISHED) {
        return MOST_WAIT_MS;
    }
    if (tcp_is_peer_lost(fd, &info)) {
        shut(fd, inode);
    }
    return tcp_silence_left_ms(fd, &info);
}

static void *
check_forever(void *unused)
{
    for (int64_t wait_ms = LEAST_WAIT_MS; poll(NULL, 0, (int)MAX(wait_ms, LEAST_WAIT_MS)) <= 0;) {
        wait_ms = MOST_WAIT_MS;
        for (int fd = 0; fd < n_fds; fd++) {
            const int64_t left_ms = check(fd);

            wait_ms = MIN(wait_ms, left_ms);
        }
    }
    return unused;
}

/* The thread must not take the program's signals. */
static bool
start_thread(void)
{
    pthread_t thread;
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool has_started = pthread_create(&thread, NULL, check_forever, NULL) == 0;

    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return has_started && pthread_detach(thread) == 0;
}

void
tcp_keep_alive(int fd)
{
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){IDLE_S}, sizeof(int));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){PROBE_EVERY_S}, sizeof(int));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &(int){PROBES}, sizeof(int));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
}

void
tcp_watch(int fd)
{
    static atomic_bool has_thread;
    int n = n_fds;

    if (fd < 0 || fd >= FDS_MAX) {
        return;
    }
    tcp_probe_often(fd);
    inodes[fd] = inode_of(fd);
    while (n <= fd && !atomic_compare_exchange_weak(&n_fds, &n, fd + 1)) {
        /* Another thread has raised it meanwhile. */
    }
    if (!atomic_exchange(&has_thread, true)) {
        has_thread = start_thread();
    }
}
