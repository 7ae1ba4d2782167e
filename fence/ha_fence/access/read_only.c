#include "fence/ha_fence/access/read_only.h"

#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "fence/ha_fence/access/protected_rows.h"

static ExecutorCheckPerms_hook_type prev_check_permissions = NULL;
static char *reader_of = NULL;

/* A transaction also gets an ID from txid_current(). But only a statement that may change rows uses
 * up a command ID. */
static bool
has_changed_rows(void)
{
    if (!TransactionIdIsValid(GetTopTransactionIdIfAny())) {
        return false;
    }
    CommandCounterIncrement();
    return GetCurrentCommandId(false) != FirstCommandId;
}

static void
on_xact(XactEvent event, void *arg)
{
    (void)arg;
    if (reader_of[0] != '\0' && (event == XACT_EVENT_PRE_PREPARE ||
                                 (event == XACT_EVENT_PRE_COMMIT && has_changed_rows()))) {
        ereport(ERROR,
                (errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
                 errmsg("this login is read-only, so its changes were rolled back"),
                 errhint("To change data, log in as the role \"%s\".", reader_of)));
    }
}

static void
refuse_bypass(Oid relation, Oid checked_as)
{
    const Oid table = fence_bypassed_table(relation, checked_as);

    if (OidIsValid(table)) {
        ereport(ERROR,
                (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
                 errmsg("permission denied: this query would bypass the row-level security of the "
                        "table \"%s\"",
                        get_rel_name(table)),
                 errdetail("The read-only login cannot read protected rows through a partition, a "
                           "parent table, a view or the planner's statistics."),
                 errhint("Query that table directly, or through a view that has security_invoker = "
                         "true.")));
    }
}

/* A SECURITY DEFINER function reads with the rights of its owner, as its author has intended. */
static bool
#if PG_VERSION_NUM >= 160000
check_permissions(List *range_table, List *entries, bool reports)
#else
check_permissions(List *entries, bool reports)
#endif
{
    for (int i = 0; reader_of[0] != '\0' && !InLocalUserIdChange() && i < list_length(entries);
         i++) {
#if PG_VERSION_NUM >= 160000
        const RTEPermissionInfo *entry = list_nth(entries, i);
#else
        const RangeTblEntry *entry = list_nth(entries, i);
#endif

        if (entry->requiredPerms != 0) {
            refuse_bypass(entry->relid, entry->checkAsUser);
        }
    }
#if PG_VERSION_NUM >= 160000
    return prev_check_permissions == NULL || prev_check_permissions(range_table, entries, reports);
#else
    return prev_check_permissions == NULL || prev_check_permissions(entries, reports);
#endif
}

void
fence_init_read_only(void)
{
    DefineCustomStringVariable("hawser.reader_of",
                               "The application whose read-only login this role is.",
                               NULL,
                               &reader_of,
                               "",
                               PGC_SUSET,
                               GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                               NULL,
                               NULL,
                               NULL);
    RegisterXactCallback(on_xact, NULL);
    prev_check_permissions = ExecutorCheckPerms_hook;
    ExecutorCheckPerms_hook = check_permissions;
}
