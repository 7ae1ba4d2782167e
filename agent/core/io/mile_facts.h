/*
 * mile_facts.h - the work on pg_wal for the last mile: the core asks, agent/postgres does it.
 *
 * One job at a time, each with exactly one result. Decision 47.
 *
 * Memory: `bytes` is borrowed for the call.
 */
#ifndef HA_CORE_MILE_FACTS_H
#define HA_CORE_MILE_FACTS_H

#include <stdbool.h>
#include <stdint.h>

/* Leases and statuses share the connection, and wait behind one piece at most. */
#define MILE_PIECE_MAX (512 * 1024)

#define MILE_MS_MAX 60000                  /* of HA_LAST_MILE_MS */
#define MILE_BYTES_ANY (UINT64_C(1) << 50) /* HA_LAST_MILE is not set */

/* A write that has not begun so long after it was asked for is left out. */
#define MILE_WRITE_BEGINS_MS 1000

enum mile_job_kind {
    MILE_JOB_NONE = 0,
    MILE_JOB_MEASURE, /* where the last whole record ends */
    MILE_JOB_READ,    /* a piece, which is synced first */
    MILE_JOB_WRITE,   /* a piece, into the WAL of a running standby, synced */
    MILE_JOB_VERIFY,  /* how far a recovery would get */
    MILE_JOB_DIGEST,  /* of the last records before a position */
    MILE_JOB_TAIL,    /* where the whole records of a standby's WAL end */
    MILE_JOB_VOID,    /* lets recovery give up the record at a fork, if that record is torn */
    MILE_JOB_STORED,  /* as MEASURE, beside a standby that replays */
};

struct mile_job {
    uint8_t kind; /* enum mile_job_kind */
    uint32_t timeline;
    uint32_t later_timeline; /* DIGEST: its first segment may be the only file with that place */
    /* READ, WRITE: the standby has the WAL up to here. Otherwise a record begins here. */
    uint64_t from_lsn;
    /* MEASURE: all up to here was flushed, or 0. READ: no further. WRITE: where the piece ends.
     * DIGEST, TAIL: the position. */
    uint64_t to_lsn;
    bool is_last; /* WRITE: recovery is woken afterwards */
    const uint8_t
        *bytes; /* WRITE: those of from_lsn's page before it must equal the standby's own */
    uint32_t len;
};

struct mile_result {
    int rc;
    uint64_t end_lsn;     /* of the WAL, or of the piece */
    uint64_t torn_lsn;    /* MEASURE, VERIFY: pages of a torn last record reach up to here */
    const uint8_t *bytes; /* READ */
    uint32_t len;
    uint32_t crc; /* DIGEST: 0 = the records cannot be read */
};

/* Equal WAL has equal digests at a position. */
struct wal_digest {
    uint64_t lsn; /* 0 = there is none */
    uint32_t timeline;
    uint32_t crc;     /* 0 = the records cannot be read */
    bool is_question; /* in a status: the others are to answer with theirs */
};

#endif
