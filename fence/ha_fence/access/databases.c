/*
 * databases.c - a login waits while `hactl app` gives its database's name to another database.
 *
 * PostgreSQL looks the name up, waits for the lock on that database, and then fails if the database
 * has been renamed. So the login takes the same lock earlier, and looks the name up again until it
 * has the lock on the database that now has the name. PostgreSQL then finds that one.
 *
 * While `hactl app` fills a database, only its loader and superusers can enter it. Grants cannot
 * ensure that, because the dump sets the grants that the database is to have afterwards.
 */
#include "fence/ha_fence/access/databases.h"

#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/indexing.h"
#include "catalog/pg_database.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/relcache.h"

#include "trust/secrets/loader_login.h"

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
refuse_unless_loader(const Port *port)
{
    if (strncmp(port->database_name, LOADER_PREFIX, strlen(LOADER_PREFIX)) == 0 &&
        strcmp(port->database_name, port->user_name) != 0 &&
        !superuser_arg(get_role_oid(port->user_name, true))) {
        ereport(FATAL,
                (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
                 errmsg("permission denied for database \"%s\"", port->database_name),
                 errdetail("Hawser is still loading this database, or is about to drop it.")));
    }
}

static void
databases_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK && !am_walsender) {
        refuse_unless_loader(port);
        lock_database_by_name(port->database_name);
    }
}

void
fence_init_databases(void)
{
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = databases_authentication;
}
