/*
 * fork.h - where the WAL of a data directory leaves the cluster's history, and which segments
 * have what comes after that.
 */
#ifndef HA_HABACKUP_FORK_H
#define HA_HABACKUP_FORK_H

#include <stddef.h>
#include <stdint.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/err.h"
#include "tools/habackup/task.h"

struct fork_segment {
    uint64_t lsn;
    uint32_t timeline;
    char name[PG_SEGMENT_NAME_MAX];
};

struct fork {
    uint64_t lsn;           /* UINT64_MAX = the data have not left the history */
    uint32_t timeline;      /* the newest one of the data */
    uint32_t next_timeline; /* on which the cluster went on from there; 0 = it stayed on its own */
    uint32_t segment_bytes;
    struct fork_segment *segments; /* in order, from the one with `lsn` on; some may be missing */
    size_t n_segments;
};

/* Compares task->pgdata with the cluster's task->sysid, task->timeline and task->history. The
 * data have left it at `most_lsn` at the latest. The caller frees out->segments. */
int fork_find(const struct task *task, uint64_t most_lsn, struct fork *out, struct err *err)
    HA_MUST_CHECK;

#endif
