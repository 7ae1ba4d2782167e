/*
 * pg_roles.h - keeps the roles that the cluster needs as it needs them.
 */
#ifndef HA_POSTGRES_PG_ROLES_H
#define HA_POSTGRES_PG_ROLES_H

struct postgres;

/* The replication role is looked at again. */
void pg_roles_check(struct postgres *pg);

/* All are, because their passwords have changed. */
void pg_roles_renew(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_roles_open(struct postgres *pg);
void pg_roles_on_look(struct postgres *pg);
void pg_roles_stop(struct postgres *pg);
void pg_roles_close(struct postgres *pg);
void pg_roles_free(struct postgres *pg);

#endif
