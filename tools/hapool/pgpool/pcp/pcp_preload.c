/*
 * A PCP client's connection, on which table_pcp.h stands between that client and Pgpool. Pgpool
 * forks a process for each such client.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "tools/hapool/pgpool/pcp/table_pcp.h"

#define GRACE_MS 90000 /* Pgpool's recovery_timeout, which PGPOOL_CONF cannot change */
#define LOOK_MS 100

static int client = -1;
static struct stream requests;

void
pcp_client_begin(int fd)
{
    client = table_is_in_force(&admission_page()->table) ? fd : -1;
}

bool
pcp_client_is(int fd)
{
    return fd == client && client_is_accepted(fd);
}

/* No read goes beyond a request, so each answer belongs to the last request that was read. */
ssize_t
pcp_client_read(uint8_t *buf, size_t n)
{
    const ssize_t got = recv(client, buf, (size_t)MIN(n, stream_missing(&requests)), 0);

    return got <= 0 || table_pcp_take(&requests, buf, (size_t)got) ? got : 0;
}

static bool
has_sessions(const struct admission_page *page)
{
    for (uint32_t i = 0; i < page->n_slots; i++) {
        const int32_t pid = page->slots[i].pid;

        if (pid > 0 && page->slots[i].state != SESSION_HELD && kill(pid, 0) == 0) {
            return true;
        }
    }
    return false;
}

/* Like Pgpool, a graceful request keeps no new session out, and gives up without an error. */
static struct table_order
carry_out_request(struct admission_page *page)
{
    const int64_t until = preload_now_ms() + GRACE_MS;

    for (;;) {
        const struct table_order order = table_pcp_order(&requests, &page->table);

        if (order.refusal != NULL || preload_now_ms() >= until) {
            return order;
        }
        if (!order.is_graceful || !has_sessions(page)) {
            admission_page_change(page, order.change);
            return order;
        }
        (void)poll(NULL, 0, LOOK_MS);
    }
}

static bool
send_all(const uint8_t *bytes, size_t n, int flags)
{
    for (size_t done = 0; done < n;) {
        const ssize_t sent = TEMP_FAILURE_RETRY(send(client, bytes + done, n - done, flags));

        if (sent < 0) {
            return false;
        }
        done += (size_t)sent;
    }
    return true;
}

/* Pgpool writes whole answers. This takes the first one, and Pgpool comes back with the others. */
ssize_t
pcp_client_write(const uint8_t *bytes, size_t n)
{
    const bool is_whole = n >= MESSAGE_HEAD_SIZE && message_size(bytes) <= n;
    const size_t size = is_whole ? (size_t)message_size(bytes) : n;
    const int flags = size < n ? MSG_MORE : 0;
    uint8_t own[TABLE_PCP_MAX];
    size_t own_size = 0;

    if (is_whole && table_pcp_is_permission(&requests, bytes[0])) {
        const struct table_order order = carry_out_request(admission_page());

        own_size = table_pcp_answer(&order, own);
    } else if (is_whole) {
        own_size = table_pcp_amend(admission_page(), bytes, size, own);
    }
    const bool is_sent =
        own_size > 0 ? send_all(own, own_size, flags) : send_all(bytes, size, flags);

    return is_sent ? (ssize_t)size : -1;
}
