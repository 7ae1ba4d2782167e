#include "agent/postgres/replication/pg_slots_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_slot_name.h"
#include "base/system/small_file.h"

/* Of ReplicationSlotOnDisk in PostgreSQL 13 to 19. */
#define MAGIC 0x1051CA1U
#define PERSISTENCY_AT 84 /* 0 = RS_PERSISTENT */
#define RESTART_AT 96
#define INVALIDATED_AT 104 /* a position before 16, and then a cause with zeroed padding */
#define BYTES 112

bool
slot_file_read(const char *pgdata, const char *name, struct slot_file *out)
{
    char path[PG_PATH_MAX + PG_SLOT_NAME_MAX + 32];
    char bytes[BYTES + 1];
    uint32_t magic;
    uint32_t persistency;
    uint64_t invalidated;

    (void)snprintf(path, sizeof path, "%s/pg_replslot/%s/state", pgdata, name);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

    if (small_file_read_fd(fd, bytes, sizeof bytes) != BYTES) {
        return false;
    }
    memcpy(&magic, bytes, sizeof magic);
    memcpy(&persistency, bytes + PERSISTENCY_AT, sizeof persistency);
    memcpy(&out->restart_lsn, bytes + RESTART_AT, sizeof out->restart_lsn);
    memcpy(&invalidated, bytes + INVALIDATED_AT, sizeof invalidated);
    out->is_persistent = persistency == 0;
    out->is_invalidated = invalidated != 0;
    return magic == MAGIC;
}
