/*
 * tcp_silence.h - tells whether the machine at the other end of a TCP connection is lost.
 *
 * Keepalives cover a connection on which everything was acknowledged. With unacknowledged bytes the
 * kernel sends no keepalives, and retransmits for 15 minutes, at intervals of up to 2 minutes.
 * TCP_USER_TIMEOUT would limit that, but it also ends the connection to a healthy peer that reads
 * nothing for a while, for example because a COPY waits for a lock. So Hawser checks the sockets
 * itself, and applies the timeout of a socket's keepalives to unacknowledged bytes too.
 *
 * All functions are safe in a signal handler.
 */
#ifndef HA_BASE_TCP_SILENCE_H
#define HA_BASE_TCP_SILENCE_H

#include <stdbool.h>
#include <stdint.h>

struct tcp_info;

/* The milliseconds until the peer has been silent for the timeout of the socket's keepalives, which
 * is negative afterwards. INT64_MAX if the socket has no keepalives. */
int64_t tcp_silence_left_ms(int fd, const struct tcp_info *info);

/* True if that time is over, and the peer has left our packets unanswered. */
bool tcp_is_peer_lost(int fd, const struct tcp_info *info);

/* Makes the kernel probe a peer that reads nothing several times within that timeout. Before Linux
 * 6.15 this has no effect, and the time between two probes grows to 2 minutes. */
void tcp_probe_often(int fd);

#endif
