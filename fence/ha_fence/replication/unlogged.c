#include "fence/ha_fence/replication/unlogged.h"

#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "commands/comment.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"

bool
fence_unlogged_is_chosen(const Node *statement)
{
    ListCell *cell;

    if (!IsA(statement, AlterTableStmt)) {
        return false;
    }
    foreach(cell, ((const AlterTableStmt *)statement)->cmds) {
        const AlterTableCmd *command = lfirst(cell);

        if (command->subtype == AT_SetLogged || command->subtype == AT_SetUnLogged) {
            return true;
        }
    }
    return false;
}

void
fence_unlogged_drop_marks(const Node *statement)
{
    const Oid table = RangeVarGetRelid(((const AlterTableStmt *)statement)->relation, NoLock, true);
    ListCell *cell;

    if (!OidIsValid(table)) {
        return;
    }
    List *relations = lappend_oid(getOwnedSequences(table), table);

    foreach(cell, relations) {
        DeleteSharedComments(lfirst_oid(cell), MyDatabaseId);
    }
}
