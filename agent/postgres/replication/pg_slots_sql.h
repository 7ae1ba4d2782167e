/*
 * pg_slots_sql.h - the statements of pg_slots.c, as formats.
 *
 * Each %s is a list v(n, l) of slots' names and positions that begins with SLOTS_VALUES.
 */
#ifndef HA_POSTGRES_PG_SLOTS_SQL_H
#define HA_POSTGRES_PG_SLOTS_SQL_H

#include "agent/postgres/sql/pg_sql.h"

/* clang-format off */

#define SLOTS_VALUES "(VALUES (NULL::pg_catalog.name, NULL::pg_catalog.pg_lsn)"
#define SLOT_IS_PHYSICAL "slot_type" SQL_EQ "'physical'"
#define SLOT_IS_LOGICAL "slot_type" SQL_EQ "'logical'"
#define SLOT_IS_MEMBERS "slot_name" SQL_MATCHES "'^hawser_'"
#define SLOT_IS_AMONG "slot_name" SQL_EQ "ANY (ARRAY[''" /* more names follow, then "])" */

/* A condition follows. */
#define SLOTS_DROP \
    "SELECT slot_name, pg_catalog.pg_drop_replication_slot(slot_name)" \
    " FROM pg_catalog.pg_replication_slots WHERE NOT active AND "

#define SLOTS_DROP_LOST \
    SLOTS_DROP "wal_status" SQL_EQ "'lost' AND slot_name" SQL_EQ "ANY (SELECT n FROM %s);"

#define SLOTS_DROP_OTHER_MEMBERS \
    SLOTS_DROP SLOT_IS_PHYSICAL " AND " SLOT_IS_MEMBERS \
    " AND NOT EXISTS (SELECT FROM %s WHERE n" SQL_EQ "slot_name)"

#define SLOTS_CREATE \
    "SELECT pg_catalog.pg_create_physical_replication_slot(n, l IS NOT NULL) FROM %s" \
    " WHERE n IS NOT NULL" \
    " AND NOT EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name" SQL_EQ "n);"

#define SLOTS_ADVANCE \
    "SELECT pg_catalog.pg_replication_slot_advance(n," \
    "  least(l, pg_catalog.pg_last_wal_replay_lsn())) FROM pg_catalog.pg_replication_slots, %s" \
    " WHERE slot_name" SQL_EQ "n AND NOT active AND " SLOT_IS_PHYSICAL \
    " AND restart_lsn" SQL_LT "least(l, pg_catalog.pg_last_wal_replay_lsn());"

/* The same on a primary, which moves no slot beyond what it has flushed. */
#define SLOTS_ADVANCE_ON_PRIMARY \
    "SELECT pg_catalog.pg_replication_slot_advance(n, l) FROM pg_catalog.pg_replication_slots, %s" \
    " WHERE slot_name" SQL_EQ "n AND NOT active AND " SLOT_IS_PHYSICAL \
    " AND restart_lsn" SQL_LT "l;"

/* The xmin of a standby's last feedback stays in its slot until that is dropped. */
#define SLOTS_DROP_WITH_XMIN \
    SLOTS_DROP "(xmin IS NOT NULL OR catalog_xmin IS NOT NULL)" \
    " AND slot_name" SQL_EQ "ANY (SELECT n FROM %s);"

/* The first row tells whether this is a standby. */
#define SLOTS_OF_USERS \
    "SELECT pg_catalog.pg_is_in_recovery(), '', '', NULL::pg_catalog.pg_lsn, '' UNION ALL" \
    " SELECT NULL, slot_name, slot_type, restart_lsn," \
    " pg_catalog.jsonb_extract_path_text(pg_catalog.to_jsonb(s), 'failover')" \
    " FROM pg_catalog.pg_replication_slots s" \
    " WHERE NOT temporary AND NOT " SLOT_IS_MEMBERS

/* clang-format on */

/* Ends what streams to an address. */
#define SLOTS_END_SENDERS                                                                          \
    "SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_replication"              \
    " WHERE pg_catalog.host(client_addr)" SQL_EQ "'%s';"

#endif
