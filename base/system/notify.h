/*
 * notify.h - what a service of Type=notify says to systemd: that it is ready, and still alive.
 *
 * This is the datagram of sd_notify(3). The library's function waits while systemd does not read,
 * which the loop that renews the lease must never do: decision 44.
 *
 * Blocks: never. A process has one manager, so the state is static; one thread uses it.
 */
#ifndef HA_NET_NOTIFY_H
#define HA_NET_NOTIFY_H

#include <stdbool.h>
#include <stdint.h>

/* The values of NOTIFY_SOCKET and WATCHDOG_USEC, or NULL. Without a socket nothing is ever due. */
void notify_open(const char *path, const char *watchdog_us);

/* True about once a second. */
bool notify_is_due(int64_t now_ms);

/*
 * The service is ready and alive. Where the unit has a watchdog, that ends it when nothing more is
 * said for `patience_ms` plus WatchdogSec=. `status` is the line of `systemctl status`.
 */
void notify_alive(int64_t now_ms, uint64_t patience_ms, const char *status);

#endif
