#include "fence/ha_fence/catalog/catalog_locks.h"

#include "access/xlog.h"
#include "catalog/pg_auth_members.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_proc.h"
#include "common/hashfn.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "storage/lmgr.h"

#define BY_NAME 1 /* PostgreSQL's own locks on these catalogs have the subobject 0 */

static bool has_locked = false;

static bool
is_agent(void)
{
    return MyProcPort != NULL && MyProcPort->raddr.addr.ss_family == AF_UNIX &&
           MyProcPort->application_name != NULL &&
           strcmp(MyProcPort->application_name, "hawser") == 0;
}

/* One transaction can change more roles, schemas or functions than the lock table holds, so users
 * keep those locks only during the statement. If the agent then meets an uncommitted row, it is the
 * agent that waits and fails. */
static void
set_lock(Oid catalog, const char *name, bool is_taking)
{
    const Oid key = hash_bytes((const unsigned char *)name, (int)strlen(name));
    const LOCKMODE mode = is_agent() ? ShareRowExclusiveLock : RowExclusiveLock;
    const bool is_shared = catalog == DatabaseRelationId || catalog == AuthIdRelationId ||
                           catalog == AuthMemRelationId;

    if (is_taking) {
        (is_shared ? LockSharedObject : LockDatabaseObject)(catalog, key, BY_NAME, mode);
        has_locked = true;
    } else if (!is_agent() && catalog != DatabaseRelationId) { /* SET TABLESPACE has committed */
        (is_shared ? UnlockSharedObject : UnlockDatabaseObject)(catalog, key, BY_NAME, mode);
    }
}

static const char *
role_name(const RoleSpec *role)
{
    switch (role->roletype) {
    case ROLESPEC_CSTRING:
        return role->rolename;
    case ROLESPEC_PUBLIC:
        return "";
    default:
        return GetUserNameFromId(
            role->roletype == ROLESPEC_SESSION_USER ? GetSessionUserId() : GetUserId(), false);
    }
}

/* `object` has the form that the parser gives to objects of that type. */
static void
set_object_lock(ObjectType type, const Node *object, bool is_taking)
{
    if (type == OBJECT_DATABASE) {
        set_lock(DatabaseRelationId, strVal(object), is_taking);
    } else if (type == OBJECT_SCHEMA) {
        set_lock(NamespaceRelationId, strVal(object), is_taking);
    } else if (type == OBJECT_FUNCTION || type == OBJECT_ROUTINE) {
        set_lock(ProcedureRelationId,
                 strVal(llast(((const ObjectWithArgs *)object)->objname)),
                 is_taking);
    }
}

static void
set_object_locks(ObjectType type, const List *objects, bool is_taking)
{
    for (int i = 0; i < list_length(objects); i++) {
        set_object_lock(type, list_nth(objects, i), is_taking);
    }
}

static void
set_role_locks(const Node *node, bool is_taking)
{
    const GrantRoleStmt *grant = (const GrantRoleStmt *)node;
    const DropRoleStmt *drop = (const DropRoleStmt *)node;
    const AlterRoleSetStmt *set = (const AlterRoleSetStmt *)node;

    if (IsA(node, AlterRoleStmt)) {
        set_lock(AuthIdRelationId, role_name(((const AlterRoleStmt *)node)->role), is_taking);
    } else if (IsA(node, AlterRoleSetStmt) && set->role != NULL) {
        set_lock(AuthIdRelationId, role_name(set->role), is_taking);
    }
    for (int i = 0; IsA(node, DropRoleStmt) && i < list_length(drop->roles); i++) {
        set_lock(AuthIdRelationId, role_name(list_nth(drop->roles, i)), is_taking);
    }
    for (int i = 0; IsA(node, GrantRoleStmt) && i < list_length(grant->grantee_roles); i++) {
        set_lock(AuthMemRelationId, role_name(list_nth(grant->grantee_roles, i)), is_taking);
    }
}

static void
set_rename_lock(const RenameStmt *stmt, bool is_taking)
{
    if (stmt->renameType == OBJECT_ROLE) {
        set_lock(AuthIdRelationId, stmt->subname, is_taking);
    } else if (stmt->renameType == OBJECT_DATABASE) {
        set_lock(DatabaseRelationId, stmt->subname, is_taking);
    } else if (stmt->renameType == OBJECT_SCHEMA) {
        set_lock(NamespaceRelationId, stmt->subname, is_taking);
    }
}

static void
set_locks(const Node *node, bool is_taking)
{
    const GrantStmt *grant = (const GrantStmt *)node;
    const DropStmt *drop = (const DropStmt *)node;
    const AlterOwnerStmt *owner = (const AlterOwnerStmt *)node;
    const CreateSchemaStmt *schema = (const CreateSchemaStmt *)node;

    switch (nodeTag(node)) {
    case T_GrantStmt:
        if (grant->targtype == ACL_TARGET_OBJECT) {
            set_object_locks(grant->objtype, grant->objects, is_taking);
        }
        break;
    case T_DropStmt:
        set_object_locks(drop->removeType, drop->objects, is_taking);
        break;
    case T_AlterOwnerStmt:
        set_object_lock(owner->objectType, owner->object, is_taking);
        break;
    case T_RenameStmt:
        set_rename_lock((const RenameStmt *)node, is_taking);
        break;
    case T_AlterDatabaseStmt:
        set_lock(DatabaseRelationId, ((const AlterDatabaseStmt *)node)->dbname, is_taking);
        break;
    case T_AlterDatabaseSetStmt:
        set_lock(DatabaseRelationId, ((const AlterDatabaseSetStmt *)node)->dbname, is_taking);
        break;
#if PG_VERSION_NUM >= 150000
    case T_AlterDatabaseRefreshCollStmt:
        set_lock(
            DatabaseRelationId, ((const AlterDatabaseRefreshCollStmt *)node)->dbname, is_taking);
        break;
#endif
    case T_DropdbStmt:
        set_lock(DatabaseRelationId, ((const DropdbStmt *)node)->dbname, is_taking);
        break;
    case T_CreateExtensionStmt: /* IF NOT EXISTS does not see an uncommitted one */
        set_lock(ExtensionRelationId, ((const CreateExtensionStmt *)node)->extname, is_taking);
        break;
    case T_CreateSchemaStmt:
        if (schema->schemaname != NULL) {
            set_lock(NamespaceRelationId, schema->schemaname, is_taking);
        }
        break;
    default:
        set_role_locks(node, is_taking);
        break;
    }
}

bool
fence_catalog_lock(const Node *statement)
{
    has_locked = false;
    if (!RecoveryInProgress()) {
        set_locks(statement, true);
    }
    return has_locked;
}

void
fence_catalog_unlock(const Node *statement)
{
    set_locks(statement, false);
}
