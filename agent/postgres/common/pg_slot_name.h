/*
 * pg_slot_name.h - the name under which a member streams.
 */
#ifndef HA_POSTGRES_PG_SLOT_NAME_H
#define HA_POSTGRES_PG_SLOT_NAME_H

#define PG_SLOT_NAME_MAX 64

/* Name of the physical slot and application name of a member: "hawser_10_0_0_7". */
void pg_slot_name(const char *address, char out[PG_SLOT_NAME_MAX]);

/* That of a cluster which follows this one, whichever of its members leads. */
#define PG_SITE_SLOT "other_site"

#endif
