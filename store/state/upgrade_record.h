/*
 * upgrade_record.h - a major upgrade of PostgreSQL, as the replicated state and its command say.
 */
#ifndef HA_STORE_UPGRADE_RECORD_H
#define HA_STORE_UPGRADE_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#define UPGRADE_WHY_MAX 80
#define UPGRADE_MAJOR_MAX 63 /* sets of major versions are the bits of one number */

enum upgrade_phase {
    UPGRADE_NONE = 0,
    UPGRADE_BEGUN,     /* the holder checks, stops its server and runs pg_upgrade */
    UPGRADE_CONVERTED, /* both versions of its data are whole, and neither runs */
    UPGRADE_CHECKED,   /* over: only a check was asked for, and it has passed */
    UPGRADE_UNDONE,    /* over: the old data are still the cluster's */
    UPGRADE_DONE,      /* the new data are the cluster's: there is no way back */
    UPGRADE_PHASE_COUNT,
};

/* How far the holder goes without another word. */
enum upgrade_goal {
    UPGRADE_GOAL_ALL = 0,
    UPGRADE_GOAL_HOLD,
    UPGRADE_GOAL_CHECK,
    UPGRADE_GOAL_COUNT
};

/* As pg_upgrade has them. */
enum upgrade_mode { UPGRADE_COPY = 0, UPGRADE_CLONE, UPGRADE_LINK, UPGRADE_MODE_COUNT };

struct upgrade_plan {
    uint8_t from; /* major versions */
    uint8_t to;
    uint8_t goal; /* enum upgrade_goal */
    uint8_t mode; /* enum upgrade_mode */
    /* Level 9. The consent to commits without a standby until the first one is copied, and to the
     * removal of old data where a copy needs their room. */
    bool allows_one_copy;
};

struct upgrade_record {
    /* The newest attempt. One that is not over ends with its reign: see upgrade_phase(). */
    uint64_t number;
    uint64_t reign;
    uint64_t sysid; /* of the new data, once they are converted */
    struct upgrade_plan plan;
    uint8_t phase;             /* enum upgrade_phase */
    char why[UPGRADE_WHY_MAX]; /* it was undone */

    /* The newest one that was done. */
    uint64_t done_number;
    uint64_t old_sysid; /* data of this system are the cluster's of before */
    bool keeps_old;     /* nobody removes those until an operator says so */
    bool needs_tending; /* statistics and extensions */
};

enum upgrade_step {
    UPGRADE_STEP_BEGIN = 0,
    UPGRADE_STEP_CHECKED,
    UPGRADE_STEP_CONVERTED,
    UPGRADE_STEP_SWITCH,
    UPGRADE_STEP_UNDO,
    UPGRADE_STEP_TENDED,
    UPGRADE_STEP_FINISH,
    UPGRADE_STEP_COUNT,
};

struct upgrade_command {
    uint64_t number;           /* of the attempt; BEGIN: the next one */
    uint64_t reign;            /* BEGIN: the newest */
    uint64_t sysid;            /* CONVERTED, SWITCH: of the new data */
    struct upgrade_plan plan;  /* BEGIN */
    uint8_t step;              /* enum upgrade_step */
    char why[UPGRADE_WHY_MAX]; /* UNDO */
};

#endif
