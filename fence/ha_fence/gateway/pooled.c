/*
 * pooled.c - PostgreSQL drops, renames, moves or copies a database only while nobody is connected.
 *
 * A pool stays connected when its clients have left, also with the gateway's own role, which not
 * even DROP DATABASE (FORCE) lets an owner end. Such a connection is known by its last statement.
 * Anybody can send one like it, and risks only their own session.
 *
 * FORCE also refuses an owner the sessions that no application has opened: the agent's visits,
 * a gateway's health check, and autovacuum. A visit can also last longer than PostgreSQL waits.
 */
#include "fence/ha_fence/gateway/pooled.h"

#include "postgres.h"

#include <signal.h>

#include "access/htup_details.h"
#include "access/xlog.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/lmgr.h"
#include "storage/procarray.h"
#include "utils/acl.h"
#include "utils/syscache.h"

#include "fence/ha_fence/access/gateway_role.h"
#include "fence/pooled_mark.h"

#define LOOK_US 10000
#define VISIT_LOOKS 150 /* most visits of the agent are over by then; it repeats the others */
#define LOOKS 500       /* as long as PostgreSQL itself waits for sessions to end */

static DefElem *
find_option(const List *options, const char *name)
{
    for (int i = 0; i < list_length(options); i++) {
        DefElem *option = list_nth(options, i);

        if (strcmp(option->defname, name) == 0 && option->arg != NULL) {
            return option;
        }
    }
    return NULL;
}

/* The database that the statement needs for itself, or NULL. */
static const char *
needed_database(const Node *node)
{
    const RenameStmt *renaming = (const RenameStmt *)node;
    const AlterDatabaseStmt *altering = (const AlterDatabaseStmt *)node;
    DefElem *source;

    switch (nodeTag(node)) {
    case T_DropdbStmt:
        return ((const DropdbStmt *)node)->dbname;
    case T_RenameStmt:
        return renaming->renameType == OBJECT_DATABASE ? renaming->subname : NULL;
    case T_AlterDatabaseStmt:
        return find_option(altering->options, "tablespace") != NULL ? altering->dbname : NULL;
    case T_CreatedbStmt:
        source = find_option(((const CreatedbStmt *)node)->options, "template");
        return source != NULL ? defGetString(source) : "template1";
    default:
        return NULL;
    }
}

static bool
is_owner(Oid database)
{
#if PG_VERSION_NUM >= 160000
    return object_ownercheck(DatabaseRelationId, database, GetUserId());
#else
    return pg_database_ownercheck(database, GetUserId());
#endif
}

/* Any role with CREATEDB may copy a template. */
static bool
may_copy(Oid database)
{
    HeapTuple role = SearchSysCacheCopy1(AUTHOID, ObjectIdGetDatum(GetUserId()));
    HeapTuple source = SearchSysCacheCopy1(DATABASEOID, ObjectIdGetDatum(database));

    return HeapTupleIsValid(role) && ((Form_pg_authid)GETSTRUCT(role))->rolcreatedb &&
           HeapTupleIsValid(source) && ((Form_pg_database)GETSTRUCT(source))->datistemplate;
}

/* From 1. */
static const PgBackendStatus *
backend_at(int index)
{
#if PG_VERSION_NUM >= 160000
    return &pgstat_get_local_beentry_by_index(index)->backendStatus;
#else
    return &pgstat_fetch_stat_local_beentry(index)->backendStatus;
#endif
}

static bool
may_be_ended(const PgBackendStatus *b, bool is_drop)
{
    if (b->st_backendType != B_BACKEND) {
        return is_drop && b->st_backendType == B_AUTOVAC_WORKER;
    }
    return strncmp(b->st_activity_raw, POOLED_MARK, strlen(POOLED_MARK)) == 0 ||
           (is_drop && fence_is_gateway_role(GetUserNameFromId(b->st_userid, true)));
}

/* The session that rebuilds the statistics has a longer name. */
static bool
is_agent(const PgBackendStatus *b)
{
    return b->st_clientaddr.addr.ss_family == AF_UNIX &&
           strncmp(b->st_appname, "hawser", strlen("hawser")) == 0;
}

/* The ids of the processes that are about to end. */
static List *
signal_pooled(Oid database, bool is_drop)
{
    List *pids = NIL;

    pgstat_clear_snapshot();
    for (int i = pgstat_fetch_stat_numbackends(); i > 0; i--) {
        const PgBackendStatus *b = backend_at(i);

        if (b->st_databaseid != database || b->st_procpid == MyProcPid) {
            continue;
        }
        if (is_agent(b) || (may_be_ended(b, is_drop) && kill(b->st_procpid, SIGTERM) == 0)) {
            pids = lappend_int(pids, b->st_procpid);
        }
    }
    pgstat_clear_snapshot();
    return pids;
}

void
fence_end_pooled(const Node *statement)
{
    const char *name = needed_database(statement);
    const Oid database = name != NULL ? get_database_oid(name, true) : InvalidOid;
    const bool is_drop = IsA(statement, DropdbStmt) && database != MyDatabaseId;
    const bool is_copy = IsA(statement, CreatedbStmt);
    List *pids;
    int looks = 0;

    if (!OidIsValid(database) || RecoveryInProgress() ||
        !(is_owner(database) || (is_copy && may_copy(database)))) {
        return;
    }
    /* This is the statement's own lock, which keeps new sessions out. */
    LockSharedObject(DatabaseRelationId, database, 0, is_copy ? ShareLock : AccessExclusiveLock);
    pids = signal_pooled(database, is_drop);
    /* FORCE would refuse a process that is still ending. */
    for (int i = 0; i < list_length(pids); i++) {
        while (BackendPidGetProc(list_nth_int(pids, i)) != NULL && looks++ < LOOKS) {
            if (looks > VISIT_LOOKS) {
                (void)kill(list_nth_int(pids, i), SIGTERM);
            }
            CHECK_FOR_INTERRUPTS();
            pg_usleep(LOOK_US);
        }
    }
    list_free(pids);
}
