/*
 * pg_site.h - asks the servers of the other site which of them is the primary, and for its history.
 *
 * Only replication commands are used, as the replication role. A cluster that follows also sees to
 * it that this primary keeps a slot for it. That slot counts as a user's, so standbys copy it.
 */
#ifndef HA_POSTGRES_PG_SITE_H
#define HA_POSTGRES_PG_SITE_H

#include "agent/core/io/site_facts.h"

struct postgres;

void pg_site_set(struct postgres *pg, const struct site_wish *wish);

/* This cluster follows another one. */
bool pg_site_is_following(const struct postgres *pg);

/* This is a standby leader, and no primary answers at the other site. */
bool pg_site_has_only_archive(const struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_site_open(struct postgres *pg);
void pg_site_on_look(struct postgres *pg);
void pg_site_close(struct postgres *pg);

#endif
