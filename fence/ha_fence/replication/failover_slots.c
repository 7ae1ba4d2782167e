#include "fence/ha_fence/replication/failover_slots.h"

#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "catalog/objectaccess.h"
#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "port/pg_bswap.h"
#include "postmaster/interrupt.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/spin.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/replication/slot_copies.h"
#include "fence/ha_fence/replication/slot_record.h"
#include "fence/reader_stop.h"

#define LOOK_MS 1
#define LOOK_MAX_MS 100
#define REPEAT_EVERY 3 /* calls of fence_failover_slots_care() */

enum { SLOTS_REQUESTED, SLOTS_ALL };

static int failover_slots = SLOTS_REQUESTED;

static void
define_setting(void)
{
    static const struct config_enum_entry VALUES[] = {
        {"requested", SLOTS_REQUESTED, false}, {"all", SLOTS_ALL, false}, {NULL, 0, false}};

    DefineCustomEnumVariable("hawser.failover_slots",
                             "Which logical replication slots are copied to the standbys.",
                             NULL,
                             &failover_slots,
                             SLOTS_REQUESTED,
                             VALUES,
                             PGC_SIGHUP,
                             GUC_NOT_IN_SAMPLE,
                             NULL,
                             NULL,
                             NULL);
}

#if PG_VERSION_NUM >= 170000

static ClientAuthentication_hook_type prev_authentication = NULL;
static object_access_hook_type prev_object_access = NULL;
static const PQcommMethods *inner = NULL;
static PQcommMethods ours;
static bool has_new_slot = false; /* of which this session has not told the standbys yet */
static bool is_on = false;

/* --- the slots --- */

/* ALTER_REPLICATION_SLOT would have to wait for the slot's reader to disconnect. The next
 * checkpoint saves the flag, and after a crash it is set again. */
static bool
convert(ReplicationSlot *slot)
{
    SpinLockAcquire(&slot->mutex);
    const bool is_due = slot->in_use && SlotIsLogical(slot) && !slot->data.failover &&
                        slot->data.persistency == RS_PERSISTENT;
    const NameData name = slot->data.name;

    if (is_due) {
        slot->data.failover = slot->dirty = slot->just_dirtied = true;
    }
    SpinLockRelease(&slot->mutex);
    if (is_due) {
        ereport(LOG,
                (errmsg("the replication slot \"%s\" is now a failover slot, because "
                        "hawser.failover_slots is set to all",
                        NameStr(name))));
    }
    return is_due;
}

/* True if it has converted a slot. */
static bool
convert_all(void)
{
    bool has_converted = false;

    LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
    for (int i = 0; failover_slots == SLOTS_ALL && i < max_replication_slots; i++) {
        has_converted |= convert(&ReplicationSlotCtl->replication_slots[i]);
    }
    LWLockRelease(ReplicationSlotControlLock);
    return has_converted;
}

static bool
has_failover_slot(void)
{
    for (int i = 0; i < max_replication_slots; i++) {
        const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

        if (slot->in_use && slot->data.failover) {
            return true;
        }
    }
    return false;
}

static void
record_final_positions(int code, Datum arg)
{
    if (ShutdownRequestPending) {
        (void)fence_slot_record_write(SLOT_RECORD_URGENT);
    }
}

void
fence_failover_slots_care(void)
{
    static uint64 n_calls = 0;

    if (!is_on) {
        return;
    }
    if (n_calls == 0) {
        before_shmem_exit(record_final_positions, 0);
    }
    const bool is_due = n_calls++ % REPEAT_EVERY == 0;

    if (convert_all() || is_due) {
        (void)fence_slot_record_write(SLOT_RECORD_PERIODIC);
    }
}

/* --- their clients --- */

static void
await_standbys(XLogRecPtr lsn)
{
    for (long ms = LOOK_MS; !fence_commit_is_stored(lsn); ms = Min(2 * ms, LOOK_MAX_MS)) {
        CHECK_FOR_INTERRUPTS();
        (void)WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, ms, PG_WAIT_EXTENSION);
    }
}

static bool
holds_failover_slot(void)
{
    const ReplicationSlot *slot = MyReplicationSlot;

    return slot != NULL && slot->data.failover;
}

