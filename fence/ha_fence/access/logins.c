/*
 * logins.c - clients that begin a login and do not end it leave room for others.
 *
 * PostgreSQL gives a client one of max_connections, or of max_wal_senders, before it asks for the
 * password, and minds the reserved ones only afterwards. So anybody who reaches the port could
 * take them all. Here each login that waits for a password is noted, and when places are short,
 * the oldest one of the address that has most is ended.
 *
 * PostgreSQL has no hook before the password; its request for it is seen on the way out.
 *
 * A client that connects and sends nothing waits in the kernel, where it costs no process.
 */
#include "fence/ha_fence/access/logins.h"

#include "postgres.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "common/hashfn.h"
#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/ipc.h"
#include "storage/proc.h"

#include "fence/ha_fence/access/admission.h"
#include "fence/ha_fence/access/members.h"
#include "fence/ha_fence/access/replicator.h"
#include "fence/ha_fence/ha_fence.h"

#define AUTHENTICATION_REQUEST 'R'
#define ADDRESS_CLASSES 1024 /* addresses are told apart by a hash */
#define SPARE_PLACES 4       /* for WAL senders that have their place, and are not noted yet */
#define LEAST_KEPT_FREE 3    /* the same for sessions; it is PostgreSQL's default reserve */
#define LEAST_WAITING 2      /* so many may wait however full the server is */
#define ENDED_BY_EACH 2      /* more than one, so that a crowd shrinks */
#define STANDBY_PLACES 2     /* a rewind needs one for pg_rewind and one for the agent */
#define SILENT_S 15          /* then the postmaster gets the connection, and times it out */
#define LISTENERS_BELOW 256  /* the postmaster opens few files before its sockets */

struct login {
    int32_t pid; /* 0 = free; who clears that of another process ends it */
    uint16_t address;
    bool is_walsender;
    uint64_t since_ns;
};

static struct login *logins = NULL; /* shared by all processes */
static int n_logins = 0;
static struct login *own = NULL;

static const PQcommMethods *core = NULL;
static PQcommMethods ours;
static ClientAuthentication_hook_type prev_authentication = NULL;
static shmem_startup_hook_type prev_shmem_startup = NULL;

static bool
swap_pid(struct login *login, int32_t from, int32_t to)
{
    return __atomic_compare_exchange_n(
        &login->pid, &from, to, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

/* Who has one IPv6 address usually has its whole /64. */
static uint16_t
address_class(const struct sockaddr_storage *from)
{
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)from)->sin6_addr;
    const struct in_addr *v4 = &((const struct sockaddr_in *)from)->sin_addr;
    const uint32 hash = from->ss_family == AF_INET
                            ? hash_bytes_uint32(v4->s_addr)
                            : hash_bytes(v6->s6_addr, IN6_IS_ADDR_V4MAPPED(v6) ? 16 : 8);

    return (uint16_t)(hash % ADDRESS_CLASSES);
}

static void
forget_own(int code, Datum arg)
{
    (void)code;
    (void)arg;
    if (own != NULL) {
        (void)swap_pid(own, MyProcPid, 0);
        own = NULL;
    }
}

static void
note_own(void)
{
    before_shmem_exit(forget_own, 0);
    for (int i = 0; i < n_logins && own == NULL; i++) {
        if (logins[i].pid == 0 && swap_pid(&logins[i], 0, MyProcPid)) {
            own = &logins[i];
            own->address = address_class(&MyProcPort->raddr.addr);
            own->is_walsender = am_walsender;
            own->since_ns = fence_now_ns();
        }
    }
}

static bool
is_rival(const struct login *login)
{
    return login->pid != 0 && login->is_walsender == am_walsender;
}

static int
reserved_connections(void)
{
#if PG_VERSION_NUM >= 160000
    return SuperuserReservedConnections + ReservedConnections;
#else
    return ReservedBackends;
#endif
}

/* A larger number would end logins of a burst that PostgreSQL has room for. */
int
fence_places_kept_free(void)
{
    return Max(reserved_connections(), LEAST_KEPT_FREE);
}

static bool
has_free_connections(int n)
{
#if PG_VERSION_NUM >= 160000
    int n_free;

    return HaveNFreeProcs(n, &n_free);
#else
    return HaveNFreeProcs(n);
#endif
}

/* A server that is full of sessions is no crowd: half of the reserve is left to logins. */
static bool
is_crowded(void)
{
    int n_waiting = 0;
    int n_senders = 0;

    if (!am_walsender && has_free_connections(fence_places_kept_free())) {
        return false;
    }
    for (int i = 0; i < n_logins; i++) {
        n_waiting += is_rival(&logins[i]);
    }
    if (!am_walsender) {
        return n_waiting > Max(reserved_connections() / 2, LEAST_WAITING);
    }
    for (int i = 0; i < max_wal_senders; i++) {
        n_senders += WalSndCtl->walsnds[i].pid != 0;
    }
    return n_waiting > LEAST_WAITING && n_senders + n_waiting + SPARE_PLACES > max_wal_senders;
}

