/*
 * scrub_facts.h - the scrub, in which a member reads its data through, as plain data.
 */
#ifndef HA_CORE_SCRUB_FACTS_H
#define HA_CORE_SCRUB_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/state/state.h"

#define SCRUB_FAILURE_MAX 64

/* Why a member wants to scrub. A higher need takes the turn from a lower one. */
enum scrub_need {
    SCRUB_NEED_NONE = 0,
    SCRUB_NEED_SCHEDULE,
    SCRUB_NEED_OPERATOR,
    SCRUB_NEED_HEALING,
    SCRUB_NEED_UNCLEAR, /* what a later version says; never sent */
};

/* How far a damaged standby is on the way to a rebuild that no operator has asked for. */
enum heal_phase {
    HEAL_NONE = 0,
    HEAL_AWAITS_SOURCE, /* the holder has passed no scrub since the damage was found */
    HEAL_NOT_SPARED,    /* commits depend on this standby */
    HEAL_COPIES,
    HEAL_FAILED,  /* the copy has failed, or is damaged too */
    HEAL_NO_ROOM, /* for a copy next to the damaged data */
    HEAL_UNCLEAR, /* what a later version says; never sent */
};

enum scrub_order {
    SCRUB_OFF = 0, /* the next scrub starts from the beginning */
    SCRUB_WAIT,    /* the position is kept */
    SCRUB_RUN,
};

struct scrub_wish {
    uint8_t order;         /* enum scrub_order */
    bool makes_checkpoint; /* for a standby whose scrub waits for one */
    bool removes_orphans;
    bool keeps_data; /* a copy must not remove the damaged data to make room */
    /* The member whose files show which pages should be there; "" = none. */
    char reference[HA_ADDRESS_MAX];
};

/* Times are Unix time. Not said: all zero. */
struct scrub_facts {
    uint64_t passed_s; /* when these data last passed; 0 = never */
    uint64_t done_bytes;
    uint64_t total_bytes;       /* an estimate; 0 = no scrub has begun */
    uint64_t orphan_bytes;      /* of the files that belonged to no table in the last pass */
    bool has_unchecked_orphans; /* an open transaction kept the last pass from checking files */
    bool lacks_checksums;
    bool has_read_cache; /* the last pass, because its file system cannot read past the cache */
    bool awaits_checkpoint;
    char failure[SCRUB_FAILURE_MAX]; /* why the last scrub was given up; "" = it was not */

    /* Not sent: */
    uint64_t since_s; /* passed_s, or else when the cluster's data were made; 0 = not known */
    uint32_t n_ended; /* in this run of the agent, with whatever result */
    bool is_owed;     /* damage was known since the last pass, and a scrub stops at the first */
    bool is_unproven; /* these data replace damaged ones, and have not passed yet */
    bool keeps_data;  /* of the wish, for a job that makes a copy */
};

#endif
