/*
 * pg_unlogged_sql.h - the statements of pg_unlogged_job.c. They rely on the pinned search_path.
 *
 * A converted table or sequence has a mark: a row of pg_shdescription with its OID as objoid, and
 * its database's OID as classoid. That catalog is shared, so one question finds all marks. No dump
 * and no description of an object reads such a row. fence/ha_fence/replication/unlogged.h removes
 * the mark when a user sets the persistence of the table.
 */
#ifndef HA_POSTGRES_PG_UNLOGGED_SQL_H
#define HA_POSTGRES_PG_UNLOGGED_SQL_H

#include "agent/postgres/sql/pg_sql.h"

/* clang-format off */

#define SQL_THIS_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"
#define SQL_MARKS "pg_shdescription WHERE classoid = " SQL_THIS_DATABASE
#define SQL_IS_MARKED(oid) oid " IN (SELECT objoid FROM " SQL_MARKS ")"

/* Sequences (objid) and the tables that own them (refobjid). ALTER TABLE converts both. */
#define SQL_OWNED_SEQUENCES \
    "pg_depend JOIN pg_sequence ON seqrelid = objid WHERE classid = 'pg_class'::regclass" \
    " AND refclassid = classid AND deptype IN ('a', 'i')"

#define SQL_DATABASES \
    "SELECT datname, datallowconn FROM pg_database WHERE datconnlimit <> -2 AND oid "

/* Takes OIDs, as "1,2,". */
#define SQL_UNLOGGED_DATABASES SQL_DATABASES "= ANY ('{%s0}') ORDER BY oid"
#define SQL_MARKED_DATABASES SQL_DATABASES "IN (SELECT classoid FROM pg_shdescription) ORDER BY oid"

#define SQL_OID_AND_NAME "c.oid, quote_ident(current_database()) || '.' || c.oid::regclass"

/* Of the first file only, which has up to 1 GB. Unlike pg_relation_size(), this takes no lock. */
#define SQL_FILE_BYTES(oid) "coalesce((pg_stat_file(pg_relation_filepath(" oid "), true)).size, 0)"

/* A subscriber would suddenly get the changes of a logged table. A table that a logged one refers
 * to, as is possible for a partition, could not become unlogged again. */
#define SQL_UNLOGGED_TABLES \
    "SELECT " SQL_OID_AND_NAME "," \
    " (SELECT sum(" SQL_FILE_BYTES("part") ") FROM unnest(ARRAY[c.oid, c.reltoastrelid] || ARRAY(" \
    "  SELECT indexrelid FROM pg_index WHERE indrelid IN (c.oid, c.reltoastrelid))) part) bytes," \
    SQL_FILE_BYTES("c.oid") " > 0 has_rows," \
    " EXISTS (SELECT FROM pg_publication)" \
    "  OR EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database())" \
    "  OR EXISTS (SELECT FROM pg_constraint JOIN pg_class o ON o.oid = conrelid" \
    "   WHERE confrelid = c.oid AND o.relpersistence = 'p')" \
    "  OR " SQL_MAY_RUN_FOREIGN_CODE "," \
    " array_to_string(ARRAY(SELECT o.oid FROM pg_constraint JOIN pg_class o ON o.oid = confrelid" \
    "  WHERE conrelid = c.oid AND o.oid <> c.oid AND o.relpersistence = 'u'), ' ')" \
    " FROM pg_class c WHERE relpersistence = 'u' AND relkind IN ('r', 'S')" \
    " AND c.oid NOT IN (SELECT objid FROM " SQL_OWNED_SEQUENCES \
    "  AND refobjid IN (SELECT oid FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r'))" \
    " ORDER BY has_rows DESC, bytes, c.oid"

#define SQL_MARKED_TABLES \
    "SET synchronous_commit = local;" \
    "DELETE FROM " SQL_MARKS " AND objoid NOT IN (SELECT oid FROM pg_class);" \
    "SELECT " SQL_OID_AND_NAME ", 0, true, " SQL_MAY_RUN_FOREIGN_CODE "," \
    " array_to_string(ARRAY(SELECT conrelid FROM pg_constraint" \
    "  WHERE confrelid = c.oid AND conrelid <> c.oid AND " SQL_IS_MARKED("conrelid") "), ' ')" \
    " FROM pg_class c WHERE " SQL_IS_MARKED("c.oid") \
    " AND c.oid NOT IN (SELECT objid FROM " SQL_OWNED_SEQUENCES \
    "  AND " SQL_IS_MARKED("refobjid") ")"

/*
 * Takes the timeouts for a lock and for the statement, the OID, and LOGGED or UNLOGGED.
 *
 * The commit waits for no standby, because writers wait for its lock. The short deadlock_timeout
 * cancels an autovacuum in time, and makes this session the victim of a deadlock.
 *
 * SET LOGGED copies a sequence together with its count of values that need no further WAL record. A
 * standby would give those values out again, so setval() resets the count.
 */
#define SQL_SET_PERSISTENCE \
    "SET synchronous_commit = local; SET deadlock_timeout = 100;" \
    "SET lock_timeout = %d; SET statement_timeout = %u;" \
    SQL_TRIGGERS_OFF \
    "DO $$DECLARE" \
    " r oid := %lu; persistence text := '%s'; target text := r::regclass;" \
    " family oid[]; marked oid[]; s regclass;" \
    "BEGIN" \
    " IF (SELECT relkind = 'r' FROM pg_class WHERE oid = r) THEN" \
    "  EXECUTE 'LOCK TABLE ONLY ' || target;" \
    " END IF;" \
    " family := r || ARRAY(SELECT objid FROM " SQL_OWNED_SEQUENCES " AND refobjid = r);" \
    " marked := ARRAY(SELECT oid FROM pg_class" \
    "  WHERE oid = ANY (family) AND (relpersistence = 'u' OR " SQL_IS_MARKED("oid") "));" \
    " IF r <> ALL (marked) THEN RETURN; END IF;" \
    " EXECUTE 'ALTER TABLE ' || target || ' SET ' || persistence;" \
    " IF target::regclass <> r THEN RAISE 'the table was renamed meanwhile'; END IF;" \
    " FOR s IN SELECT seqrelid FROM pg_sequence WHERE seqrelid = ANY (family)" \
    "  AND (persistence = 'LOGGED' OR seqrelid <> ALL (marked))" \
    "  AND current_setting('server_version_num')::int >= 150000 LOOP" \
    "  EXECUTE 'ALTER SEQUENCE ' || s || ' SET LOGGED';" \
    "  EXECUTE 'SELECT setval($1, last_value, is_called) FROM ' || s USING s;" \
    " END LOOP;" \
    " DELETE FROM " SQL_MARKS " AND objoid = ANY (family);" \
    " INSERT INTO pg_shdescription SELECT unnest(marked), " SQL_THIS_DATABASE "," \
    "  'Hawser makes this relation unlogged again' WHERE persistence = 'LOGGED';" \
    "END$$" \
    SQL_TRIGGERS_BACK

/* Takes the OID of a table. */
#define SQL_DROP_MARKS \
    "DELETE FROM pg_shdescription USING CAST(%lu AS oid) r WHERE classoid = " SQL_THIS_DATABASE \
    " AND (objoid = r OR objoid IN (SELECT objid FROM " SQL_OWNED_SEQUENCES " AND refobjid = r))"

/* clang-format on */

#endif
