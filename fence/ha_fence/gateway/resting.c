/*
 * resting.c - closes a pooled connection without an error for any client.
 *
 * A gateway can give a connection to a client at any moment, so a signal from another process could
 * end a client's statement. The connection's own process therefore decides, each time that it is
 * about to read from the gateway:
 *
 * - Pgpool-II checks a kept connection before it reuses it, and opens a new one if the check fails.
 *   So the process exits.
 * - PgBouncer makes no such check. But it closes a connection that sends a message while it is in
 *   the pool. So the process sends a ParameterStatus, which is harmless if a client gets it.
 *   A gateway whose machine is lost never reacts, and then the process exits after all.
 */
#include "fence/ha_fence/gateway/resting.h"

#include "postgres.h"

#include <sys/mman.h>

#include "access/xact.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"

#include "fence/ha_fence/gateway/pooling.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/process/imports.h"
#include "fence/pooled_mark.h"
#include "fence/pooled_state.h"

#define TERMINATE 'X'
#define PGBOUNCER_NS 1000000000 /* PgBouncer checks its pools three times a second */

/* A higher one is closed first. */
enum rest {
    REST_NONE = 0,
    REST_BETWEEN_TRANSACTIONS, /* PgBouncer may still be sending the last result to its client */
    REST_IN_PGBOUNCER,
    REST_IN_PGPOOL,
    REST_ASKED, /* to close */
};

static struct connection {
    int32_t rest;
    uint64_t since_ns;
} *connections = NULL; /* by place, shared by all processes */

static struct connection *own = NULL;
static enum rest next_rest = REST_NONE; /* what the last transaction has left */
static uint64_t told_at_ns = 0;         /* 0 = PgBouncer was not told during this rest */

static void **read_slot = NULL;
static int (*next_read)(void *ssl, void *bytes, int len) = NULL;

static enum rest
rest_of(const struct connection *connection)
{
    return (enum rest)__atomic_load_n(&connection->rest, __ATOMIC_SEQ_CST);
}

/* ---- the connection's own process ---- */

static void
publish(enum rest rest)
{
    __atomic_store_n(&own->rest, rest, __ATOMIC_SEQ_CST);
}

static void
end_rest(void)
{
    next_rest = REST_NONE;
    told_at_ns = 0;
    publish(REST_NONE);
}

static void
tell_pgbouncer(void)
{
    static const char PARAMETER[] = POOLED_PREFIX "wanted\0on";

    told_at_ns = fence_now_ns();
    (void)pq_putmessage('S', PARAMETER, sizeof PARAMETER);
    (void)pq_flush();
}

static void
give_way(void)
{
    const bool is_overdue = told_at_ns != 0 && fence_now_ns() - told_at_ns > PGBOUNCER_NS;

    if (next_rest == REST_IN_PGPOOL || (next_rest == REST_IN_PGBOUNCER && is_overdue)) {
        whereToSendOutput = DestNone;
        proc_exit(0);
    }
    if (is_overdue) {
        end_rest();
    } else if (told_at_ns == 0) {
        tell_pgbouncer();
    }
}

/* The socket does not block. PostgreSQL waits between two calls, and also wakes for its latch. */
static int
read_or_rest(void *ssl, void *bytes, int len)
{
    if (rest_of(own) == REST_ASKED) {
        give_way();
    } else if (rest_of(own) == REST_NONE && next_rest != REST_NONE &&
               !IsTransactionOrTransactionBlock()) {
        own->since_ns = fence_now_ns();
        publish(next_rest);
    }
    const int n = next_read(ssl, bytes, len);

    if (n > 0 && rest_of(own) != REST_NONE && *(const char *)bytes == TERMINATE) {
        publish(REST_ASKED); /* logins must wait until this process has exited */
    } else if (n > 0) {
        end_rest();
    }
    return n;
}

/* Any client can send a mark, and risks only its own session. */
static enum rest
rest_after(const char *statement)
{
    if (pooled_has_mark(statement, KEPT_MARK)) {
        return REST_IN_PGPOOL;
    }
    if (pooled_has_mark(statement, POOLED_MARK)) {
        return REST_IN_PGBOUNCER;
    }
    return fence_is_lent_by_transaction() ? REST_BETWEEN_TRANSACTIONS : REST_NONE;
}

/* A resting process also runs transactions of its own, to read cache invalidations. */
static void
resting_xact(XactEvent event, void *arg)
{
    if ((event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT) || rest_of(own) != REST_NONE) {
        return;
    }
    next_rest = rest_after(debug_query_string);
    if (next_rest != REST_NONE && next_read == NULL) {
        next_read = *read_slot; /* input.c may have replaced it before */
        (void)fence_import_replace(read_slot, read_or_rest);
    }
}

/* Gateways always use TLS. */
void
fence_resting_begin(int place)
{
    own = &connections[place];
    publish(REST_NONE);
    if (MyProcPort->ssl_in_use && read_slot != NULL) {
        RegisterXactCallback(resting_xact, NULL);
    }
}

/* ---- a login ---- */

static enum rest
rank(int place)
{
    const enum rest rest = place < 0 ? REST_NONE : rest_of(&connections[place]);

    return rest == REST_ASKED ? REST_NONE : rest;
}

/* PgBouncer prefers the connection that it has used last, so the oldest is the least missed. */
int
fence_resting_choose(int place, int other)
{
    const enum rest first = rank(place);
    const enum rest second = rank(other);

    if (first != second) {
        return first > second ? place : other;
    }
    if (first == REST_NONE) {
        return -1;
    }
    return connections[place].since_ns <= connections[other].since_ns ? place : other;
}

void
fence_resting_ask(int place)
{
    int32_t rest = rank(place);

    if (rest != REST_NONE) {
        (void)__atomic_compare_exchange_n(
            &connections[place].rest, &rest, REST_ASKED, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
    }
}

uint64_t
fence_resting_last_began_ns(void)
{
    uint64_t last_ns = 0;

    for (int i = 0; i < MaxConnections; i++) {
        last_ns = Max(last_ns, connections[i].since_ns);
    }
    return last_ns;
}

bool
fence_resting_is_closing(int place)
{
    if (rest_of(&connections[place]) != REST_ASKED) {
        return false;
    }
    SetLatch(&ProcGlobal->allProcs[place].procLatch);
    return true;
}

void
fence_init_resting(void)
{
    const size_t size = MaxConnections * sizeof *connections;

    connections = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (connections == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    read_slot = fence_import_find("SSL_read");
}
