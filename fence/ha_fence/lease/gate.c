/*
 * gate.c - the one question: may this server acknowledge now?
 */
#include "postgres.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <time.h>

#include "access/xlog.h"
#if PG_VERSION_NUM >= 150000
#include "access/xlogrecovery.h"
#endif
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"

#include "fence/ha_fence/ha_fence.h"

/* For a function that has nothing on its stack but a reading of the clock. */
#define NO_BUFFER __attribute__((no_stack_protector))

#define AWAIT_STEP_NS 5000000

char *fence_lease_file = NULL;
bool fence_reads = false;
bool fence_is_off = false;
bool fence_was_active = false;
struct fence_shared *fence_shared = NULL;
bool fence_is_leaving = false;
volatile sig_atomic_t fence_is_cut = false;
volatile sig_atomic_t fence_is_sending = false;

static struct lease_view view;
static enum lease_fault open_fault = LEASE_NO_FILE;
static uint64_t known_reign = 0; /* fence_shared's, which is set once */

/* The last look at the start of a statement that found the lease live: its tick, and the words. */
static struct {
    int64_t tick_ns;
    uint64_t boot_ns;
    uint64_t raw_ns;
} seen;

bool
fence_has_become_active(void)
{
    fence_was_active =
        IsUnderPostmaster && !IsBinaryUpgrade && !fence_is_off && !RecoveryInProgress();
    return fence_was_active;
}

bool
fence_has_client(void)
{
    return MyProcPort != NULL;
}

const struct lease_layout *
fence_page(void)
{
    return view.at;
}

/* Grows with the kernel's tick, each 1 to 10 ms; INT64_MAX = there is no such clock. */
LEASE_HOT static int64_t
coarse_ns(void)
{
    struct timespec ts;

    if (clock_gettime(CLOCK_MONOTONIC_COARSE, &ts) != 0) {
        return INT64_MAX;
    }
    return (int64_t)ts.tv_sec * 1000000000 + ts.tv_nsec;
}

LEASE_HOT static bool
was_live_in(int64_t tick_ns)
{
    return seen.tick_ns == tick_ns && tick_ns != INT64_MAX && seen.boot_ns != 0 &&
           seen.raw_ns != 0 &&
           seen.boot_ns == __atomic_load_n(&view.at->valid_until_boot_ns, __ATOMIC_RELAXED) &&
           seen.raw_ns == __atomic_load_n(&view.at->valid_until_raw_ns, __ATOMIC_RELAXED);
}

/*
 * Takes over the file that the path names now. A page that is mapped stays in use until then, as
 * its words still count. Each time that there is no lease: the agent makes a new page right before
 * a promotion, and a session that looked before that must not miss it.
 */
static void
look_up(void)
{
    struct lease_view fresh;

    if (!lease_view_is_stale(&view, fence_lease_file)) {
        return;
    }
    open_fault = lease_view_open(&fresh, fence_lease_file);
    if (open_fault == LEASE_LIVE) {
        struct lease_view old = view;

        view = fresh; /* first, because on_cut_signal() reads the page at any moment */
        __atomic_signal_fence(__ATOMIC_SEQ_CST);
        lease_view_close(&old);
        seen.boot_ns = 0; /* that was another page */
    }
}

/* The first reign that a primary sees live is its own until it is restarted. One that was promoted
 * short of its position will be ended, and all that it had acknowledged would go with it. */
static enum lease_fault
check_reign(void)
{
    enum lease_fault fault;
    uint64_t none = 0;

    if (known_reign == 0) {
        known_reign = __atomic_load_n(&fence_shared->reign, __ATOMIC_SEQ_CST);
    }
    fault = lease_view_check(&view, known_reign);
    if (fault != LEASE_LIVE || known_reign != 0 || !fence_is_active()) {
        return fault;
    }
    if (GetXLogReplayRecPtr(NULL) < __atomic_load_n(&view.at->least_fork_lsn, __ATOMIC_SEQ_CST)) {
        return LEASE_SHORT_FORK;
    }
    if (!__atomic_compare_exchange_n(&fence_shared->reign,
                                     &none,
                                     view.at->reign,
                                     false,
                                     __ATOMIC_SEQ_CST,
                                     __ATOMIC_SEQ_CST) &&
        none != view.at->reign) {
        fault = LEASE_OTHER_REIGN;
    }
    return fault;
}

