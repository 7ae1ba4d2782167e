/*
 * pg_sql.h - pieces of SQL that keep the code of other roles out of the agent's sessions.
 *
 * The pinned search_path (pg_pins.h) is the first defence. The second is that every function,
 * table, type and operator is named with pg_catalog. That rules out LIKE, IN, BETWEEN, NULLIF,
 * IS DISTINCT FROM, JOIN USING and CASE x WHEN, which all look an operator up by its bare name.
 *
 * All operators that are written this way have the same precedence: use parentheses.
 */
#ifndef HA_POSTGRES_PG_SQL_H
#define HA_POSTGRES_PG_SQL_H

#define SQL_OP(name) " OPERATOR(pg_catalog." name ") "
#define SQL_EQ SQL_OP("=")
#define SQL_NE SQL_OP("<>")
#define SQL_LT SQL_OP("<")
#define SQL_GT SQL_OP(">")
#define SQL_MATCHES SQL_OP("~")

/* Of a row of pg_replication_slots. An invalidated slot holds back neither WAL nor vacuum, but may
 * go on showing its restart_lsn and its xmin. */
#define SQL_SLOT_IS_VALID "coalesce(wal_status" SQL_NE "'lost', true)"

/* For each statement that writes a catalog. It is less than PostgreSQL's deadlock_timeout, so in a
 * deadlock the agent's statement fails before a user's does. */
#define SQL_SHORT_LOCK_WAITS "SET lock_timeout = '500ms';"

/* PostgreSQL evaluates expressions of indexes and statistics as the owner of their table `c`. */
#define SQL_MAY_RUN_FOREIGN_CODE                                                                   \
    "c.relowner IN (SELECT oid FROM pg_roles WHERE rolsuper)"                                      \
    " AND (EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid"                                    \
    "   AND (indexprs IS NOT NULL OR indpred IS NOT NULL))"                                        \
    "  OR EXISTS (SELECT FROM pg_statistic_ext WHERE stxrelid = c.oid AND 'e' = ANY (stxkind))"    \
    "  OR c.relhassubclass)"                                                                       \
    " AND EXISTS (SELECT FROM pg_proc JOIN pg_roles r ON r.oid = proowner WHERE NOT rolsuper)"

/*
 * Around the statements that would fire event triggers, in one transaction, so that no other
 * session sees a trigger disabled. Before PostgreSQL 17 no setting stops those that are enabled
 * ALWAYS, and their functions may belong to anybody.
 */
#define SQL_TRIGGERS_OFF                                                                           \
    "LOCK pg_catalog.pg_event_trigger IN SHARE ROW EXCLUSIVE MODE;"                                \
    "SELECT pg_catalog.set_config('hawser.triggers', coalesce(pg_catalog.json_object_agg("         \
    "evtname, evtenabled)::pg_catalog.text, '{}'), true) FROM pg_catalog.pg_event_trigger;"        \
    "UPDATE pg_catalog.pg_event_trigger SET evtenabled = 'D';"
#define SQL_TRIGGERS_BACK                                                                          \
    ";UPDATE pg_catalog.pg_event_trigger SET evtenabled = coalesce("                               \
    "pg_catalog.json_extract_path_text("                                                           \
    "pg_catalog.current_setting('hawser.triggers')::pg_catalog.json, evtname)"                     \
    "::pg_catalog.\"char\", evtenabled)"

#endif
