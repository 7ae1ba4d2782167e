#include "base/system/tcp_silence.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/param.h>
#include <sys/socket.h>

#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44
#endif

#define UNANSWERED 2 /* a single packet may still be under way */
#define PROBES_IN_TIMEOUT 4
#define LEAST_PROBE_MS 1000 /* the kernel's range */
#define MOST_PROBE_MS 120000

static int64_t
get_option(int fd, int level, int name)
{
    int value = 0;

    return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) == 0 ? value : 0;
}

static int64_t
keepalive_timeout_ms(int fd)
{
    const int64_t probing_s =
        get_option(fd, IPPROTO_TCP, TCP_KEEPINTVL) * get_option(fd, IPPROTO_TCP, TCP_KEEPCNT);

    return (get_option(fd, IPPROTO_TCP, TCP_KEEPIDLE) + probing_s) * 1000;
}

int64_t
tcp_silence_left_ms(int fd, const struct tcp_info *info)
{
    if (get_option(fd, SOL_SOCKET, SO_KEEPALIVE) == 0) {
        return INT64_MAX;
    }
    return keepalive_timeout_ms(fd) - MIN(info->tcpi_last_ack_recv, info->tcpi_last_data_recv);
}

/* A peer that reads nothing may be probed rarely, but answers each probe, so silence alone proves
 * nothing. */
bool
tcp_is_peer_lost(int fd, const struct tcp_info *info)
{
    return (info->tcpi_retransmits >= UNANSWERED || info->tcpi_probes >= UNANSWERED) &&
           tcp_silence_left_ms(fd, info) <= 0;
}

void
tcp_probe_often(int fd)
{
    const int64_t share_ms = keepalive_timeout_ms(fd) / PROBES_IN_TIMEOUT;
    const int every_ms = (int)MAX(LEAST_PROBE_MS, MIN(share_ms, MOST_PROBE_MS));

    (void)setsockopt(fd, IPPROTO_TCP, TCP_RTO_MAX_MS, &every_ms, sizeof every_ms);
}
