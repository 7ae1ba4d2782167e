/*
 * own_wal.h - how far the WAL on the disk of a primary that has stopped goes.
 */
#ifndef HA_CORE_OWN_WAL_H
#define HA_CORE_OWN_WAL_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/message.h"
#include "agent/core/io/pg_facts.h"

/* A crash may have torn a last record, of which standbys have the first pages. */
struct own_wal {
    uint64_t end_lsn;
    uint64_t torn_lsn;
};

/* Where the offer does not say how far a torn record goes, the record may have any length. */
static inline struct own_wal
own_wal_of_offer(const struct mile_offer *offer, uint64_t end_lsn)
{
    return (struct own_wal){end_lsn, offer->torn_lsn != 0 ? offer->torn_lsn : UINT64_MAX};
}

/* A position that was once flushed is missing from that WAL. */
static inline bool
own_wal_lacks(struct own_wal own, uint64_t lsn)
{
    return lsn > own.end_lsn &&
           (pg_lsn_ends_record(lsn) || lsn - lsn % PG_LSN_PAGE_BYTES > own.torn_lsn);
}

#endif
