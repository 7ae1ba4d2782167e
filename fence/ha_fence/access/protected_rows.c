#include "fence/ha_fence/access/protected_rows.h"

#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "catalog/indexing.h"
#include "catalog/pg_class.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_statistic.h"
#include "miscadmin.h"
#include "rewrite/rewriteSupport.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rls.h"

static bool
has_policies_for_reader(Oid table)
{
    return check_enable_rls(table, InvalidOid, true) == RLS_ENABLED;
}

static List *
add_parents(List *list, Oid table)
{
    Relation catalog = table_open(InheritsRelationId, AccessShareLock);
    ScanKeyData key;

    ScanKeyInit(
        &key, Anum_pg_inherits_inhrelid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(table));
    SysScanDesc scan = systable_beginscan(catalog, InheritsRelidSeqnoIndexId, true, NULL, 1, &key);

    for (HeapTuple row; (row = systable_getnext(scan)) != NULL;) {
        list = list_append_unique_oid(list, ((Form_pg_inherits)GETSTRUCT(row))->inhparent);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return list;
}

/* Adds the relations that the query of a view or a materialized view names. */
static List *
add_sources(List *list, Oid view)
{
    const Oid rule = get_rewrite_oid(view, ViewSelectRuleName, true);
    Relation catalog = table_open(DependRelationId, AccessShareLock);
    ScanKeyData keys[2];

    ScanKeyInit(&keys[0],
                Anum_pg_depend_classid,
                BTEqualStrategyNumber,
                F_OIDEQ,
                ObjectIdGetDatum(RewriteRelationId));
    ScanKeyInit(
        &keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(rule));
    SysScanDesc scan = systable_beginscan(catalog, DependDependerIndexId, true, NULL, 2, keys);

    for (HeapTuple row; (row = systable_getnext(scan)) != NULL;) {
        const FormData_pg_depend *dependency = (Form_pg_depend)GETSTRUCT(row);

        if (dependency->refclassid == RelationRelationId) {
            list = list_append_unique_oid(list, dependency->refobjid);
        }
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return list;
}

/* Among the table, its ancestors and its descendants. */
static Oid
find_in_family(Oid table)
{
    List *family = list_make1_oid(table);

    for (int i = 0; i < list_length(family); i++) {
        family = add_parents(family, list_nth_oid(family, i));
    }
    if (has_subclass(table)) {
        family = list_concat(family, find_all_inheritors(table, NoLock, NULL));
    }
    for (int i = 0; i < list_length(family); i++) {
        if (has_policies_for_reader(list_nth_oid(family, i))) {
            return list_nth_oid(family, i);
        }
    }
    return InvalidOid;
}

/* A protected table whose rows the relation stores or returns. */
static Oid
find_protected_source(Oid relation)
{
    List *sources = list_make1_oid(relation);
    Oid found = InvalidOid;

    for (int i = 0; i < list_length(sources) && !OidIsValid(found); i++) {
        const Oid source = list_nth_oid(sources, i);
        const char kind = get_rel_relkind(source);

        if (kind == RELKIND_VIEW || kind == RELKIND_MATVIEW) {
            sources = add_sources(sources, source);
        } else if (kind != '\0') {
            found = find_in_family(source);
        }
    }
    return found;
}

/* pg_stats hides only the values of tables that have policies of their own. */
static Oid
find_in_statistics(void)
{
    Relation catalog = table_open(RelationRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
    Oid found = InvalidOid;

    for (HeapTuple row; !OidIsValid(found) && (row = systable_getnext(scan)) != NULL;) {
        const FormData_pg_class *class = (Form_pg_class)GETSTRUCT(row);

        if (class->oid >= FirstNormalObjectId && !class->relrowsecurity &&
            (class->relkind == RELKIND_RELATION || class->relkind == RELKIND_PARTITIONED_TABLE ||
             class->relkind == RELKIND_MATVIEW) &&
            pg_class_aclcheck(class->oid, GetUserId(), ACL_SELECT) == ACLCHECK_OK) {
            found = find_protected_source(class->oid);
        }
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return found;
}

/* The tables of an ordinary view are checked separately, because the query reads them too. */
Oid
fence_bypassed_table(Oid relation, Oid checked_as)
{
    if (relation < FirstNormalObjectId) {
        return relation == StatisticRelationId ? find_in_statistics() : InvalidOid;
    }
    if (has_policies_for_reader(relation)) {
        return OidIsValid(checked_as) && checked_as != GetUserId() ? relation : InvalidOid;
    }
    return get_rel_relkind(relation) == RELKIND_VIEW ? InvalidOid : find_protected_source(relation);
}
