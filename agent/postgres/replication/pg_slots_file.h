/*
 * pg_slots_file.h - what the file of a replication slot says, as of the last checkpoint.
 */
#ifndef HA_POSTGRES_PG_SLOTS_FILE_H
#define HA_POSTGRES_PG_SLOTS_FILE_H

#include <stdbool.h>
#include <stdint.h>

struct slot_file {
    bool is_persistent; /* a server that was killed leaves its temporary slots on the disk */
    bool is_invalidated;
    uint64_t restart_lsn; /* 0 = it reserves nothing */
};

/* False if there is no such slot, or its file is not understood. */
bool slot_file_read(const char *pgdata, const char *name, struct slot_file *out);

#endif
