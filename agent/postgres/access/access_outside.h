/*
 * access_outside.h - lines of pg_hba.conf that reject every address outside a set of networks.
 *
 * pg_hba.conf cannot say "not in". These lines stand before an operator's, so that none of those
 * can admit more than HA_CLIENT_NETWORKS does, whatever form its address has.
 *
 * Pure. Memory: the caller's.
 */
#ifndef HA_POSTGRES_ACCESS_OUTSIDE_H
#define HA_POSTGRES_ACCESS_OUTSIDE_H

#include "agent/postgres/sql/pg_text.h"

/* `networks`: numeric addresses and CIDRs, with commas or blanks between. Others are left out. */
void access_outside_reject(const char *networks, struct pg_text *out);

#endif