FENCE_RARE static enum lease_fault
look_closely(void)
{
    if (fence_shared == NULL) {
        return LEASE_NO_FILE;
    }
    if (view.at != NULL && check_reign() == LEASE_LIVE) {
        return LEASE_LIVE;
    }
    look_up();
    return view.at != NULL ? check_reign() : open_fault;
}

static inline bool
is_ahead(void)
{
    return lease_words_lie_ahead(lease_words_load(view.at));
}

static inline bool
is_live(void)
{
    return view.at != NULL && view.at->reign == known_reign && is_ahead();
}

NO_BUFFER enum lease_fault
fence_look(void)
{
    return is_live() ? LEASE_LIVE : look_closely();
}

/* Safe in a signal handler, and between a commit record and its answer. So no interrupt is served,
 * and the page bounds the wait. */
FENCE_RARE static enum lease_fault
await_renewal(enum lease_fault fault)
{
    const struct timespec step = {.tv_nsec = AWAIT_STEP_NS};

    while (lease_view_is_awaited(&view, fault)) {
        (void)nanosleep(&step, NULL);
        fault = lease_view_check(&view, known_reign);
    }
    return fault;
}

NO_BUFFER enum lease_fault
fence_await(void)
{
    enum lease_fault fault = fence_look();

    /* Only fence_look() may say that the lease is live: it also checks the reign and the fork. */
    while (fault != LEASE_LIVE && lease_view_is_awaited(&view, fault)) {
        (void)await_renewal(fault);
        fault = fence_look();
    }
    return fault;
}

/* The mark is set before the check, so a signal that comes after the check finds the mark. */
NO_BUFFER enum lease_fault
fence_begin_send(void)
{
    enum lease_fault fault;

    fence_is_sending = true;
    __atomic_signal_fence(__ATOMIC_SEQ_CST);
    fault = fence_await();
    fence_is_sending = fault == LEASE_LIVE;
    return fault;
}

bool
fence_is_lapse(enum lease_fault fault)
{
    return lease_view_is_lapse(&view, fault);
}

const char *
fence_describe(void)
{
    static char text[384];
    const enum lease_fault fault = fence_look();
    const char *state = fence_is_active() ? "primary" : "not active";

    snprintf(text,
             sizeof text,
             "%s: %s; reign " UINT64_FORMAT ", rest " INT64_FORMAT " ms, renewals " UINT64_FORMAT
             ", refused " UINT64_FORMAT ", cut " UINT64_FORMAT,
             state,
             lease_fault_text(fault),
             (uint64)(view.at != NULL ? view.at->reign : 0),
             (int64)lease_view_rest_ms(&view),
             (uint64)(view.at != NULL ? view.at->renewals : 0),
             (uint64)fence_shared->refused,
             (uint64)fence_shared->cut);
    return text;
}

