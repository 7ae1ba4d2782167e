/*
 * output.c - the last check, before bytes leave for the client.
 *
 * It stands in front of pqcomm.c's methods. A message that carries a result, or any
 * message after something durable happened, makes the buffer one that leaves only
 * with a live lease. Errors leave always, or nobody would learn why.
 *
 * Between a check and its send() lies no wait: a client that reads slowly is waited for
 * here and not in pqcomm.c, and whenever it takes more, the lease is asked again. What
 * remains is the way of some instructions from the check to send(), on which the CPU can be
 * lost, and a single message bigger than the buffer, whose later parts are not checked
 * again; its end is not told without the CommandComplete after it.
 */
#include "postgres.h"

#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "replication/walsender.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#if PG_VERSION_NUM >= 140000
#include "utils/wait_event.h"
#endif

#include "fence/ha_fence/ha_fence.h"

/* PQ_SEND_BUFFER_SIZE of pqcomm.c: a fuller buffer is sent there, without asking us. */
#define SEND_BUFFER_SIZE 8192
#define MESSAGE_HEADER_SIZE 5
#define RECHECK_MS 100 /* how long a client that reads nothing keeps a fenced backend */

static ClientAuthentication_hook_type prev_authentication = NULL;
static PQcommMethods core;
static PQcommMethods ours;

enum {
    RESULT_WAITS = 1, /* in the buffer, unchecked */
    ACK_EXPECTED = 2,
    READY_PUT = 4, /* a ReadyForQuery is in the buffer */
};

static uint8 marks = 0;
static uint8 marks_of[256]; /* what a message of each type adds */
static bool is_in_noblock = false;
static bool is_flushing = false;
static size_t fill = 0; /* at most so many bytes are in the buffer */

void
fence_expect_ack(void)
{
    marks |= ACK_EXPECTED;
}

LEASE_HOT static inline bool
may_leave(void)
{
    enum lease_fault fault;

    if (fence_is_cut) {
        return false;
    }
    if ((marks & (RESULT_WAITS | ACK_EXPECTED)) == 0 || !fence_is_active()) {
        return true;
    }
    if (__atomic_load_n(&fence_shared->shows_unconfirmed, __ATOMIC_SEQ_CST) != 0 && !am_walsender) {
        fence_cut("the shutdown made a commit visible that no standby has confirmed");
        return false;
    }
    fault = fence_begin_send();
    if (fault == LEASE_LIVE) {
        return true;
    }
    fence_cut(lease_fault_text(fault));
    return false;
}

/* After a flush: what has left needs no check any more. True if that was all. */
LEASE_HOT static inline bool
settle(void)
{
    if (core.is_send_pending()) {
        return false;
    }
    fill = 0;
    if ((marks & READY_PUT) == 0) {
        marks &= ACK_EXPECTED; /* more may follow that tells of the commit */
        return true;
    }
    marks = 0;
    if (fence_is_leaving) {
        /* A pooler would keep a session that can do nothing: 57P01 follows the error. */
        ProcDiePending = true;
        InterruptPending = true;
    }
    return true;
}

LEASE_HOT static int
fence_flush_if_writable(void)
{
    int rc;

    if (!may_leave()) {
        return EOF;
    }
    rc = core.flush_if_writable();
    fence_end_send();
    (void)settle();
    return rc;
}

/* As secure_write() waits, for a while. */
FENCE_RARE static void
await_client(void)
{
    const int event =
        WaitLatchOrSocket(MyLatch,
                          WL_LATCH_SET | WL_SOCKET_WRITEABLE | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
                          MyProcPort->sock,
                          RECHECK_MS,
                          WAIT_EVENT_CLIENT_WRITE);

    if ((event & WL_LATCH_SET) != 0) {
        ResetLatch(MyLatch);
        ProcessClientWriteInterrupt(true);
    }
}

