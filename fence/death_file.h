/*
 * death_file.h - where the death certificate of a running agent waits, and who is to get it.
 *
 * The file lies next to the lease page, and only the agent's user can read it. Each run of an agent
 * makes a new one, after it has locked its volume. So a descriptor stays with the run under which
 * it was opened, and whoever gets that lock after reading the file knows that its run is over.
 * That is not true of a copy, so the file names the boot, the inode of the lock, and the address.
 *
 * Memory: the caller's structs. libc only.
 * Errors: without a certificate the others wait for the lease, so only the creation tells why.
 */
#ifndef HA_FENCE_DEATH_FILE_H
#define HA_FENCE_DEATH_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/death.h"
#include "base/err.h"
#include "fence/lease_layout.h"

#define DEATH_FILE_MAGIC UINT64_C(0x3148544452535748) /* "HWSRDTH1"; another layout gets another */
#define DEATH_MEMBERS_MAX 64
#define DEATH_ADDRESS_MAX 48
#define DEATH_PATH_MAX 1024

/* The bytes of the file. */
struct death_record {
    uint64_t magic;
    uint8_t secret[DEATH_SECRET_BYTES];
    char lock[DEATH_PATH_MAX]; /* held by the agent and by every process of its server */
    uint64_t lock_device;
    uint64_t lock_inode;
    char boot_id[LEASE_BOOT_ID_MAX];
    uint64_t has_self; /* 1: `self` was an address of this host; in a container it is not */
    char self[DEATH_ADDRESS_MAX];
    uint32_t port;
    uint32_t n_members;
    char members[DEATH_MEMBERS_MAX][DEATH_ADDRESS_MAX];
};

struct death_file {
    int fd;
    struct death_record record; /* magic 0 = there is no file */
};

/* ---- the agent ---- */

/* Draws the secret of this run, and writes a new file without members. */
int death_file_create(struct death_file *file,
                      const char *lease_path,
                      const char *lock_path,
                      const char *self,
                      uint16_t port,
                      struct err *err) HA_MUST_CHECK;

/* Writes only if they have changed. Does nothing without a file. */
void death_file_set_members(struct death_file *file, const char *const addresses[], size_t n);

/* For an agent that ends in order: it has told the others all that they are to know. */
void death_file_remove(struct death_file *file, const char *lease_path);

/* ---- haguard ---- */

/* A descriptor that closes at exec; -1 and errno if there is no file of this process's user. */
int death_file_open(const char *lease_path);

/* False unless the file is a whole record of this layout, whose texts all end. */
bool death_file_read(int fd, struct death_record *out);

/* False on another boot, or on a host that lacks the address which the record's one had. */
bool death_file_is_of_this_host(const struct death_record *record);

#endif
