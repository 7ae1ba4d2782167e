/*
 * upgrade_facts.h - the jobs of a major upgrade on one member, and what they have left on its disk.
 */
#ifndef HA_CORE_UPGRADE_FACTS_H
#define HA_CORE_UPGRADE_FACTS_H

#include "store/state/state.h"
#include "store/state/upgrade_record.h"

/* One at a time. Each can be cut short at any moment: the stage on disk says what is left to do. */
enum upgrade_job {
    JOB_NONE = 0,   /* as an order: end the one that runs */
    JOB_PREPARE,    /* beside the running primary: initdb, pg_upgrade --check */
    JOB_CONVERT,    /* pg_upgrade */
    JOB_DISCARD,    /* the old data can be started again, the new ones are removed */
    JOB_MOVE,       /* the new data take the place of the old ones, which are kept */
    JOB_SET_ASIDE,  /* a standby's old data are kept, and leave an empty data directory */
    JOB_TEND,       /* on the new primary: statistics, extensions, collations */
    JOB_REMOVE_OLD, /* what was kept */
    JOB_COUNT,
};

enum upgrade_stage {
    STAGE_NONE = 0,
    STAGE_PREPARING,
    STAGE_PREPARED,
    STAGE_CONVERTING, /* from here on no server is started */
    STAGE_CONVERTED,
    STAGE_MOVING_OUT, /* from here on the log has decided for the new data */
    STAGE_MOVING_IN,
    STAGE_SETTING_ASIDE,
    STAGE_COUNT,
};

struct upgrade_disk {
    uint64_t number;     /* of the attempt that the stage belongs to */
    uint64_t sysid;      /* of the converted data */
    uint64_t old_number; /* of the upgrade whose old data are kept; 0 = there are none */
    uint8_t stage;       /* enum upgrade_stage */
    uint8_t data_major;  /* of the data directory; 0 = it is empty */
};

/* What the check needs to know of the standbys' copies. */
struct upgrade_price {
    char fullest[HA_NAME_MAX]; /* the standby with the least room; "" = none has to be checked */
    uint64_t free_bytes;       /* of that standby */
    uint32_t n_awaited;        /* clients wait for so many copies */
};

struct upgrade_order {
    uint64_t number;
    struct upgrade_plan plan;
    struct upgrade_price price;
    uint8_t job; /* enum upgrade_job */
};

/* At the start, and at the end of each job. */
struct upgrade_facts {
    struct upgrade_disk disk;
    uint8_t job; /* that has ended */
    int rc;
    char why[UPGRADE_WHY_MAX]; /* it failed; printable */
};

#endif
