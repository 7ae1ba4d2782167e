/*
 * ha_fence.c - loading, settings, and the status for people.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "fence/ha_fence/access/admission.h"
#include "fence/ha_fence/access/databases.h"
#include "fence/ha_fence/access/logins.h"
#include "fence/ha_fence/access/quota.h"
#include "fence/ha_fence/access/read_only.h"
#include "fence/ha_fence/access/refusals.h"
#include "fence/ha_fence/access/replicator.h"
#include "fence/ha_fence/activity/pressure.h"
#include "fence/ha_fence/activity/private_log.h"
#include "fence/ha_fence/activity/statistics.h"
#include "fence/ha_fence/gateway/leftovers.h"
#include "fence/ha_fence/gateway/outdated.h"
#include "fence/ha_fence/gateway/pooling.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/health/notes.h"
#include "fence/ha_fence/health/room.h"
#include "fence/ha_fence/health/room_files.h"
#include "fence/ha_fence/health/room_statements.h"
#include "fence/ha_fence/process/vanished.h"
#include "fence/ha_fence/replication/failover_slots.h"
#include "fence/ha_fence/replication/subscriptions.h"
#include "fence/ha_fence/standby/asker.h"
#include "fence/ha_fence/standby/fresh.h"
#include "fence/ha_fence/standby/newest.h"
#include "fence/ha_fence/status/changes.h"
#include "fence/ha_fence/status/sessions.h"

PG_MODULE_MAGIC;

#define STATUS_COLUMNS 8

static char *status_setting = NULL;

void _PG_init(void); /* NOLINT(readability-identifier-naming): PostgreSQL calls it */

PG_FUNCTION_INFO_V1(ha_fence_status);

Datum
ha_fence_status(PG_FUNCTION_ARGS)
{
    Datum values[STATUS_COLUMNS];
    bool nulls[STATUS_COLUMNS] = {false};
    enum lease_fault fault;
    const struct lease_layout *page;
    struct lease_view view;
    TupleDesc desc;

    if (fence_shared == NULL) {
        ereport(ERROR,
                (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                 errmsg("ha_fence must be loaded via shared_preload_libraries")));
    }
    if (get_call_result_type(fcinfo, NULL, &desc) != TYPEFUNC_COMPOSITE) {
        elog(ERROR, "return type must be a row type");
    }
    fault = fence_look();
    page = fence_page();
    view = (struct lease_view){.at = page};
    values[0] = BoolGetDatum(fence_is_active());
    values[1] = CStringGetTextDatum(lease_fault_text(fault));
    values[2] = Int64GetDatum(page != NULL ? (int64)page->reign : 0);
    values[3] = Int64GetDatum((int64)lease_view_rest_ms(&view));
    values[4] = Int64GetDatum(page != NULL ? (int64)page->renewals : 0);
    values[5] = Int64GetDatum((int64)fence_shared->refused);
    values[6] = Int64GetDatum((int64)fence_shared->cut);
    values[7] = CStringGetTextDatum(fence_lease_file);
    PG_RETURN_DATUM(HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(desc), values, nulls)));
}

/*
 * All of them are fixed at the start of the server. Given on its command line, they cannot be
 * changed by ALTER SYSTEM either.
 */
static void
define_settings(void)
{
    DefineCustomStringVariable(
        "ha_fence.lease_file",
        "The file with the lease, without which a primary confirms nothing to its clients.",
        NULL,
        &fence_lease_file,
        "",
        PGC_POSTMASTER,
        GUC_NOT_IN_SAMPLE,
        NULL,
        NULL,
        NULL);
    DefineCustomStringVariable(
        "ha_fence.pulse_file",
        "The file in which the server reports its state to the Hawser agent.",
        NULL,
        &fence_pulse_file,
        "",
        PGC_POSTMASTER,
        GUC_NOT_IN_SAMPLE,
        NULL,
        NULL,
        NULL);
    DefineCustomBoolVariable("ha_fence.reads",
                             "Lets a primary without a lease answer read-only queries.",
                             "The results may be out of date. Off is the safe setting.",
                             &fence_reads,
                             false,
                             PGC_POSTMASTER,
                             GUC_NOT_IN_SAMPLE,
                             NULL,
                             NULL,
                             NULL);
    DefineCustomStringVariable("ha_fence.status",
                               "Shows the current state of the fence and the lease.",
                               NULL,
                               &status_setting,
                               "",
                               PGC_INTERNAL,
                               GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                               NULL,
                               NULL,
                               fence_describe);
#if PG_VERSION_NUM >= 150000
    MarkGUCPrefixReserved("ha_fence");
#else
    EmitWarningsOnPlaceholders("ha_fence");
#endif
}

void
_PG_init(void)
{
    if (!process_shared_preload_libraries_in_progress) {
        /* By LOAD or CREATE FUNCTION: too late for anything but the error of the function. */
        return;
    }
    fence_init_owned(); /* these have settings, which come before the prefix is reserved */
    fence_init_replicator();
    fence_init_newest();
    fence_init_asker();
    fence_init_statistics();
    fence_init_private_log();
    fence_init_fresh(); /* after the replicator, whose login it asks about */
    fence_init_room(fence_init_room_files());
    define_settings();
    fence_init_notes();
    fence_init_gate();
    fence_init_changes();
    fence_init_admission();
    fence_init_leftovers();
    fence_init_outdated();
    fence_init_pooling();
    fence_init_refusals();
    fence_init_pressure();
    fence_init_senders();
    fence_init_sessions();
    fence_init_vanished();
    fence_init_room_statements();
    fence_init_databases();
    fence_init_quota();  /* before the logins, which count the free places after it */
    fence_init_logins(); /* before the output: it is out of the way again when that begins */
    fence_init_tls_check();
    if (!fence_is_off) {
        fence_init_commit();
        fence_init_output();
    }
    fence_init_subscriptions(); /* after the commit, because later callbacks run first */
    fence_init_read_only();
    fence_init_failover_slots(); /* after the output, whose methods it wraps */
    fence_init_worker();
}