LEASE_HOT static int
fence_flush(void)
{
    int rc;

    if (is_flushing) {
        return 0; /* an error on its way out, while we wait: as pqcomm.c does */
    }
    is_flushing = true;
    for (;;) {
        if (!may_leave()) {
            rc = EOF;
            break;
        }
        rc = core.flush_if_writable();
        fence_end_send();
        if (settle() || rc != 0) {
            break;
        }
        await_client();
    }
    /* As pqcomm.c's flush leaves it. A notification is sent from within the read of an idle
     * session, which would fail with EAGAIN when it goes on. */
    MyProcPort->noblock = false;
    is_flushing = false;
    return rc;
}

static void
fence_comm_reset(void)
{
    is_flushing = false;
    core.comm_reset();
}

LEASE_HOT static bool
fence_is_send_pending(void)
{
    return !fence_is_cut && core.is_send_pending();
}

/* Neither variable changes during a session. */
static void
choose_marks(void)
{
    if (!fence_reads || am_walsender) {
        marks_of['d'] = RESULT_WAITS; /* CopyData: rows, and the WAL that a walsender ships */
        marks_of['C'] = RESULT_WAITS; /* CommandComplete */
        marks_of['D'] = RESULT_WAITS; /* DataRow */
        marks_of['V'] = RESULT_WAITS; /* FunctionCallResponse */
    }
    marks_of['A'] = RESULT_WAITS; /* NotificationResponse: tells of a commit */
    marks_of['Z'] = READY_PUT;
}

FENCE_RARE static int
put_into_full_buffer(char type, const char *body, size_t len)
{
    const size_t size = len + MESSAGE_HEADER_SIZE;
    int rc;

    if (fence_flush() != 0) {
        return EOF;
    }
    marks |= marks_of[(uint8)type];
    if (size > SEND_BUFFER_SIZE && !may_leave()) {
        return EOF;
    }
    fill += size;
    rc = core.putmessage(type, body, len);
    fence_end_send();
    return rc;
}

LEASE_HOT static int
fence_putmessage(char type, const char *body, size_t len)
{
    const size_t filled = fill + len + MESSAGE_HEADER_SIZE;

    if (fence_is_cut) {
        return 0;
    }
    /* The noblock variant comes here too, after it made the buffer big enough. */
    if (filled > SEND_BUFFER_SIZE && !is_in_noblock) {
        return put_into_full_buffer(type, body, len);
    }
    marks |= marks_of[(uint8)type];
    fill = filled;
    return core.putmessage(type, body, len);
}

static void
fence_putmessage_noblock(char type, const char *body, size_t len)
{
    if (fence_is_cut) {
        return;
    }
    is_in_noblock = true;
    core.putmessage_noblock(type, body, len);
    is_in_noblock = false;
}

static void
fence_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status != STATUS_OK || core.flush != NULL || !IsUnderPostmaster || IsBinaryUpgrade) {
        return;
    }
    /* With this code a client that knows several hosts tries the next one. */
    if (port->raddr.addr.ss_family != AF_UNIX && fence_is_active() &&
        fence_is_lapse(fence_await())) {
        ereport(FATAL,
                (errcode(ERRCODE_CANNOT_CONNECT_NOW),
                 errmsg("this server does not accept connections, because its lease (its "
                        "permission to act as the primary) has expired. Connect through a gateway, "
                        "or run \"hactl status\" to find the primary")));
    }
    choose_marks();
    core = *PqCommMethods;
    ours = core; /* 13 has two members more */
    ours.comm_reset = fence_comm_reset;
    ours.flush = fence_flush;
    ours.flush_if_writable = fence_flush_if_writable;
    ours.is_send_pending = fence_is_send_pending;
    ours.putmessage = fence_putmessage;
    ours.putmessage_noblock = fence_putmessage_noblock;
    PqCommMethods = &ours;
    /* Unknown what the authentication left in the buffer; the next message finds out. */
    fill = SEND_BUFFER_SIZE;
}

void
fence_init_output(void)
{
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = fence_authentication;
}
