/*
 * api_picture.h - the members as one agent sees them, in words; what all renderings share.
 *
 * Only the API's own files include it.
 */
#ifndef HA_NET_API_PICTURE_H
#define HA_NET_API_PICTURE_H

#include "agent/api/api.h"
#include "agent/core/view/picture.h"

#define PICTURE_TIME_MAX 40

/* The core's picture, with the view and each member's role and state in words. */
void picture_make(struct picture *picture, const struct api_view *view);

/* The name of the cluster. */
const char *picture_scope(const struct picture *picture);

/* The address of a member id, or NULL. */
const char *picture_address(const struct picture *picture, uint64_t id);

/* Patroni's word for the state of a PostgreSQL. `op` is enum pg_op, 0 for another member's. */
const char *picture_pg_state(const struct pg_facts *pg, uint8_t op);

/* "2026-11-22T21:00:00.123+00:00" from Unix time in ms. */
void picture_time(uint64_t wall_ms, char out[PICTURE_TIME_MAX]);

#endif
