#include "base/system/clear_password.h"

#include <poll.h>
#include <string.h>
#include <sys/socket.h>

bool
clear_password_is_asked(int fd)
{
    static const char REQUEST[] = {'R', 0, 0, 0, 8, 0, 0, 0, 3};
    struct pollfd state = {.fd = fd, .events = POLLIN};
    char bytes[sizeof REQUEST];

    /* recv() would take the error of a failed connect() away from libpq. */
    if (poll(&state, 1, 0) != 1 || (state.revents & POLLERR) != 0) {
        return false;
    }
    const ssize_t n = recv(fd, bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);

    /* A beginning counts too, because PostgreSQL sends each request in one piece. */
    return n > 0 && memcmp(bytes, REQUEST, (size_t)n) == 0;
}
