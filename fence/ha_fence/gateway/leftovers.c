/*
 * Some state can be looked up when the client has left. The rest is private to PostgreSQL or to a
 * library, so hooks note what may have caused it. In doubt a session has leftovers, because that
 * costs only a new connection.
 */
#include "fence/ha_fence/gateway/leftovers.h"

#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "access/xlog.h"
#include "catalog/namespace.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "storage/bufmgr.h"
#include "tcop/pquery.h"
#include "utils/fmgrprotos.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "fence/ha_fence/replication/slot_owner.h"
#include "fence/ha_fence/settings/settings.h"

static bool has_leftovers = false;
static bool has_looked = false; /* since the last DISCARD ALL */

static needs_fmgr_hook_type prev_needs_fmgr = NULL;
static fmgr_hook_type prev_fmgr = NULL;
static ExecutorStart_hook_type prev_executor_start = NULL;

/* ---- while the client works ---- */

static bool
resolves_names_as_at_login(void)
{
    return GetOuterUserId() == GetAuthenticatedUserId() &&
           strcmp(namespace_search_path, GetConfigOptionResetString("search_path")) == 0;
}

/* A library can define settings, hold connections or have global variables. The only procedural
 * language that initdb installs is PL/pgSQL, which keeps a function with the types that their names
 * meant at its first call. */
static bool
may_keep_state(Oid language)
{
    if (language == INTERNALlanguageId || language == SQLlanguageId) {
        return false;
    }
    return language == ClanguageId || language >= FirstNormalObjectId ||
           !resolves_names_as_at_login();
}

static void
note_function(Oid function)
{
    HeapTuple row = has_leftovers || function < FirstNormalObjectId
                        ? NULL
                        : SearchSysCache1(PROCOID, ObjectIdGetDatum(function));

    if (HeapTupleIsValid(row)) {
        has_leftovers = may_keep_state(((Form_pg_proc)GETSTRUCT(row))->prolang);
        ReleaseSysCache(row);
    }
}

/* PostgreSQL asks this when it prepares to call a function. */
static bool
leftovers_needs_fmgr(Oid function)
{
    note_function(function);
    return prev_needs_fmgr != NULL && prev_needs_fmgr(function);
}

/* For a function with SECURITY DEFINER or a SET clause, PostgreSQL calls only this hook. */
static void
leftovers_fmgr(FmgrHookEventType event, FmgrInfo *function, Datum *arg)
{
    if (event == FHET_START) {
        note_function(function->fn_oid);
    }
    if (prev_fmgr != NULL) {
        prev_fmgr(event, function, arg);
    }
}

/* PostgreSQL numbers the cursors that have no name, and applications rely on getting
 * "<unnamed portal 1>" first. A loop of PL/pgSQL and EXECUTE use up such a number too. */
static void
note_portal(void)
{
    has_leftovers |= ActivePortal != NULL && ActivePortal->name[0] == '<';
}

static void
leftovers_executor_start(QueryDesc *query, int eflags)
{
    note_portal();
    (prev_executor_start != NULL ? prev_executor_start : standard_ExecutorStart)(query, eflags);
}

/* To check a new function, PostgreSQL loads its library or compiles it. */
void
fence_leftovers_note(const Node *statement)
{
    note_portal();
    has_leftovers |= IsA(statement, LoadStmt) || IsA(statement, CreateFunctionStmt);
    has_looked &= !IsA(statement, DiscardStmt);
}

/* ---- when it has left ---- */

/* The buffers fix temp_buffers, even if the transaction that created the schema has failed. */
static bool
has_used_temporary_objects(void)
{
    Oid schema;
    Oid toast_schema;

    GetTempNamespaceState(&schema, &toast_schema);
    return OidIsValid(schema) || NLocBuffer != 0;
}

static bool
has_temporary_slot(void)
{
    for (int i = 0; i < max_replication_slots; i++) {
        const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

        if (slot->in_use && slot_owner_pid(slot) == MyProcPid) {
            return true;
        }
    }
    return false;
}

static bool
has_replication_origin(void)
{
#if PG_VERSION_NUM >= 190000
    return replorigin_xact_state.origin != InvalidReplOriginId;
#else
    return replorigin_session_origin != InvalidRepOriginId;
#endif
}

/* Even without setseed(), a client could compute the next client's numbers from its own. */
void
fence_leftovers_reseed(void)
{
    int64 bits = 0;

    has_leftovers |= !pg_strong_random(&bits, sizeof bits);
    (void)DirectFunctionCall1(setseed, Float8GetDatum((double)bits / (double)PG_INT64_MIN));
}

bool
fence_leftovers_remain(void)
{
    if (!has_leftovers && !has_looked) {
        has_leftovers = has_used_temporary_objects() || has_temporary_slot() ||
                        has_replication_origin() || get_backup_status() != SESSION_BACKUP_NONE ||
                        fence_settings_has_own_name();
        has_looked = true;
    }
    return has_leftovers;
}

void
fence_init_leftovers(void)
{
    prev_needs_fmgr = needs_fmgr_hook;
    needs_fmgr_hook = leftovers_needs_fmgr;
    prev_fmgr = fmgr_hook;
    fmgr_hook = leftovers_fmgr;
    prev_executor_start = ExecutorStart_hook;
    ExecutorStart_hook = leftovers_executor_start;
}
