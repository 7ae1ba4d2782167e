/*
 * Finds the one server that a session keeps, when Pgpool has logged it in at several.
 *
 * That must be the server to which Pgpool has sent the session's writes so far, whatever the
 * servers or the agents say by now; elsewhere a COMMIT would succeed without those writes. So
 * Pgpool is asked: it gets a FunctionCall, which it always routes as a write. The library takes the
 * call off the wire and answers it, so neither the server nor the client sees anything.
 */
#include "tools/hapool/pgpool/preload.h"

#include <sys/param.h>

/* No function has the OID 0. */
static const uint8_t CALL[] = {'F', 0, 0, 0, 14, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};

static struct {
    size_t n_call; /* so many bytes Pgpool has still to read, of the call and of its answer */
    size_t n_ready;
    uint8_t ready[MESSAGE_HEAD_SIZE + 1];
    SSL *server;
} route = {.ready = {'Z', 0, 0, 0, 5}};

void
route_begin(void)
{
    route.n_call = sizeof CALL;
    route.n_ready = 0;
    route.server = NULL;
}

static size_t
give(void *buf, size_t n, const uint8_t *end, size_t *n_left)
{
    n = MIN(n, *n_left);
    memcpy(buf, end - *n_left, n);
    *n_left -= n;
    return n;
}

size_t
route_read_call(void *buf, size_t n)
{
    return give(buf, n, CALL + sizeof CALL, &route.n_call);
}

bool
route_takes_write(SSL *server, const void *bytes, size_t n)
{
    const struct conversation *conversation = cache_conversation(server);

    if (conversation == NULL || n != sizeof CALL || memcmp(bytes, CALL, n) != 0) {
        return false;
    }
    if (route.server != NULL) {
        frontend_fail("XX000",
                      "Pgpool-II has chosen two servers for a write, so the gateway closed the "
                      "connection. Reconnect, and run the transaction again");
    }
    route.server = server;
    /* A transaction that has failed on a standby must not commit here: the real call fails it. */
    if (conversation->status == 'T' && cache_has_failed_transaction()) {
        return false;
    }
    route.ready[MESSAGE_HEAD_SIZE] = conversation->status;
    route.n_ready = sizeof route.ready;
    return true;
}

size_t
route_pending(const SSL *server)
{
    return server == route.server ? route.n_ready : 0;
}

size_t
route_read_answer(void *buf, size_t n)
{
    return give(buf, n, route.ready + sizeof route.ready, &route.n_ready);
}

SSL *
route_end(void)
{
    if (route.server == NULL) {
        frontend_fail("XX000",
                      "Pgpool-II has chosen no server for a write, so the gateway closed the "
                      "connection. Reconnect, and run the transaction again");
    }
    return route.server;
}
