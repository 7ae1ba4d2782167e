#include "fence/ha_fence/catalog/lookup_grant.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/syscache.h"

#include "trust/secrets/pooler_login.h"

static bool
may_connect(Oid database, Oid role)
{
#if PG_VERSION_NUM >= 160000
    return object_aclcheck(DatabaseRelationId, database, role, ACL_CONNECT) == ACLCHECK_OK;
#else
    return pg_database_aclcheck(database, role, ACL_CONNECT) == ACLCHECK_OK;
#endif
}

static Oid
owner_of(Oid database)
{
    HeapTuple row = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(database));

    if (!HeapTupleIsValid(row)) {
        elog(ERROR, "cache lookup failed for database %u", database);
    }
    const Oid owner = ((Form_pg_database)GETSTRUCT(row))->datdba;

    ReleaseSysCache(row);
    return owner;
}

/* As the owner, whom PostgreSQL also records for the agent's grant. An error restores the user. */
static void
grant_connect(char *name, Oid database)
{
    GrantStmt *grant = makeNode(GrantStmt);
    AccessPriv *privilege = makeNode(AccessPriv);
    RoleSpec *group = makeNode(RoleSpec);
    Oid user;
    int context;

    privilege->priv_name = pstrdup("connect");
    group->roletype = ROLESPEC_CSTRING;
    group->rolename = pstrdup(POOLER_GROUP);
    grant->is_grant = true;
    grant->targtype = ACL_TARGET_OBJECT;
    grant->objtype = OBJECT_DATABASE;
    grant->objects = list_make1(makeString(name));
    grant->privileges = list_make1(privilege);
    grant->grantees = list_make1(group);
    GetUserIdAndSecContext(&user, &context);
    SetUserIdAndSecContext(owner_of(database), context | SECURITY_LOCAL_USERID_CHANGE);
    ExecuteGrantStmt(grant);
    SetUserIdAndSecContext(user, context);
}

void
fence_keep_lookup_grant(const Node *statement)
{
    const GrantStmt *revoke = (const GrantStmt *)statement;

    if (!IsA(statement, GrantStmt) || revoke->is_grant || revoke->objtype != OBJECT_DATABASE ||
        IsBinaryUpgrade) {
        return;
    }
    const Oid group = get_role_oid(POOLER_GROUP, true);

    for (int i = 0; OidIsValid(group) && i < list_length(revoke->objects); i++) {
        char *name = strVal(list_nth(revoke->objects, i));

        CommandCounterIncrement();
        const Oid database = get_database_oid(name, false);

        if (!may_connect(database, group)) {
            grant_connect(name, database);
        }
    }
}
