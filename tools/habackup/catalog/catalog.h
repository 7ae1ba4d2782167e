/*
 * catalog.h - what a repository holds of one cluster, and what can be restored from it.
 *
 * Pure, and fit for hostile input. A major upgrade begins a new archive, so the WAL of a catalog
 * is that of one system, and only the backups of that system can be chosen.
 *
 * Memory: a zeroed catalog is empty; catalog_free() releases it.
 */
#ifndef HA_HABACKUP_CATALOG_H
#define HA_HABACKUP_CATALOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "tools/habackup/backup/cause.h"

#define CATALOG_NAME_MAX 48
#define CATALOG_TIMELINES_MAX 4096
#define CATALOG_TRIAL "hawser-trial-"  /* begins the name of a stanza of trial.h */
#define CATALOG_BLOCKS "hawser-blocks" /* the annotation of a backup with block increments */
#define CATALOG_STACK "hawser-stack"   /* the annotation with the name of the cluster's stack */
#define CATALOG_STACK_MAX 64

struct catalog_name {
    char text[CATALOG_NAME_MAX];
};

struct catalog_backup {
    char label[CATALOG_NAME_MAX];
    char type[8];                   /* full, diff or incr */
    char archive[CATALOG_NAME_MAX]; /* the same for all backups of one system */
    unsigned major;
    uint32_t timeline;
    uint32_t segment_bytes;
    uint64_t start_lsn;
    uint64_t stop_lsn;
    int64_t start_s;
    int64_t stop_s;
    uint64_t data_bytes;
    uint64_t stored_bytes; /* what this backup has added to the repository */
    bool has_bad_pages;
    bool has_blocks;
    bool is_encrypted;
    bool is_in_plain_part; /* see plain.h */
};

struct catalog_segment {
    uint32_t timeline;
    uint64_t lsn; /* where it begins */
};

/* A timeline of the history, and where it begins. */
struct catalog_fork {
    uint32_t timeline;
    uint64_t lsn;
};

/* pgBackRest's codes for the state of a stanza. */
enum catalog_status { CATALOG_OK = 0, CATALOG_MISSING, CATALOG_NO_BACKUP, CATALOG_REMAINS };

struct catalog {
    char cluster[CATALOG_NAME_MAX];
    struct catalog_backup *backups; /* oldest first */
    size_t n_backups;
    unsigned major; /* of the cluster's newest system, which may have no backup yet */
    unsigned first_major;
    char stack[CATALOG_STACK_MAX]; /* of the newest backup that has one; "" = not known */
    int64_t initdb_s; /* when its first system was initialized; a restore keeps that time */
    int status;       /* enum catalog_status, or another number */
    enum cause cause; /* why it cannot be read */

    bool has_plain_part; /* which may have only remains */
    /* The archive that begins in that part and continues in the encrypted one, or "". It is the
     * first archive there, whatever its number is here. */
    char shared_archive[CATALOG_NAME_MAX];

    char archive[CATALOG_NAME_MAX];
    uint32_t segment_bytes;
    struct catalog_segment *segments; /* by position, then timeline */
    size_t n_segments;
    uint32_t newest_timeline; /* of which there is a segment */

    struct catalog_fork history[CATALOG_TIMELINES_MAX]; /* newest first */
    size_t n_history;
};

/* Where recovery stops. */
struct catalog_target {
    int64_t before_s; /* a backup must have ended before this second */
    uint64_t lsn;     /* and not after this position */
    bool needs_good_pages;
};

#define CATALOG_LATEST ((struct catalog_target){INT64_MAX, UINT64_MAX, false})

/* What lies between a backup and the end of the archive. */
struct catalog_walk {
    uint64_t n_segments;
    uint64_t end_lsn; /* of the WAL that can be replayed */
    bool has_hole;
    char missing[CATALOG_NAME_MAX]; /* the segment that begins at end_lsn */
};

/* Takes pgBackRest's `info` as JSON. With a `cluster` of "" it must have exactly one. */
int catalog_read_backups(struct catalog *c, const char *info, const char *cluster, struct err *err)
    HA_MUST_CHECK;

/* Adds the backups of the unencrypted part. `c` may be a catalog that could not be read. */
void catalog_add_plain_part(struct catalog *c, const struct catalog *plain);

/* Whether that part has files of the archive that catalog_read_segments() has chosen. */
bool catalog_has_wal_in(const struct catalog *c, bool is_plain_part);

/* The other clusters of the same descent: a restore keeps the system identifier, and a cluster
 * that was upgraded has two. Returns their number; `out` is to be freed. */
size_t catalog_relatives(const char *info, const char *cluster, struct catalog_name **out);

/* All clusters of the repository. Returns their number; `out` is to be freed. */
size_t catalog_clusters(const char *info, struct catalog_name **out);

/* Takes the paths of the archive that `of` belongs to, one a line. */
void catalog_read_segments(struct catalog *c, const struct catalog_backup *of, const char *paths);

/* Takes the text of that timeline's history file; "" = it has none. */
int catalog_read_history(struct catalog *c, uint32_t timeline, const char *text, struct err *err)
    HA_MUST_CHECK;

/* False for a backup of another system, or of WAL that a failover has given up. */
bool catalog_is_ancestor(const struct catalog *c, const struct catalog_backup *backup);

/* False for a segment that recovery along the history does not read. */
bool catalog_is_in_history(const struct catalog *c, const struct catalog_segment *segment);

/* The newest backup that ends before the target, or NULL. Its archive is the one to read: LSNs go
 * on rising through a major upgrade. */
const struct catalog_backup *catalog_before(const struct catalog *c, struct catalog_target target);

/* The oldest backup of that major version or a later one, or NULL. */
const struct catalog_backup *catalog_first_of(const struct catalog *c, unsigned major);

/* The newest ancestor from which recovery can stop at the target, or NULL. */
const struct catalog_backup *catalog_choose(const struct catalog *c, struct catalog_target target);

/* Follows the history from an ancestor. The archive must reach `until_lsn`, which may be 0. */
struct catalog_walk
catalog_walk(const struct catalog *c, const struct catalog_backup *from, uint64_t until_lsn);

/* The name of the segment that has that position. */
void catalog_segment_name(const struct catalog *c,
                          uint32_t timeline,
                          uint64_t lsn,
                          char out[CATALOG_NAME_MAX]);

/* The name of the history's segment that ends at that position. */
void catalog_name_before(const struct catalog *c, uint64_t end_lsn, char out[CATALOG_NAME_MAX]);

/* NULL if the timeline has none. */
const struct catalog_segment *catalog_last_segment(const struct catalog *c, uint32_t timeline);

void catalog_free(struct catalog *c);

/* pgBackRest's `info` as JSON, to be released; or NULL. */
struct json_t *catalog_parse_info(const char *info);

#endif
