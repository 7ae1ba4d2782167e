/*
 * pg_extension_sql.h - creates an extension in a database whose owner is not trusted.
 *
 * An extension's script runs as a superuser, with its schema and those of the extensions that it
 * requires as the search path. Whoever has objects there could have it call a function of theirs,
 * and only trusted extensions are written to withstand that. So for any other, one transaction sets
 * each such schema aside, runs the script in an empty schema of the same name, and moves the result
 * over. Because the name stays, that also suits an extension that is not relocatable.
 */
#ifndef HA_POSTGRES_PG_EXTENSION_SQL_H
#define HA_POSTGRES_PG_EXTENSION_SQL_H

#include "agent/postgres/sql/pg_sql.h"

/* clang-format off */

/* The names of the schemas in which only superusers have objects, and can make some. A trusted
 * extension belongs to the role that has created it, but its members do not. pg_shdepend lacks
 * what pg_database_owner owns. */
#define SQL_SAFE_SCHEMAS \
    "(WITH supers AS (SELECT oid FROM pg_catalog.pg_authid WHERE rolsuper)" \
    " SELECT nspname FROM pg_catalog.pg_namespace n WHERE nspowner" SQL_EQ "ANY (TABLE supers)" \
    " AND NOT EXISTS (SELECT FROM pg_catalog.aclexplode(nspacl)" \
    "  WHERE privilege_type" SQL_EQ "'CREATE' AND grantee" SQL_NE "ALL (TABLE supers))" \
    " AND NOT EXISTS (SELECT FROM (SELECT pronamespace, proowner FROM pg_catalog.pg_proc" \
    "   UNION ALL SELECT oprnamespace, oprowner FROM pg_catalog.pg_operator" \
    "   UNION ALL SELECT typnamespace, typowner FROM pg_catalog.pg_type) o (place, owner)" \
    "  WHERE place" SQL_EQ "n.oid AND owner" SQL_NE "ALL (TABLE supers))" \
    " AND NOT EXISTS (SELECT FROM pg_catalog.pg_depend d, pg_catalog.pg_shdepend s," \
    "   pg_catalog.pg_database b" \
    "  WHERE d.refclassid" SQL_EQ "n.tableoid AND d.refobjid" SQL_EQ "n.oid" \
    "  AND d.classid" SQL_NE "'pg_catalog.pg_extension'::pg_catalog.regclass" \
    "  AND datname" SQL_EQ "pg_catalog.current_database() AND s.dbid" SQL_EQ "b.oid" \
    "  AND s.classid" SQL_EQ "d.classid AND s.objid" SQL_EQ "d.objid AND s.deptype" SQL_EQ "'o'" \
    "  AND s.refobjid" SQL_NE "ALL (TABLE supers)))"

/*
 * Reads the settings hawser.extension, hawser.schema and hawser.owner, which is the role that gets
 * a trusted extension, or "none". The extensions that it requires must exist. PostGIS's
 * further scripts put the default search path behind their own. It follows SQL_TRIGGERS_OFF.
 */
#define SQL_CREATE_EXTENSION \
    "SET LOCAL session_replication_role = origin; SET LOCAL search_path = pg_catalog, pg_temp;" \
    "SET LOCAL jit = off; LOCK pg_extension IN EXCLUSIVE MODE; DO $$ DECLARE" \
    " wanted name := current_setting('hawser.extension'); target name; is_trusted bool;" \
    " needed name[]; fixed name[]; aside name[] := '{}'; s name; e name; spare name;" \
    " BEGIN" \
    " SELECT coalesce(schema, current_setting('hawser.schema')), trusted INTO target, is_trusted" \
    "  FROM pg_available_extensions JOIN pg_available_extension_versions USING (name)" \
    "  WHERE name = wanted AND version = default_version;" \
    " needed := ARRAY(WITH RECURSIVE n (name) AS (SELECT wanted UNION SELECT unnest(requires)" \
    "  FROM n JOIN pg_available_extension_versions USING (name)) TABLE n);" \
    " IF target NOT IN (SELECT nspname FROM pg_namespace) THEN" \
    "  EXECUTE format('CREATE SCHEMA %1$I; GRANT USAGE ON SCHEMA %1$I TO PUBLIC', target);" \
    " END IF;" \
    " fixed := ARRAY(SELECT extname FROM pg_extension WHERE NOT extrelocatable);" \
    " UPDATE pg_extension SET extrelocatable = true;" \
    " WHILE NOT is_trusted LOOP" \
    "  s := (SELECT min(place) FROM (SELECT target UNION SELECT nspname FROM pg_extension" \
    "   JOIN pg_namespace n ON n.oid = extnamespace WHERE extname = ANY (needed)" \
    "   UNION SELECT nspname FROM pg_namespace WHERE nspname IN ('public', current_user)" \
    "   AND wanted ~ '^postgis_') p (place)" \
    "   WHERE place NOT IN " SQL_SAFE_SCHEMAS ");" \
    "  EXIT WHEN s IS NULL;" \
    "  IF s = ANY (aside) OR s ~ '^pg_' THEN" \
    "   RAISE '% would run as a superuser beside objects of other roles in schema %', wanted, s;" \
    "  END IF;" \
    "  aside := aside || s; spare := 'hawser_' || md5(s);" \
    "  EXECUTE format('ALTER SCHEMA %1$I RENAME TO %2$I; CREATE SCHEMA %1$I', s, spare);" \
    "  FOREACH e IN ARRAY ARRAY(SELECT extname FROM pg_extension WHERE extname = ANY (needed)" \
    "   AND extnamespace = spare::text::regnamespace) LOOP" \
    "   EXECUTE format('ALTER EXTENSION %I SET SCHEMA %I', e, s);" \
    "  END LOOP;" \
    " END LOOP;" \
    " PERFORM set_config('role', current_setting('hawser.owner'), true) WHERE is_trusted;" \
    " EXECUTE format('CREATE EXTENSION %I SCHEMA %I', wanted, target);" \
    " SET LOCAL ROLE NONE; SET LOCAL search_path = pg_catalog, pg_temp;" \
    " fixed := fixed || ARRAY(SELECT extname FROM pg_extension WHERE NOT extrelocatable);" \
    " UPDATE pg_extension SET extrelocatable = true;" \
    " FOREACH s IN ARRAY aside LOOP" \
    "  spare := 'hawser_' || md5(s);" \
    "  FOREACH e IN ARRAY ARRAY(SELECT extname FROM pg_extension" \
    "   WHERE extnamespace = quote_ident(s)::regnamespace) LOOP" \
    "   EXECUTE format('ALTER EXTENSION %I SET SCHEMA %I', e, spare);" \
    "  END LOOP;" \
    "  EXECUTE format('DROP SCHEMA %1$I; ALTER SCHEMA %2$I RENAME TO %1$I', s, spare);" \
    " END LOOP;" \
    " UPDATE pg_extension SET extrelocatable = false WHERE extname = ANY (fixed);" \
    " END $$"

/* clang-format on */

#endif
