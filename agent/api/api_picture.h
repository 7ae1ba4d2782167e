/*
 * api_picture.h - the members as one agent sees them, in words; what all renderings share.
 *
 * Only the API's own files include it.
 */
#ifndef HA_NET_API_PICTURE_H
#define HA_NET_API_PICTURE_H

#include "agent/api/api.h"

#define PICTURE_TIME_MAX 40

struct picture_member {
    const char *address;
    const char *name; /* its address while its name is unknown */
    uint64_t id;      /* 0 before the cluster is founded */
    uint8_t kind;     /* enum member_kind */
    bool is_self;
    bool is_unwatched; /* a reader that sends its status elsewhere: silence means nothing */
    bool is_known;     /* something was heard of it at some time: `status` holds */
    bool is_fresh;
    int64_t age_ms; /* since then */
    struct status status;
    bool is_leader;         /* the lease is live and its PostgreSQL is a primary that is up */
    bool is_standby_leader; /* the same in a cluster that follows: it is a standby */
    bool has_lag;           /* its lag behind the leader (or the last one) is known */
    uint64_t lag;           /* bytes, by what it received */
    uint64_t replay_lag;
    const char *role;  /* primary, standby leader, holder, replica, reader, witness */
    const char *state; /* see docs/reference/http-api.md */
};

struct picture {
    const struct api_view *view;
    bool has_lease; /* this member, at view->now */
    bool is_leader; /* and its PostgreSQL is a primary that is up */
    bool is_standby_leader;
    size_t n;
    struct picture_member members[HA_MEMBER_SLOTS]; /* by name, then address */
    const struct picture_member *self;              /* NULL: not among the members */
    const struct picture_member *leader;            /* or NULL */
    const struct picture_member *standby_leader;    /* or NULL */
};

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