/* "123 ms ago", for the message of a refusal. */
static const char *
deadline_text(void)
{
    static char text[64];
    struct timespec ts;
    uint64_t deadline;
    uint64_t now;

    deadline = view.at != NULL ? view.at->valid_until_boot_ns : 0;
    if (deadline == 0 || clock_gettime(CLOCK_BOOTTIME, &ts) != 0) {
        return "no deadline";
    }
    now = (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
    snprintf(text,
             sizeof text,
             "deadline %s " UINT64_FORMAT " ms%s",
             now < deadline ? "in" : "passed",
             (uint64)((now < deadline ? deadline - now : now - deadline) / 1000000),
             now < deadline ? "" : " ago");
    return text;
}

FENCE_RARE static void
refuse(enum lease_fault fault)
{
    __atomic_add_fetch(&fence_shared->refused, 1, __ATOMIC_RELAXED);
    /* With reads open, the session is still of use. */
    fence_is_leaving = !fence_reads && fence_has_client();
    ereport(
        ERROR,
        (errcode(fault == LEASE_BAD_VERSION ? ERRCODE_FEATURE_NOT_SUPPORTED
                                            : ERRCODE_READ_ONLY_SQL_TRANSACTION),
         errmsg("this server is not allowed to act as the primary: %s", lease_fault_text(fault)),
         errdetail(
             "A primary may confirm writes only while it has a lease, a permission that a majority "
             "of the cluster's members must keep renewing (primary number " UINT64_FORMAT ", %s).",
             (uint64)(view.at != NULL ? view.at->reign : 0),
             deadline_text()),
         errhint("Reconnect through a gateway or to the current primary. \"hactl status\" shows "
                 "which server is the primary.")));
}

static inline void
require_live(void)
{
    const enum lease_fault fault = fence_await();

    if (fault != LEASE_LIVE) {
        refuse(fault);
    }
}

void
fence_require(void)
{
    if (fence_is_active()) {
        require_live();
    }
}

/* Who comes here is asked again before anything is durable, and before anything leaves: one answer
 * for all statements of a tick spares the clocks, which are a good part of what a read costs. */
NO_BUFFER void
fence_require_early(void)
{
    int64_t tick_ns;

    if (!fence_is_active()) {
        return;
    }
    tick_ns = coarse_ns();
    if (!was_live_in(tick_ns)) {
        require_live();
        seen.tick_ns = tick_ns;
        seen.boot_ns = __atomic_load_n(&view.at->valid_until_boot_ns, __ATOMIC_RELAXED);
        seen.raw_ns = __atomic_load_n(&view.at->valid_until_raw_ns, __ATOMIC_RELAXED);
    }
}

/* Safe in a signal handler. False where there is nothing to cut. */
static bool
cut_client(void)
{
    if (fence_is_cut || MyProcPort == NULL) {
        return false;
    }
    fence_is_cut = true;
    __atomic_add_fetch(&fence_shared->cut, 1, __ATOMIC_RELAXED);
    /*
     * An ERROR, a FATAL or proc_exit() after the commit record ends in PANIC. So do what
     * SyncRepWaitForLSN() does: say nothing, and let the backend find its client lost.
     */
    (void)shutdown(MyProcPort->sock, SHUT_RDWR);
    ClientConnectionLost = 1;
    InterruptPending = 1;
    return true;
}

void
fence_cut(const char *why)
{
    if (cut_client()) {
        ereport(LOG_SERVER_ONLY,
                (errmsg("ha_fence: closed a client connection without confirming its statement or "
                        "commit: %s. The application must reconnect, and check whether its "
                        "transaction was committed",
                        why)));
    }
}

void
fence_cut_in_handler(void)
{
    if (cut_client() && MyLatch != NULL) {
        SetLatch(MyLatch);
    }
}

/* Where sessions wait for a renewal, a process that is sending waits here. Any other process meets
 * a check before it sends, and the signal comes again when the wait has ended in vain. */
static bool
outlasts_lapse(void)
{
    enum lease_fault fault;

    if (view.at == NULL || __atomic_load_n(&view.at->wait_until_boot_ns, __ATOMIC_SEQ_CST) == 0) {
        return false;
    }
    fault = lease_view_check(&view, known_reign);
    if (fence_is_sending) {
        return await_renewal(fault) == LEASE_LIVE;
    }
    return fault == LEASE_LIVE || lease_view_is_awaited(&view, fault);
}

/* An answer that has passed its last check and is not sent yet stays unsent, as after a kill. A
 * commit that waits for standbys goes on waiting, so that nobody sees it before they have it. */
static void
on_cut_signal(int signum)
{
    const int saved = errno;

    (void)signum;
    if (!outlasts_lapse()) {
        fence_cut_in_handler();
    }
    errno = saved;
}

void
fence_init_gate(void)
{
    const struct sigaction cut = {.sa_handler = on_cut_signal, .sa_flags = SA_RESTART};
    void *at = mmap(NULL,
                    sizeof(struct fence_shared),
                    PROT_READ | PROT_WRITE,
                    MAP_SHARED | MAP_ANONYMOUS,
                    -1,
                    0);

    if (at == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    fence_shared = at;
    fence_is_off = strcmp(fence_lease_file, PULSE_ONLY) == 0;
    if (fence_is_off) {
        ereport(LOG,
                (errmsg("ha_fence: the fence is off, so PostgreSQL does not check whether it may "
                        "act as the primary. After a failover, two servers could accept writes. "
                        "Start PostgreSQL only through Hawser's agent")));
        return;
    }
    (void)sigaction(LEASE_CUT_SIGNAL, &cut, NULL); /* every process of the server inherits it */
    /* Mapped once here, the page is inherited by every backend. It may come later, too. */
    open_fault = lease_view_open(&view, fence_lease_file);
    if (IsPostmasterEnvironment) {
        ereport(LOG,
                (errmsg("ha_fence: lease file \"%s\": %s",
                        fence_lease_file,
                        open_fault == LEASE_LIVE ? "found" : lease_fault_text(open_fault))));
    }
}
