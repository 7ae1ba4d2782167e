/*
 * databases.c - a login waits while `hactl app` gives its database's name to another database.
 *
 * PostgreSQL looks the name up, waits for the lock on that database, and then fails if the database
 * has been renamed. So the login takes the same lock earlier, and looks the name up again until it
 * has the lock on the database that now has the name. PostgreSQL then finds that one.
 */
#include "fence/ha_fence/access/databases.h"

#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/indexing.h"
#include "catalog/pg_database.h"
#include "libpq/auth.h"
#include "replication/walsender.h"
#include "storage/lmgr.h"
#include "utils/fmgroids.h"
#include "utils/relcache.h"

static ClientAuthentication_hook_type prev_authentication = NULL;

/* The first login after a start cannot use the catalog's index yet. */
Oid
fence_database_find(const char *name, int *connection_limit)
{
    Relation databases = table_open(DatabaseRelationId, AccessShareLock);
    Oid found = InvalidOid;
    ScanKeyData key;

    ScanKeyInit(
        &key, Anum_pg_database_datname, BTEqualStrategyNumber, F_NAMEEQ, CStringGetDatum(name));
    SysScanDesc scan = systable_beginscan(
        databases, DatabaseNameIndexId, criticalSharedRelcachesBuilt, NULL, 1, &key);
    HeapTuple row = systable_getnext(scan);

    if (HeapTupleIsValid(row)) {
        const FormData_pg_database *database = (Form_pg_database)GETSTRUCT(row);

        found = database->oid;
        *connection_limit = database->datconnlimit;
    }
    systable_endscan(scan);
    table_close(databases, AccessShareLock);
    return found;
}

/* The lock ends with the transaction in which PostgreSQL starts the session. */
static void
lock_database_by_name(const char *name)
{
    Oid locked = InvalidOid;
    Oid found;
    int unused;

    while ((found = fence_database_find(name, &unused)) != locked && OidIsValid(found)) {
        if (OidIsValid(locked)) {
            UnlockSharedObject(DatabaseRelationId, locked, 0, RowExclusiveLock);
        }
        LockSharedObject(DatabaseRelationId, found, 0, RowExclusiveLock);
        locked = found;
    }
}

static void
databases_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK && !am_walsender) {
        lock_database_by_name(port->database_name);
    }
}

void
fence_init_databases(void)
{
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = databases_authentication;
}
