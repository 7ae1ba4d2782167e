/*
 * pg_machine.h - how much memory and disk a server may count on.
 *
 * Threads: any. Blocks for as long as a file system does: not for the loop of a running server.
 */
#ifndef HA_POSTGRES_PG_MACHINE_H
#define HA_POSTGRES_PG_MACHINE_H

#include <stdint.h>

/* The machine's memory, or the lowest limit of this process's control groups; 0 = unreadable. */
uint64_t pg_machine_memory_mb(void);

/* The whole size of the file system at that path; 0 = unknown. */
uint64_t pg_machine_disk_mb(const char *path);

#endif