/* Others change the table meanwhile; then a login is ended that was not quite the oldest. */
static void
end_one(void)
{
    int n_of[ADDRESS_CLASSES] = {0};
    struct login *chosen = NULL;
    int32_t pid;

    for (int i = 0; i < n_logins; i++) {
        n_of[logins[i].address] += is_rival(&logins[i]);
    }
    for (struct login *l = logins; l < logins + n_logins; l++) {
        const int more = chosen == NULL ? 1 : n_of[l->address] - n_of[chosen->address];

        if (is_rival(l) && (more > 0 || (more == 0 && l->since_ns < chosen->since_ns))) {
            chosen = l;
        }
    }
    pid = chosen == NULL ? 0 : __atomic_load_n(&chosen->pid, __ATOMIC_SEQ_CST);
    if (pid != 0 && swap_pid(chosen, pid, 0)) {
        (void)kill(pid, SIGTERM);
    }
}

/* Physical replication gets as far as a password only for members. */
static int
watch_putmessage(char type, const char *body, size_t len)
{
    if (type == AUTHENTICATION_REQUEST) {
        PqCommMethods = core;
        fence_require_member_token();
        if (MyProcPort->raddr.addr.ss_family != AF_UNIX && (!am_walsender || am_db_walsender)) {
            note_own();
            for (int i = 0; i < ENDED_BY_EACH && is_crowded(); i++) {
                end_one();
            }
        }
    }
    return core->putmessage(type, body, len);
}

/*
 * A commit that waits keeps its connection, and a standby needs one to be rewound or copied. So the
 * replication role may take any place, and while commits wait for standbys, other clients leave the
 * last ones free. PostgreSQL looks at its reserve after this hook, in this process alone.
 *
 * A gateway's look-up may take any place too, for a moment: its client may be a superuser.
 */
static void
keep_places_for_standbys(const Port *port)
{
    if (fence_is_replicator() || fence_is_gateway_lookup()) {
#if PG_VERSION_NUM >= 160000
        SuperuserReservedConnections = ReservedConnections = 0;
#else
        ReservedBackends = 0;
#endif
    } else if (port->raddr.addr.ss_family != AF_UNIX && SyncRepStandbyNames[0] != '\0' &&
               !has_free_connections(STANDBY_PLACES)) {
        ereport(FATAL,
                (errcode(ERRCODE_TOO_MANY_CONNECTIONS),
                 errmsg("remaining connection slots are reserved for synchronous standbys. Close "
                        "unused connections, or increase max_connections")));
    }
}

static void
logins_authentication(Port *port, int status)
{
    forget_own(0, 0);
    if (PqCommMethods == &ours) {
        PqCommMethods = core;
    }
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK && !am_walsender) {
        keep_places_for_standbys(port);
    }
}

/* After a crash of one process the postmaster ends all, and they leave their entries behind. */
static void
logins_startup(void)
{
    memset(logins, 0, (size_t)n_logins * sizeof *logins);
    if (prev_shmem_startup != NULL) {
        prev_shmem_startup();
    }
}

/* PostgreSQL has no hook between listen() and accept(), but it forks its first processes there. */
static void
defer_silent_clients(void)
{
    static bool is_done = false;
    const int saved_errno = errno;
    const int seconds = SILENT_S;

    if (is_done || IsUnderPostmaster) {
        return;
    }
    for (int fd = 0; fd < LISTENERS_BELOW; fd++) {
        int is_listening = 0;
        socklen_t size = sizeof is_listening;

        if (getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &size) == 0 && is_listening) {
            /* A Unix socket refuses the option. */
            (void)setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof seconds);
            is_done = true;
        }
    }
    errno = saved_errno;
}

void
fence_init_logins(void)
{
    if (!IsPostmasterEnvironment) {
        return;
    }
    n_logins = MaxConnections + max_wal_senders;
    logins = mmap(NULL,
                  (size_t)n_logins * sizeof *logins,
                  PROT_READ | PROT_WRITE,
                  MAP_SHARED | MAP_ANONYMOUS,
                  -1,
                  0);
    if (logins == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    (void)pthread_atfork(defer_silent_clients, NULL, NULL);
    core = PqCommMethods;
    ours = *core;
    ours.putmessage = watch_putmessage;
    PqCommMethods = &ours;
    prev_shmem_startup = shmem_startup_hook;
    shmem_startup_hook = logins_startup;
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = logins_authentication;
}
