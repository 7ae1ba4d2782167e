/*
 * asker.c - asks the primary where its newest commit ends: docs/internals/protocol.md, section 9.
 *
 * It logs in as the WAL receiver does, but to a database: a second WAL sender for each standby
 * could leave none for the streams. The connection is made for the first read, and is closed when
 * nobody has read for a while. No wait in here outlasts a promotion or a shutdown by more than a
 * LOOK_MS.
 */
#include "fence/ha_fence/standby/asker.h"

#include "postgres.h"

#include <dlfcn.h>
#include <libpq-fe.h>
#include <limits.h>
#include <linux/futex.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "access/xlog.h"
#if PG_VERSION_NUM >= 150000
#include "access/xlogrecovery.h"
#endif
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/guc.h"

#include "fence/ha_fence/activity/query_texts.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/standby/newest.h"
#include "fence/member_token.h"

#define LOOK_MS 50
#define SILENCE_MS 5000 /* as wal_receiver_timeout */
#define KEEPS_UP_MS 500 /* a standby that replays an answer within this is no longer behind */
#define IDLE_MS 30000
#define NS_PER_MS UINT64_C(1000000)

/* The server's own libpq, which understands its primary_conninfo. Linking one to the module would
 * load it into every process, and perhaps another version. */
/* clang-format off */
#define LIBPQ(X) \
    X(PQclear) X(PQconnectPoll) X(PQconnectStartParams) X(PQconsumeInput) X(PQerrorMessage) \
    X(PQfinish) X(PQgetResult) X(PQgetvalue) X(PQisBusy) X(PQntuples) X(PQsendQuery) X(PQsocket)
/* clang-format on */
#define POINTER(name) __typeof__(name) *(name);
#define LOOK_UP(name) is_whole &= (pq.name = dlsym(RTLD_DEFAULT, #name)) != NULL;

static struct {
    LIBPQ(POINTER)
} pq;

static struct asker_shared {
    uint64_t drawn;
    Latch *latch;
    uint32_t version; /* of `answer`; odd while it is written. Sessions sleep on it. */
    uint32_t is_behind;
    struct fence_answer answer;
    char fault[PULSE_TEXT_MAX]; /* for people; its last byte stays 0 */
} * shared;

int fence_reads_wait_ms = 0;
bool fence_has_primary = true;
static char *primary_host = NULL;
static char *primary_token = NULL;

static PGconn *conn = NULL;
static uint64_t conn_sum = 0; /* whom_sum() when it was made */

/* ---- sessions ---- */

void
fence_asker_wake(void)
{
    Latch *latch = __atomic_load_n(&shared->latch, __ATOMIC_SEQ_CST);

    if (latch != NULL) {
        SetLatch(latch);
    }
}

uint64_t
fence_asker_draw(void)
{
    const uint64_t ticket = __atomic_add_fetch(&shared->drawn, 1, __ATOMIC_SEQ_CST);

    fence_asker_wake();
    return ticket;
}

/* No answer if one is being written. */
static struct fence_answer
read_answer(uint32_t *version)
{
    struct fence_answer answer;

    *version = __atomic_load_n(&shared->version, __ATOMIC_SEQ_CST);
    answer.ticket = __atomic_load_n(&shared->answer.ticket, __ATOMIC_SEQ_CST);
    answer.lsn = __atomic_load_n(&shared->answer.lsn, __ATOMIC_SEQ_CST);
    answer.timeline = __atomic_load_n(&shared->answer.timeline, __ATOMIC_SEQ_CST);
    if (*version % 2 != 0 || *version != __atomic_load_n(&shared->version, __ATOMIC_SEQ_CST)) {
        answer.ticket = 0;
    }
    return answer;
}

