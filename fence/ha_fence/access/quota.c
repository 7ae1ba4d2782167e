/*
 * quota.c - closes pooled connections that would keep a login above a connection limit.
 *
 * Only the server sees the pools of all gateways, and direct logins too. Before PostgreSQL checks
 * max_connections or the CONNECTION LIMIT of a role or a database, the login makes the same count.
 * If the count is too high, the login asks resting connections to close (resting.h), and waits for
 * them. This file refuses no login: that stays PostgreSQL's decision, with PostgreSQL's message.
 *
 * Logins that run at the same time must not rely on the same free connection. So each one draws a
 * number, and also counts the logins with lower numbers, which PostgreSQL does not count yet.
 */
#include "fence/ha_fence/access/quota.h"

#include "postgres.h"

#include <netdb.h>
#include <signal.h>
#include <sys/mman.h>

#include "access/htup_details.h"
#include "catalog/pg_authid.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/proc.h"
#include "utils/syscache.h"

#include "fence/ha_fence/access/databases.h"
#include "fence/ha_fence/access/logins.h"
#include "fence/ha_fence/gateway/resting.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/process/imports.h"

#define WAIT_NS 2500000000 /* at most, for connections that were asked to close */
#define RESET_NS 250000000 /* a gateway may still be resetting the last client's connection */
#define RECENT_NS 1000000000
#define UNCOUNTED_PLACES 6 /* for processes that are exiting, or arriving by the Unix socket */
#define FIRST_NAP_US 500
#define LAST_NAP_US 16000
#define ARRIVALS_FOR_EACH_PLACE 2 /* the postmaster starts about as many processes at most */

struct login {
    int32_t pid;     /* written last */
    uint64_t number; /* 0 = not drawn yet */
    Oid role;
    Oid database;
};

/* Shared by all processes. */
static struct {
    uint64_t n_drawn;
    struct login of[FLEXIBLE_ARRAY_MEMBER]; /* first the sessions by place, then the arrivals */
} *logins = NULL;

static int n_logins = 0;
static struct login *arrival = NULL; /* of this process, until its authentication */
static uint64_t own_number = PG_UINT64_MAX;
static ClientAuthentication_hook_type prev_authentication = NULL;

/* With neither a role nor a database, it is the server's. */
struct limit {
    int allowed; /* negative = any number */
    Oid role;
    Oid database;
};

struct count {
    int n; /* with this login */
    int n_closing;
    int first_to_close; /* a place, or -1 */
};

static int32_t
pid_of(const struct login *login)
{
    return __atomic_load_n(&login->pid, __ATOMIC_SEQ_CST);
}

static void
draw_number(struct login *login)
{
    own_number = __atomic_add_fetch(&logins->n_drawn, 1, __ATOMIC_SEQ_CST);
    login->number = own_number;
}

/* ---- counting ---- */

static bool
is_of_server(const struct limit *limit)
{
    return !OidIsValid(limit->role) && !OidIsValid(limit->database);
}

static bool
applies(const struct limit *limit, Oid role, Oid database)
{
    return OidIsValid(limit->role) ? role == limit->role : database == limit->database;
}

/* Processes that will need a place. One that has exited, say after a cancel request, is removed. */
static int
count_earlier_arrivals(void)
{
    int n = 0;

    for (struct login *l = &logins->of[MaxConnections]; l < &logins->of[n_logins]; l++) {
        const int32_t pid = pid_of(l);

        if (pid != 0 && kill(pid, 0) != 0) {
            (void)__sync_bool_compare_and_swap(&l->pid, pid, 0);
        } else if (pid != 0 && l->number < own_number) {
            n++;
        }
    }
    return n;
}

static void
count_place(const struct limit *limit, int place, int pid, struct count *count)
{
    const struct login *login = &logins->of[place];
    const bool is_known = pid_of(login) == pid;

    if (!is_of_server(limit) &&
        !(is_known && login->number < own_number && applies(limit, login->role, login->database))) {
        return;
    }
    count->n++;
    if (is_known) { /* in this order, because another login may ask the connection in between */
        count->first_to_close = fence_resting_choose(count->first_to_close, place);
        count->n_closing += fence_resting_is_closing(place);
    }
}

/* Takes no lock, because PostgreSQL may end a process without a place by _exit(). A process gives
 * up its latch after PostgreSQL has stopped counting it for its role and its database. */
static struct count
count_connections(const struct limit *limit)
{
    const int n_procs = is_of_server(limit) ? MaxConnections : MaxBackends;
    struct count count = {1 + (MyProc == NULL ? count_earlier_arrivals() : 0), 0, -1};

    for (int i = 0; i < n_procs; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
        const int pid = proc->procLatch.owner_pid;

        if (pid == 0 || pid == MyProcPid) {
            continue;
        }
        if (i < MaxConnections) {
            count_place(limit, i, pid, &count);
        } else { /* such as a WAL sender, but no parallel worker */
            count.n +=
                proc->lockGroupLeader == NULL && applies(limit, proc->roleId, proc->databaseId);
        }
    }
    return count;
}

