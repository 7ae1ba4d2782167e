/*
 * pg_hba.h - who may log in: pg_hba.conf and pg_ident.conf.
 *
 * Both lie in the agent's state directory, where no copy of a data directory takes them along.
 */
#ifndef HA_POSTGRES_PG_HBA_H
#define HA_POSTGRES_PG_HBA_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/postgres/sql/pg_text.h"
#include "base/err.h"
#include "store/state/state.h"

#define PG_HBA_REJECT_ALL "host all,replication all all reject\nlocal all,replication all reject\n"

struct postgres;

int pg_hba_write(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Writes them for a running server; any other gets them when it starts. */
void pg_hba_put_in_force(struct postgres *pg);

/* Both count at once in a running server: see postgres_set_members() and postgres_set_gate(). */
void pg_hba_set_members(struct postgres *pg, const char *const addresses[], size_t n);
void pg_hba_set_gate(struct postgres *pg, bool is_open);

/* The same for a restore that waits for its rules: see pg_carried.h. */
void pg_hba_set_superuser_only(struct postgres *pg, bool is_on);
bool pg_hba_is_superuser_only(const struct postgres *pg);

/* The same for the members that may replicate from any address, by their tokens, and for the
 * expelled addresses, from which no token is accepted. */
void pg_hba_set_member_keys(struct postgres *pg, const struct state *state);

/* The same for the operator's lines. Takes both texts; false if they were already in force. */
bool pg_hba_set_own(struct postgres *pg, struct pg_text *take_hba, struct pg_text *take_ident);

/* Lets PostgreSQL's system user log in through the socket as the role that ran initdb, because
 * pg_upgrade accepts no other role. "" ends that. */
void pg_hba_set_installer(struct postgres *pg, const char *role);

void pg_hba_free(struct postgres *pg);

/* The address, HA_ADDRESS_MAX bytes, of the member that streams under that name; or NULL. */
const char *pg_hba_member_named(const struct postgres *pg, const char *name);

void pg_hba_init(struct postgres *pg);

#endif