/* A WAL sender holds its slot while it answers CREATE_REPLICATION_SLOT with a RowDescription, and
 * START_REPLICATION with a CopyBothResponse. The second command can turn `two_phase` on. A client
 * learns that a function has succeeded from one of the other three messages. */
static int
put_message(char type, const char *body, size_t len)
{
    const bool is_due = type == 'T' || type == 'W'
                            ? MyReplicationSlot != NULL &&
                                  MyReplicationSlot->data.persistency == RS_PERSISTENT &&
                                  am_walsender
                            : has_new_slot && (type == 'C' || type == 's' || type == 'V');

    has_new_slot &= !is_due && type != 'E';
    if (is_due && !RecoveryInProgress()) {
        (void)convert_all();
        await_standbys(fence_slot_record_write(SLOT_RECORD_URGENT));
    }
    return inner->putmessage(type, body, len);
}

/* Changes and keepalives both begin with their WAL position. A reader that has stored a position
 * which the next primary lacks would skip that primary's changes up to there. The agent's
 * synchronized_standby_slots usually prevents this earlier, but that list can be empty. */
static void
put_stream_message(char type, const char *body, size_t len)
{
    uint64 position;

    if (type == 'd' && len > sizeof position && (body[0] == 'w' || body[0] == 'k') &&
        holds_failover_slot() && !RecoveryInProgress()) {
        memcpy(&position, body + 1, sizeof position);
        /* The first change of a transaction already waits for the commit that is being decoded. */
        await_standbys(Max(pg_ntoh64(position), body[0] == 'w' ? MyWalSnd->sentPtr + 1 : 0));
    }
    inner->putmessage_noblock(type, body, len);
}

static void
watch_output(void)
{
    if (inner == NULL && MyProcPort != NULL) {
        inner = PqCommMethods;
        ours = *inner;
        ours.putmessage = put_message;
        ours.putmessage_noblock = put_stream_message;
        PqCommMethods = &ours;
    }
}

/* A reader waits before its call: a timeout afterwards would discard the changes that it took. */
static void
on_function(Oid function)
{
    switch (function) {
    case F_PG_CREATE_LOGICAL_REPLICATION_SLOT:
    case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME:
    case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL:
    case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL_NAME:
        has_new_slot = true;
        watch_output();
        break;
    case F_PG_LOGICAL_SLOT_GET_CHANGES:
    case F_PG_LOGICAL_SLOT_GET_BINARY_CHANGES:
    case F_PG_LOGICAL_SLOT_PEEK_CHANGES:
    case F_PG_LOGICAL_SLOT_PEEK_BINARY_CHANGES:
        if (!RecoveryInProgress() && (convert_all() || has_failover_slot())) {
            await_standbys(GetFlushRecPtr(NULL));
        }
        break;
    default:
        break;
    }
}

static void
on_object_access(ObjectAccessType access, Oid catalog, Oid object, int part, void *arg)
{
    if (prev_object_access != NULL) {
        prev_object_access(access, catalog, object, part, arg);
    }
    if (access == OAT_FUNCTION_EXECUTE) {
        on_function(object);
    }
}

/* A sender that does not stream yet would not be allowed to begin during the shutdown either. */
static void
on_stop_signal(SIGNAL_ARGS)
{
    if (MyReplicationSlot == NULL || holds_failover_slot()) {
        (void)raise(SIGTERM);
    }
}

static void
on_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK && am_db_walsender) {
        pqsignal(READER_STOP_SIGNAL, on_stop_signal);
        watch_output();
    }
}

/* Only a server that an agent runs is part of a cluster. A restored backup gets no slots. */
static void
set_hooks(void)
{
    is_on = wal_level >= WAL_LEVEL_LOGICAL && fence_pulse_file[0] != '\0' && !IsBinaryUpgrade;
    if (is_on) {
        fence_init_slot_copies();
        prev_authentication = ClientAuthentication_hook;
        ClientAuthentication_hook = on_authentication;
        prev_object_access = object_access_hook;
        object_access_hook = on_object_access;
    }
}

#else

void
fence_failover_slots_care(void)
{
}

#endif

void
fence_init_failover_slots(void)
{
    define_setting();
#if PG_VERSION_NUM >= 170000
    set_hooks();
#endif
}