/* Up to `patience_ns` after `start_ns`, it also waits for a connection to begin its rest. */
static void
await_free_connection(const struct limit *limit, uint64_t start_ns, uint64_t patience_ns)
{
    long nap_us = FIRST_NAP_US;

    while (limit->allowed > 0 && fence_now_ns() - start_ns < WAIT_NS) {
        const struct count count = count_connections(limit);

        if (count.n <= limit->allowed) {
            return;
        }
        if (count.n - count.n_closing > limit->allowed && count.first_to_close >= 0) {
            fence_resting_ask(count.first_to_close);
        } else if (count.n_closing > 0 || fence_now_ns() - start_ns < patience_ns) {
            pg_usleep(nap_us);
            nap_us = Min(2 * nap_us, LAST_NAP_US);
        } else {
            return;
        }
    }
}

/* ---- before a process has its place ---- */

static struct limit
limit_of_server(void)
{
    const int allowed = MaxConnections - fence_places_kept_free() - UNCOUNTED_PLACES;

    return (struct limit){.allowed = Max(1, allowed)};
}

static void
arrive(void)
{
    const struct limit server = limit_of_server();
    const uint64_t start_ns = fence_now_ns();
    /* A full server without pools gains nothing by waiting. */
    const bool has_pools = fence_resting_last_began_ns() + RECENT_NS > start_ns;

    for (int i = MaxConnections; i < n_logins && arrival == NULL; i++) {
        if (pid_of(&logins->of[i]) == 0 &&
            __sync_bool_compare_and_swap(&logins->of[i].pid, 0, MyProcPid)) {
            arrival = &logins->of[i];
            draw_number(arrival);
        }
    }
    await_free_connection(&server, start_ns, has_pools ? RESET_NS : 0);
}

/* PostgreSQL has no hook before it gives a process one of max_connections. But shortly before that,
 * the process of a TCP client formats the client's address. */
static int
arrive_and_get_name(const struct sockaddr *address,
                    socklen_t len,
                    char *host,
                    socklen_t host_size,
                    char *service,
                    socklen_t service_size,
                    int flags)
{
    if (MyProcPort != NULL && MyProc == NULL && arrival == NULL) {
        arrive();
    }
    return getnameinfo(address, len, host, host_size, service, service_size, flags);
}

/* ---- after the authentication ---- */

static struct limit
limit_of_role(const char *name, bool *is_superuser)
{
    HeapTuple row = SearchSysCache1(AUTHNAME, CStringGetDatum(name));
    struct limit limit = {.allowed = -1};

    if (HeapTupleIsValid(row)) {
        const FormData_pg_authid *role = (Form_pg_authid)GETSTRUCT(row);

        limit = (struct limit){.allowed = role->rolconnlimit, .role = role->oid};
        *is_superuser = role->rolsuper;
        ReleaseSysCache(row);
    }
    return limit;
}

static struct limit
limit_of_database(const char *name)
{
    struct limit limit = {.allowed = -1};

    limit.database = fence_database_find(name, &limit.allowed);
    return limit;
}

static void
enter(int place, Oid role, Oid database)
{
    struct login *login = &logins->of[place];

    fence_resting_begin(place);
    *login = (struct login){.role = role, .database = database};
    __atomic_store_n(&login->pid, MyProcPid, __ATOMIC_SEQ_CST);
    draw_number(login);
}

static void
await_limits(const Port *port)
{
    const uint64_t start_ns = fence_now_ns();
    bool is_superuser = false;
    const struct limit role = limit_of_role(port->user_name, &is_superuser);
    const struct limit none = {.allowed = -1};
    /* A standby has no database, and must not wait for a lock on that catalog. */
    const struct limit database =
        am_walsender && !am_db_walsender ? none : limit_of_database(port->database_name);
    const struct limit server = limit_of_server();

    own_number = PG_UINT64_MAX;
    if (!am_walsender) {
        enter((int)(MyProc - ProcGlobal->allProcs), role.role, database.database);
    }
    if (is_superuser) {
        return;
    }
    /* A flood of logins that will be refused must not linger in the server's last places. */
    const uint64_t patience_ns = count_connections(&server).n < server.allowed ? RESET_NS : 0;

    await_free_connection(&role, start_ns, patience_ns);
    await_free_connection(&database, start_ns, patience_ns);
    if (!am_walsender) {
        await_free_connection(&server, start_ns, 0);
    }
}

static void
quota_authentication(Port *port, int status)
{
    if (arrival != NULL) {
        (void)__sync_bool_compare_and_swap(&arrival->pid, MyProcPid, 0);
    }
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK) {
        await_limits(port);
    }
}

void
fence_init_quota(void)
{
    if (!IsPostmasterEnvironment) {
        return;
    }
    n_logins = MaxConnections * (1 + ARRIVALS_FOR_EACH_PLACE);
    logins = mmap(NULL,
                  sizeof *logins + (size_t)n_logins * sizeof *logins->of,
                  PROT_READ | PROT_WRITE,
                  MAP_SHARED | MAP_ANONYMOUS,
                  -1,
                  0);
    if (logins == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    fence_init_resting();
    (void)fence_import_replace(fence_import_find("getnameinfo"), arrive_and_get_name);
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = quota_authentication;
}
