/*
 * The canary, which counts, has no database and so no catalog. Each session leaves its role's name.
 */
#include "fence/ha_fence/status/sessions.h"

#include "postgres.h"

#include <sys/mman.h>

#include "access/xact.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "storage/proc.h"

#include "fence/ha_fence/ha_fence.h"

static ClientAuthentication_hook_type prev_authentication = NULL;

/* Clients have the first places among the processes. */
static struct login {
    char role[PULSE_NAME_MAX];
    volatile bool enters_postgres;
} *logins = NULL;

static struct login *own = NULL;

/* A login is a transaction. */
static void
sessions_xact(XactEvent event, void *arg)
{
    if (own->enters_postgres) {
        own->enters_postgres = false;
    }
}

bool
fence_session_enters_postgres(int place)
{
    return logins[place].enters_postgres;
}

static void
sessions_authentication(Port *port, int status)
{
    const ptrdiff_t place = MyProc - ProcGlobal->allProcs;

    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK && place < MaxConnections) {
        own = &logins[place];
        snprintf(own->role, sizeof own->role, "%s", port->user_name);
        own->enters_postgres = strcmp(port->database_name, "postgres") == 0;
        if (own->enters_postgres) {
            RegisterXactCallback(sessions_xact, NULL);
        }
    }
}

struct session {
    Oid role;
    int place;
};

static int
by_role(const void *a, const void *b)
{
    const Oid first = ((const struct session *)a)->role;
    const Oid second = ((const struct session *)b)->role;

    return (first > second) - (first < second);
}

void
fence_sessions_count(void)
{
    struct session *all = palloc(MaxConnections * sizeof *all);
    struct pulse_sessions most = {0};
    uint64_t n_same = 0;
    int n = 0;

    for (int i = 0; i < MaxConnections; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];

        /* Before PostgreSQL 17 a free place keeps its `pid`. */
        if (proc->procLatch.owner_pid != 0 && OidIsValid(proc->roleId)) {
            all[n++] = (struct session){proc->roleId, i};
        }
    }
    qsort(all, n, sizeof *all, by_role);
    for (int i = 0; i < n; i++) {
        n_same = i > 0 && all[i].role == all[i - 1].role ? n_same + 1 : 1;
        if (n_same > most.n) {
            most.n = n_same;
            memcpy(most.role, logins[all[i].place].role, sizeof most.role - 1);
        }
    }
    fence_shared->sessions = most;
    pfree(all);
}

void
fence_init_sessions(void)
{
    const size_t size = MaxConnections * sizeof *logins;

    logins = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (logins == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = sessions_authentication;
}
