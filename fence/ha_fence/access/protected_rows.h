/*
 * protected_rows.h - finds the ways around row-level security that PostgreSQL leaves open.
 *
 * A table's policies do not apply to its partitions, to its parent, or to a materialized view. In a
 * view, they apply to the view's owner instead of the reader. pg_stats has sample values of all of
 * these. The read-only login gets privileges on such objects automatically, so it needs this check.
 */
#ifndef HA_FENCE_PROTECTED_ROWS_H
#define HA_FENCE_PROTECTED_ROWS_H

#include "postgres_ext.h"

/* The table whose policies the current role would bypass by reading `relation`, or InvalidOid.
 * `checked_as` is the owner of the view that reads the relation, or InvalidOid. */
Oid fence_bypassed_table(Oid relation, Oid checked_as);

#endif
