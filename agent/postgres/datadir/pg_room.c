#include "agent/postgres/datadir/pg_room.h"

#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/path.h"
#include "base/require.h"

#define STAT_BLOCK 512

void
pg_room_add(struct pg_room *room, const char *path, uint64_t bytes)
{
    struct pg_room_disk *disk = room->disks;
    struct stat st;

    if (stat(path, &st) != 0) {
        return;
    }
    while (disk < room->disks + room->n && disk->dev != st.st_dev) {
        disk++;
    }
    if (disk == room->disks + room->n) {
        REQUIRE(room->n < PG_ROOM_DISKS_MAX, "a copy has fewer tablespaces");
        room->n++;
        disk->dev = st.st_dev;
        disk->bytes = 0;
        (void)PATH_FORMAT(disk->path, "%s", path);
    }
    disk->bytes += bytes;
}

uint64_t
pg_room_missing(const struct pg_room_disk *disk)
{
    struct statvfs fs;
    uint64_t free_bytes;

    if (statvfs(disk->path, &fs) != 0) {
        return 0;
    }
    free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    return free_bytes >= disk->bytes ? 0 : disk->bytes - free_bytes;
}

const struct pg_room_disk *
pg_room_lacks(const struct pg_room *room)
{
    for (size_t i = 0; i < room->n; i++) {
        if (pg_room_missing(&room->disks[i]) != 0) {
            return &room->disks[i];
        }
    }
    return NULL;
}

/* nftw() hands nothing on to its callback. */
static _Thread_local uint64_t sum;

static int
add_entry(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)path;
    (void)ftw;
    sum += type == FTW_NS ? 0 : (uint64_t)st->st_blocks * STAT_BLOCK;
    return 0;
}

uint64_t
pg_room_of_tree(const char *path, dev_t dev)
{
    struct stat st;

    sum = 0;
    if (stat(path, &st) == 0 && st.st_dev == dev) {
        (void)nftw(path, add_entry, 32, FTW_PHYS | FTW_MOUNT);
    }
    return sum;
}
