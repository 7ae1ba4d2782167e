/*
 * tcp_watch.h - ends a TCP connection whose other machine is lost, and no other connection.
 *
 * A thread checks the sockets, as tcp_silence.h describes.
 *
 * Both functions ignore a socket that is not TCP.
 */
#ifndef HA_BASE_TCP_WATCH_H
#define HA_BASE_TCP_WATCH_H

/* Turns keepalives on, with times that do not depend on sysctls. The connection survives 10 s
 * without packets, and ends after 21 s. */
void tcp_keep_alive(int fd);

/* Until the socket is closed, the timeout of its keepalives also applies to unacknowledged bytes.
 * After that timeout, reads return 0 and writes fail. This does not work in a child of fork() whose
 * parent has called it. */
void tcp_watch(int fd);

#endif
