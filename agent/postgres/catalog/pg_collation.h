/*
 * pg_collation.h - does this server sort text with the library that the indexes were built with?
 *
 * The catalogs have the version of each collation, and a standby's catalogs are the primary's. So
 * one comparison on each server finds an image that is newer than the data, and a member whose
 * C library or ICU differs from the others' (decision 43).
 *
 * The same visit finds missing libraries and extensions (pg_files_sql.h); the fact `lacks` has all.
 *
 * Functions of a part: see pg_parts.h.
 */
#ifndef HA_POSTGRES_PG_COLLATION_H
#define HA_POSTGRES_PG_COLLATION_H

#include "base/err.h"

struct postgres;

void pg_collation_init(struct postgres *pg);
void pg_collation_on_look(struct postgres *pg);
void pg_collation_stop(struct postgres *pg);
void pg_collation_free(struct postgres *pg);

#endif
