/*
 * owned.c - refuses ALTER SYSTEM SET for settings that the agent manages, from PostgreSQL 17 on.
 *
 * The agent removes them again in any case; an error tells whoever typed it. PostgreSQL's own
 * allow_alter_system would refuse all names. Like that one, this is no barrier for a superuser.
 */
#include "postgres.h"

#include "tcop/utility.h"
#include "utils/guc.h"

#include "fence/ha_fence/ha_fence.h"

static char *owned = NULL;

#if PG_VERSION_NUM >= 170000
static ProcessUtility_hook_type prev_process_utility = NULL;

static bool
is_owned(const char *name)
{
    for (const char *at = owned + strspn(owned, " "); *at != '\0'; at += strspn(at, " ")) {
        const size_t len = strcspn(at, " ");

        if (at[len - 1] == '*' ? pg_strncasecmp(name, at, len - 1) == 0
                               : strlen(name) == len && pg_strncasecmp(name, at, len) == 0) {
            return true;
        }
        at += len;
    }
    return false;
}

static void
owned_process_utility(PlannedStmt *stmt,
                      const char *text,
                      bool is_read_only_tree,
                      ProcessUtilityContext context,
                      ParamListInfo params,
                      QueryEnvironment *env,
                      DestReceiver *dest,
                      QueryCompletion *completion)
{
    if (IsA(stmt->utilityStmt, AlterSystemStmt)) {
        const VariableSetStmt *set = ((const AlterSystemStmt *)stmt->utilityStmt)->setstmt;

        if (set->kind == VAR_SET_VALUE && is_owned(set->name)) {
            ereport(ERROR,
                    (errcode(ERRCODE_CANT_CHANGE_RUNTIME_PARAM),
                     errmsg("parameter \"%s\" is managed by Hawser's agent, so ALTER SYSTEM cannot "
                            "change it",
                            set->name)));
        }
    }
    (prev_process_utility != NULL ? prev_process_utility : standard_ProcessUtility)(
        stmt, text, is_read_only_tree, context, params, env, dest, completion);
}
#endif

void
fence_init_owned(void)
{
    DefineCustomStringVariable("ha_fence.owned",
                               "Settings that ALTER SYSTEM may not set, from PostgreSQL 17 on.",
                               "Names separated by spaces. A name that ends in * is a prefix.",
                               &owned,
                               "",
                               PGC_SUSET,
                               GUC_NOT_IN_SAMPLE,
                               NULL,
                               NULL,
                               NULL);
#if PG_VERSION_NUM >= 170000
    prev_process_utility = ProcessUtility_hook;
    ProcessUtility_hook = owned_process_utility;
#endif
}
