/*
 * pg_altered.h - the settings in postgresql.auto.conf, and whether the cluster has adopted them.
 *
 * The record of the adoption is a file beside postgresql.auto.conf, so it goes wherever the data
 * directory is copied. Data from an older release, from init scripts or from a foreign server
 * have no such record.
 *
 * Blocks for files of some kilobytes.
 */
#ifndef HA_POSTGRES_PG_ALTERED_H
#define HA_POSTGRES_PG_ALTERED_H

#include <stdbool.h>

#include "agent/postgres/settings/pg_user_conf.h"

struct postgres;

/* Replaces the contents of `out`. False, with an empty set, if the file has an error. */
bool pg_altered_read(const struct postgres *pg, struct pg_user_conf *out);

/* Why this setting of the file must not be declared, or NULL. */
const char *pg_altered_obstacle(const struct postgres *pg, const struct pg_user_setting *setting);

bool pg_altered_is_adopted(const struct postgres *pg);
void pg_altered_record_adoption(const struct postgres *pg);

#endif
