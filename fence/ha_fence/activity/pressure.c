#include "fence/ha_fence/activity/pressure.h"

#include "postgres.h"

#include <sys/mman.h>

#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/proc.h"

#include "fence/ha_fence/gateway/resting.h"
#include "fence/ha_fence/ha_fence.h"

#define EVERY_NS 1000000000

static emit_log_hook_type prev_emit_log = NULL;

/* Shared by all processes, without a lock. If two refusals race for an entry, one is lost. */
static struct pulse_limit *limits = NULL;

static void
note_refusal(Oid role, Oid database)
{
    struct pulse_limit *chosen = limits;

    for (struct pulse_limit *l = limits; l < limits + PULSE_LIMITS_MAX; l++) {
        if (l->role == role && l->database == database) {
            chosen = l;
            break;
        }
        chosen = l->refused_ns < chosen->refused_ns ? l : chosen;
    }
    *chosen =
        (struct pulse_limit){.role = role, .database = database, .refused_ns = fence_now_ns()};
}

/* All limits have the same SQLSTATE. `message_id` is never translated. */
static void
pressure_emit_log(ErrorData *error)
{
    if (error->sqlerrcode == ERRCODE_TOO_MANY_CONNECTIONS && IsInitProcessingMode() &&
        MyProc != NULL && !am_walsender && error->message_id != NULL) {
        if (strstr(error->message_id, "connections for role") != NULL) {
            note_refusal(MyProc->roleId, InvalidOid);
        } else if (strstr(error->message_id, "connections for database") != NULL) {
            note_refusal(InvalidOid, MyDatabaseId);
        }
    }
    if (prev_emit_log != NULL) {
        prev_emit_log(error);
    }
}

static uint64_t
count_resting(const struct pulse_limit *limit)
{
    uint64_t n = 0;

    for (int i = 0; i < MaxConnections; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];

        n += proc->procLatch.owner_pid != 0 && fence_resting_choose(-1, i) == i &&
             (OidIsValid(limit->role) ? proc->roleId == limit->role
                                      : proc->databaseId == limit->database);
    }
    return n;
}

/* A LOCK is reused but never unmapped, so reading it without its partition's lock is harmless. */
static bool
is_lock_awaited(void)
{
    for (int i = 0; i < MaxConnections; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
        const LOCK *lock = proc->waitLock;

        if (lock != NULL && lock->tag.locktag_type != LOCKTAG_ADVISORY &&
            lock->tag.locktag_type != LOCKTAG_VIRTUALTRANSACTION) {
            return true;
        }
    }
    return false;
}

struct pulse_pressure
fence_pressure_look(uint64_t now_ns)
{
    static struct pulse_pressure known;
    static uint64_t looked_ns = 0;

    if (now_ns - looked_ns < EVERY_NS) {
        return known;
    }
    looked_ns = now_ns;
    known.is_lock_awaited = is_lock_awaited();
    for (int i = 0; i < PULSE_LIMITS_MAX; i++) {
        known.limits[i] = limits[i];
        if (known.limits[i].refused_ns != 0) {
            known.limits[i].n_resting = count_resting(&known.limits[i]);
        }
    }
    return known;
}

void
fence_init_pressure(void)
{
    const size_t size = PULSE_LIMITS_MAX * sizeof *limits;

    limits = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (limits == MAP_FAILED) {
        ereport(FATAL,
                (errmsg("ha_fence: cannot map shared memory: %m. PostgreSQL cannot start until "
                        "more memory is available")));
    }
    prev_emit_log = emit_log_hook;
    emit_log_hook = pressure_emit_log;
}
