/*
 * backup_record.h - what the cluster knows of its backups.
 *
 * There is one job at a time. See decision 41.
 *
 * Memory: plain data; zeroed, it says that there never was a backup.
 */
#ifndef HA_CORE_BACKUP_RECORD_H
#define HA_CORE_BACKUP_RECORD_H

#include "store/state/state.h"

#define BACKUP_TEXT_MAX 320
#define BACKUP_PATH_MAX 256
#define BACKUP_NOTE "backup" /* of the versions of the document that change only the record */

/* The document has these numbers. */
enum backup_kind {
    BACKUP_NONE = 0,
    BACKUP_INIT, /* prepares the repository, and makes a full backup */
    BACKUP_FULL,
    BACKUP_INCR,
    BACKUP_VERIFY,
    BACKUP_DRILL,
    BACKUP_KIND_COUNT,
};

/* Each has its latest result. */
enum backup_topic { TOPIC_BACKUP = 0, TOPIC_VERIFY, TOPIC_DRILL, TOPIC_COUNT };

struct backup_job {
    int64_t number;  /* stays when it has ended */
    int64_t kind;    /* enum backup_kind */
    int64_t attempt; /* grows whenever any job is given to a member */
    int64_t needs_primary;
    int64_t is_unasked; /* a drill of the default schedule, which is skipped without room */
    char runner[HA_ADDRESS_MAX]; /* "" = it waits for the primary to choose one */

    /* Of the primary that has chosen: */
    int64_t begun_s;
    int64_t reign;
    int64_t sysid;
    char primary[HA_ADDRESS_MAX];
    char pgdata[BACKUP_PATH_MAX];
    char run_dir[BACKUP_PATH_MAX];
};

struct backup_result {
    int64_t job; /* 0 = there is none yet */
    int64_t attempt;
    int64_t ended_s;
    int64_t n_failures; /* in a row; 0 = this one is good */
    int64_t good_s;     /* when the last good one began; 0 = never */
    int64_t is_skipped;
    char node[HA_NAME_MAX];
    char text[BACKUP_TEXT_MAX];
};

struct backup_record {
    int64_t repository; /* a checksum of the primary's HA_BACKUP; 0 = it has none */
    int64_t since_s;
    int64_t sysid;  /* of the system that the repository has a backup of */
    int64_t full_s; /* when the last full backup began */
    int64_t reign;  /* of the last good backup */
    int64_t max_age_s;
    int64_t is_restore_ignored;
    char origin[BACKUP_TEXT_MAX];       /* of a cluster that was restored */
    char drill_address[HA_ADDRESS_MAX]; /* of the member that was named for drills; "" = none */
    char unrestorable[BACKUP_TEXT_MAX]; /* the databases that a drill could not load; "" = none */

    /* The range that can be restored. */
    int64_t from_s;    /* 0 = not known */
    int64_t until_s;   /* where a hole follows the newest backup; 0 = none does */
    int64_t stalled_s; /* since when WAL waits for a repository that fails; 0 = none does */

    /* Until the next good backup: the WAL before this position may be left out of the archive. */
    int64_t drop_mb; /* 0 = nobody has agreed to that */
    int64_t drop_timeline;

    /* Of the last primary that has reported a hole in the archive, also without HA_BACKUP; 0 = no
     * hole is known. */
    int64_t hole_timeline;

    struct backup_job job;
    struct backup_result results[TOPIC_COUNT];
};

/* The end of the range that can be restored; 0 = the present. */
int64_t backup_range_end_s(const struct backup_record *r);

/* A check has failed, or a drill that no good check has followed. Any backup may be the last good
 * one then. */
bool backup_is_doubted(const struct backup_record *r);

/* "init", "full", "incr", "verify", "drill"; "" for any other number. */
const char *backup_kind_name(int64_t kind);

enum backup_topic backup_topic_of(int64_t kind);

/* "backup", "verify" or "drill". */
const char *backup_topic_name(enum backup_topic topic);

/* Copies what fits, in printable ASCII, and fills the rest with zeroes. */
void backup_text_copy(char *out, size_t size, const char *text);

#endif
