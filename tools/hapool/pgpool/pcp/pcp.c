/*
 * The Pgpool beside, over PCP; blocking, with a deadline.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/system/clock.h"
#include "tools/hapool/pgpool/pgpool.h"

#define SESSION_MS 2000

static int
converse(int fd, struct pcp_session *s)
{
    const int64_t end = clock_ms() + SESSION_MS;
    uint8_t bytes[2048];

    for (;;) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        const int64_t left = end - clock_ms();
        ssize_t n;
        int rc;

        if (s->out_len > 0) {
            if (send(fd, s->out, s->out_len, MSG_NOSIGNAL) != (ssize_t)s->out_len) {
                return err_set(
                    &s->err,
                    HA_EUNREACHABLE,
                    "the connection to Pgpool-II's PCP port (its admin interface) was lost");
            }
            s->out_len = 0;
        }
        if (s->step == PCP_STEP_DONE) {
            return s->err.code;
        }
        if (left <= 0 || poll(&p, 1, (int)left) <= 0) {
            return err_set(&s->err,
                           HA_ETIMEOUT,
                           "Pgpool-II does not respond on its PCP port (its admin interface)");
        }
        n = recv(fd, bytes, sizeof bytes, 0);
        if (n <= 0) {
            return pcp_session_close(s);
        }
        rc = pcp_session_feed(s, bytes, (size_t)n);
        if (rc != HA_OK) {
            return rc;
        }
    }
}

int
hapool_pcp(const struct hapool_config *config,
           const struct pcp_op *ops,
           size_t n_ops,
           struct pcp_session *session)
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(config->port_pcp),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int rc;

    pcp_session_init(
        session, config->pcp_user, secrets_used(&config->secrets, SECRET_PCP)->bytes, ops, n_ops);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof to) != 0) {
        rc = err_set(&session->err,
                     HA_EUNREACHABLE,
                     "Pgpool's PCP port is closed, so its admin interface cannot be used");
    } else {
        rc = converse(fd, session);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    pcp_session_wipe(session);
    return rc;
}