/* A futex wakes all sessions with one call, where latches would need a signal for each. */
struct fence_answer
fence_asker_await(uint64_t ticket, long us)
{
    const struct timespec patience = {.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
    uint32_t version;
    const struct fence_answer answer = read_answer(&version);

    if (answer.ticket >= ticket) {
        return answer;
    }
    (void)syscall(SYS_futex, &shared->version, FUTEX_WAIT, version, &patience, NULL, 0);
    return read_answer(&version);
}

/* A standby that went on along a deposed primary's timeline has higher positions, and other WAL. */
bool
fence_asker_has_replayed(const struct fence_answer *answer)
{
    TimeLineID timeline = 0;

    return answer->ticket != 0 && GetXLogReplayRecPtr(&timeline) >= answer->lsn &&
           timeline == answer->timeline;
}

void
fence_asker_set_behind(void)
{
    __atomic_store_n(&shared->is_behind, 1, __ATOMIC_SEQ_CST);
    fence_asker_wake();
}

bool
fence_asker_is_behind(void)
{
    return __atomic_load_n(&shared->is_behind, __ATOMIC_SEQ_CST) != 0;
}

const char *
fence_asker_fault(void)
{
    return shared->fault;
}

/* ---- the process ---- */

static void
publish(const struct fence_answer *answer)
{
    __atomic_add_fetch(&shared->version, 1, __ATOMIC_SEQ_CST);
    __atomic_store_n(&shared->answer.ticket, answer->ticket, __ATOMIC_SEQ_CST);
    __atomic_store_n(&shared->answer.lsn, answer->lsn, __ATOMIC_SEQ_CST);
    __atomic_store_n(&shared->answer.timeline, answer->timeline, __ATOMIC_SEQ_CST);
    __atomic_add_fetch(&shared->version, 1, __ATOMIC_SEQ_CST);
    (void)syscall(SYS_futex, &shared->version, FUTEX_WAKE, INT_MAX, NULL, NULL, 0);
}

static void
disconnect(void)
{
    if (conn != NULL) {
        pq.PQfinish(conn);
        conn = NULL;
    }
}

/* Always false. Of a series of failures only the first is logged. */
static bool
fail(const char *why)
{
    const bool is_news = shared->fault[0] == '\0';

    snprintf(shared->fault, sizeof shared->fault, "%.*s", (int)strcspn(why, "\n"), why);
    if (is_news) {
        ereport(
            LOG,
            (errmsg(
                "ha_fence: this standby cannot check that it is up to date, so fresh reads "
                "(hawser.standby_reads) may fail. It keeps trying, but cannot ask the primary for "
                "its newest commit: %s",
                shared->fault)));
    }
    disconnect();
    return false;
}

static uint64_t
whom_sum(void)
{
    return pulse_settings_sum(PrimaryConnInfo, strlen(PrimaryConnInfo)) ^
           pulse_settings_sum(primary_host, strlen(primary_host));
}

static bool
await_socket(short events, uint64_t since_ns)
{
    struct pollfd wanted = {.fd = pq.PQsocket(conn), .events = events};

    while (poll(&wanted, 1, LOOK_MS) != 1) {
        fence_process_wait(0, -1);
        if (!RecoveryInProgress() || conn_sum != whom_sum()) {
            return fail("the primary is changing");
        }
        if (fence_now_ns() - since_ns > SILENCE_MS * NS_PER_MS) {
            return fail("the primary does not respond");
        }
    }
    return true;
}

static bool
load_libpq(void)
{
    static bool is_whole = false;

    if (!is_whole) {
        load_file("libpqwalreceiver", false);
        is_whole = true;
        LIBPQ(LOOK_UP)
    }
    return is_whole;
}

/* The first dbname is read as a whole connection string; what follows overrides it, unless it is
 * empty. */
static bool
connect_to(const char *database)
{
    const char *const keys[] = {"dbname", "dbname", "host", "application_name", "options", NULL};
    char options[128 + MEMBER_TOKEN_MAX];
    const char *const values[] = {
        PrimaryConnInfo, database, primary_host, "hawser fresh reads", options, NULL};
    const uint64_t since_ns = fence_now_ns();
    PostgresPollingStatusType state = PGRES_POLLING_WRITING;

    (void)snprintf(options,
                   sizeof options,
                   "-c statement_timeout=0 -c local_preload_libraries= " MEMBER_TOKEN_OPTION "%s",
                   primary_token);
    conn_sum = whom_sum();
    conn = pq.PQconnectStartParams(keys, values, 1);
    while (state != PGRES_POLLING_OK) {
        if (state == PGRES_POLLING_FAILED || pq.PQsocket(conn) < 0) {
            return fail(pq.PQerrorMessage(conn));
        }
        if (!await_socket(state == PGRES_POLLING_READING ? POLLIN : POLLOUT, since_ns)) {
            return false;
        }
        state = pq.PQconnectPoll(conn);
    }
    return true;
}

/* A session in template1 makes CREATE DATABASE wait, so that is only for a cluster whose database
 * `postgres` is gone or closed. The words of the error may be in any language. */
static bool
connect_to_primary(void)
{
    if (PrimaryConnInfo[0] == '\0') {
        return fail("this standby does not replicate from a primary");
    }
    if (!load_libpq()) {
        return fail("the server's libpq was not found");
    }
    return connect_to("postgres") ||
           (strstr(shared->fault, "postgres") != NULL && connect_to("template1"));
}

static bool
parse_answer(const char *text, struct fence_answer *answer)
{
    char *at;
    const uint64_t sysid = strtoull(text, &at, 10);

    answer->timeline = strtoull(at, &at, 10);
    answer->lsn = strtoull(at, &at, 10);
    return *at == '\0' && sysid == GetSystemIdentifier() && answer->lsn != 0;
}

static bool
ask(struct fence_answer *answer)
{
    const uint64_t since_ns = fence_now_ns();
    char text[PULSE_TEXT_MAX] = "";
    PGresult *result;

    answer->ticket = __atomic_load_n(&shared->drawn, __ATOMIC_SEQ_CST);
    if (pq.PQsendQuery(conn, FENCE_NEWEST_QUESTION) == 0) {
        return fail(pq.PQerrorMessage(conn));
    }
    do {
        while (pq.PQisBusy(conn) != 0) {
            if (!await_socket(POLLIN, since_ns)) {
                return false;
            }
            if (pq.PQconsumeInput(conn) == 0) {
                return fail(pq.PQerrorMessage(conn));
            }
        }
        result = pq.PQgetResult(conn);
        if (pq.PQntuples(result) == 1) {
            snprintf(text, sizeof text, "%s", pq.PQgetvalue(result, 0, 0));
        }
        pq.PQclear(result);
    } while (result != NULL);
    return parse_answer(text, answer) || fail(text[0] != '\0' ? text : pq.PQerrorMessage(conn));
}

/* One question for all tickets so far. */
static struct fence_answer
serve(void)
{
    struct fence_answer answer = {0};

    if (conn_sum != whom_sum()) {
        disconnect();
    }
    if ((conn == NULL && !connect_to_primary()) || !ask(&answer)) {
        pg_usleep(LOOK_MS * 1000L); /* each attempt may cost the primary a process */
        return (struct fence_answer){0};
    }
    publish(&answer);
    shared->fault[0] = '\0';
    return answer;
}

/* Gateways send no reads to a standby that is behind, so none would find that it has caught up. */
static void
probe(void)
{
    static struct fence_answer last = {0};
    static uint64_t last_ns = 0;

    if (fence_asker_has_replayed(&last)) {
        __atomic_store_n(&shared->is_behind, 0, __ATOMIC_SEQ_CST);
        last.ticket = 0;
    } else if (fence_now_ns() - last_ns >= KEEPS_UP_MS * NS_PER_MS) {
        (void)fence_asker_draw();
        last = serve();
        last_ns = fence_now_ns();
    }
}

static void
leave(int code, Datum unused)
{
    (void)code;
    (void)unused;
    __atomic_store_n(&shared->latch, NULL, __ATOMIC_SEQ_CST);
    disconnect();
}

void
fence_asker_run(void)
{
    uint64_t served = 0;
    uint64_t served_ns = 0;

    on_shmem_exit(leave, 0);
    __atomic_store_n(&shared->latch, MyLatch, __ATOMIC_SEQ_CST);
    while (RecoveryInProgress()) {
        const uint64_t drawn = __atomic_load_n(&shared->drawn, __ATOMIC_SEQ_CST);

        if (fence_asker_is_behind() && fence_reads_wait_ms == 0) {
            __atomic_store_n(&shared->is_behind, 0, __ATOMIC_SEQ_CST);
        } else if (fence_asker_is_behind()) {
            probe();
        }
        if (drawn != served) {
            const uint64_t answered = serve().ticket; /* Max() would call it twice */

            served = Max(drawn, answered);
            served_ns = fence_now_ns();
        } else if (fence_now_ns() - served_ns >= IDLE_MS * NS_PER_MS) {
            disconnect();
        }
        fence_query_texts_limit();
        /* A question may have used up the latch that was set for a later ticket. */
        fence_process_wait(served != __atomic_load_n(&shared->drawn, __ATOMIC_SEQ_CST) ? 0
                           : fence_asker_is_behind()                                   ? LOOK_MS
                                                                                       : IDLE_MS,
                           -1);
    }
    leave(0, 0);
}

void
fence_init_asker(void)
{
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    DefineCustomIntVariable(
        "ha_fence.fresh_reads_wait",
        "How long a read on a standby waits for the newest commits before it fails.",
        "0 turns off fresh reads (reads that wait for the newest commits) on this server.",
        &fence_reads_wait_ms,
        0,
        0,
        INT_MAX,
        PGC_SIGHUP,
        GUC_NOT_IN_SAMPLE | GUC_UNIT_MS,
        NULL,
        NULL,
        NULL);
    DefineCustomStringVariable("ha_fence.primary_host",
                               "The host that fresh reads ask for the newest commit, if it is not "
                               "the host in primary_conninfo.",
                               NULL,
                               &primary_host,
                               "",
                               PGC_SIGHUP,
                               GUC_NOT_IN_SAMPLE,
                               NULL,
                               NULL,
                               NULL);
    DefineCustomStringVariable("ha_fence.primary_token",
                               "Identifies this member to the server that fresh reads ask.",
                               NULL,
                               &primary_token,
                               "",
                               PGC_SIGHUP,
                               GUC_NOT_IN_SAMPLE | GUC_SUPERUSER_ONLY,
                               NULL,
                               NULL,
                               NULL);
    DefineCustomBoolVariable("ha_fence.has_primary",
                             "Off while a majority confirms that there is no primary.",
                             NULL,
                             &fence_has_primary,
                             true,
                             PGC_SIGHUP,
                             GUC_NOT_IN_SAMPLE,
                             NULL,
                             NULL,
                             NULL);
}
