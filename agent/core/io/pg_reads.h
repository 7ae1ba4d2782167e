/*
 * pg_reads.h - how the local PostgreSQL serves reads as a standby: HA_STANDBY_READS.
 */
#ifndef HA_CORE_PG_READS_H
#define HA_CORE_PG_READS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/state/state.h"

struct pg_reads_wish {
    uint32_t wait_ms;             /* of a fresh read; 0 = reads are `any` */
    bool has_no_primary;          /* a majority confirms it */
    bool is_cut_off;              /* from a primary that others reach */
    char primary[HA_ADDRESS_MAX]; /* whom it asks; "" = its upstream */
};

#endif
