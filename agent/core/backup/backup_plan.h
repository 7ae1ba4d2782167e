/*
 * backup_plan.h - when backups are made and who makes them, as the variables HA_BACKUP_* say it.
 */
#ifndef HA_CORE_BACKUP_PLAN_H
#define HA_CORE_BACKUP_PLAN_H

#include <stdbool.h>
#include <stdint.h>

/* All of it can change while the agent runs. An interval of 0 is never. */
struct backup_plan {
    uint32_t every_s;
    uint32_t at_s; /* after midnight in UTC; the intervals count from there */
    uint32_t full_every_s;
    uint32_t verify_every_s;
    uint32_t drill_every_s;
    uint32_t max_age_s;
    uint32_t wal_max_age_s;
    bool is_drill_unasked; /* HA_BACKUP_DRILL_EVERY is not set */
    bool is_primary_only;
    bool is_clone_source; /* HA_CLONE_FROM=backup */
    char keep[8];         /* a number of full backups, or of days with a d; "" = not set */
};

#endif
