/*
 * plan.h - which backup and which timeline lead to a target; decided before any download.
 */
#ifndef HA_HABACKUP_PLAN_H
#define HA_HABACKUP_PLAN_H

#include "tools/habackup/catalog/catalog.h"
#include "tools/habackup/catalog/databases.h"
#include "tools/habackup/health/damage.h"
#include "tools/habackup/task.h"

struct plan {
    struct catalog catalog;
    struct catalog_target target;
    long target_us;    /* of a time: the fraction beyond target.before_s */
    char setting[128]; /* that tells PostgreSQL the target; "" = the end of the archive */
    const struct catalog_backup *backup;
    struct catalog_walk walk;
    struct databases databases; /* empty unless some may be left out */
    struct damage damage;       /* in the files that were restored last */
    uint32_t known_timeline;    /* a drill's, for where a restore would ask; else 0 */
    const char *tablespaces;    /* the directory that takes them; NULL = they go where they were */
    bool is_opened;             /* as in struct recovery */
    bool is_at_end;             /* is_opened: the WAL has no commit after the time */

    /* Around a major upgrade, the backup may need other programs than those of the task. */
    bool accepts_other_major; /* set by a caller that heeds bin_dir */
    char bin_dir[TASK_PATH_MAX];
    bool is_before_upgrade; /* the cluster has had a major upgrade since the backup */
    bool has_live_wal;      /* is_opened, and the member's own WAL continues the archive */
};

/* `target` is latest, a time or an LSN. */
int plan_make(const struct task *task, const char *target, struct plan *p, struct err *err)
    HA_MUST_CHECK;

/* The target lies behind the WAL that can be replayed, as far as names of segments tell. */
bool plan_lacks_wal(const struct plan *p);

/* Names where that WAL ends. */
int plan_refuse_hole(const struct plan *p, struct err *err);

/* The room for the databases that are not left out, and for their replay. */
uint64_t plan_bytes(const struct plan *p);

/* The part of that which allows for the growth of the databases since the backup. */
uint64_t plan_growth_bytes(const struct plan *p);

#endif
