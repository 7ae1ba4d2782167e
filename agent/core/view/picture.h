/*
 * picture.h - the members as one agent sees them at one moment, itself among them.
 *
 * Schedules and backups are decided from it, and the API renders it.
 */
#ifndef HA_CORE_PICTURE_H
#define HA_CORE_PICTURE_H

#include "agent/core/core.h"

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
    /* Only pages have these: */
    const char *role;  /* primary, standby leader, holder, replica, reader, witness */
    const char *state; /* see docs/reference/http-api.md */
};

struct picture {
    const struct core *core;
    struct mono now; /* may be later than the core's last event */
    uint64_t wall_ms;
    const struct api_view *view; /* what only pages need; opaque to the core */
    bool has_lease;              /* this member, at `now` */
    bool is_leader;              /* and its PostgreSQL is a primary that is up */
    bool is_standby_leader;
    size_t n;
    struct picture_member members[HA_MEMBER_SLOTS]; /* by name, then address */
    const struct picture_member *self;              /* NULL: not among the members */
    const struct picture_member *leader;            /* or NULL */
    const struct picture_member *standby_leader;    /* or NULL */
};

void picture_of_core(struct picture *p, const struct core *core, struct mono now, uint64_t wall_ms);

/* The member at that address, or NULL. */
const struct picture_member *picture_member_at(const struct picture *p, const char *address);

#endif
