#include "base/system/notify.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#define EVERY_MS 1000
#define STATUS_MAX 200

static struct {
    int fd;
    union {
        struct sockaddr any;
        struct sockaddr_un un;
    } to;
    socklen_t to_len;
    uint64_t margin_us; /* WatchdogSec=; 0 = the unit has no watchdog */
    int64_t due_ms;
    bool is_ready;
} manager = {.fd = -1};

void
notify_open(const char *path, const char *watchdog_us)
{
    const size_t len = path == NULL ? 0 : strlen(path);

    if (len < 2 || len >= sizeof manager.to.un.sun_path || (path[0] != '/' && path[0] != '@')) {
        return;
    }
    manager.to.un.sun_family = AF_UNIX;
    memcpy(manager.to.un.sun_path, path, len);
    if (path[0] == '@') {
        manager.to.un.sun_path[0] = '\0';
    }
    manager.to_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    manager.margin_us = watchdog_us == NULL ? 0 : strtoull(watchdog_us, NULL, 10);
    manager.fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

bool
notify_is_due(int64_t now_ms)
{
    return manager.fd >= 0 && now_ms >= manager.due_ms;
}

void
notify_alive(int64_t now_ms, uint64_t patience_ms, const char *status)
{
    char limit[48] = "";
    char text[STATUS_MAX + sizeof limit + 48];

    if (manager.margin_us > 0) {
        (void)snprintf(limit,
                       sizeof limit,
                       "WATCHDOG_USEC=%" PRIu64 "\n",
                       patience_ms * 1000 + manager.margin_us);
    }
    (void)snprintf(text,
                   sizeof text,
                   "%s%sWATCHDOG=1\nSTATUS=%.*s",
                   manager.is_ready ? "" : "READY=1\n",
                   limit,
                   STATUS_MAX,
                   status);
    /* What does not get through is said again next time. */
    if (sendto(manager.fd, text, strlen(text), MSG_NOSIGNAL, &manager.to.any, manager.to_len) > 0) {
        manager.is_ready = true;
    }
    manager.due_ms = now_ms + EVERY_MS;
}
