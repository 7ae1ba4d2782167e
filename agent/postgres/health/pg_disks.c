#include "agent/postgres/health/pg_disks.h"

#include <dirent.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/text.h"

#define OPEN_DIRECTORIES 4
#define BLOCK_BYTES 512

enum use { USE_TABLES, USE_WAL, USE_OTHER };

/* nftw() passes no pointer to its callback. */
static _Thread_local uint64_t lasting_bytes;
static _Thread_local uint64_t temporary_bytes;

static int
count_file(const char *path, const struct stat *st, int type, struct FTW *place)
{
    (void)place;
    if (type == FTW_F) {
        uint64_t *sum = strstr(path, "/pgsql_tmp/") != NULL ? &temporary_bytes : &lasting_bytes;

        *sum += (uint64_t)st->st_blocks * BLOCK_BYTES;
    }
    return 0;
}

static void
count_content(struct outlook_content *content, const char *path, enum use use)
{
    lasting_bytes = temporary_bytes = 0;
    if (nftw(path, count_file, OPEN_DIRECTORIES, FTW_PHYS | FTW_MOUNT) != 0) {
        content->is_known = false;
    }
    const uint64_t found = lasting_bytes + temporary_bytes;

    *(use == USE_WAL ? &content->wal_bytes : &content->table_bytes) += lasting_bytes;
    content->temporary_bytes += temporary_bytes;
    content->other_bytes -= found < content->other_bytes ? found : content->other_bytes;
}

static void
add_directory(struct pg_disks_job *job, const char *name, const char *path, enum use use)
{
    struct statvfs fs;
    struct stat st;
    size_t i = 0;

    if (stat(path, &st) != 0 || statvfs(path, &fs) != 0 || fs.f_blocks == 0) {
        return;
    }
    while (i < job->n && job->rooms[i].device != st.st_dev) {
        i++;
    }
    if (i == OUTLOOK_DISKS_MAX) {
        return;
    }
    struct outlook_room *room = &job->rooms[i];

    if (i == job->n) {
        *room = (struct outlook_room){
            .device = st.st_dev,
            .total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize,
            .free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize,
            .used_bytes = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize,
            .total_inodes = fs.f_files,
            .free_inodes = fs.f_favail,
        };
        (void)text_copy(room->name, sizeof room->name, name);
        job->contents[job->n++] = (struct outlook_content){.is_known = job->wants_content,
                                                           .other_bytes = room->used_bytes};
    }
    room->has_wal = room->has_wal || use == USE_WAL;
    if (job->wants_content && use != USE_OTHER) {
        count_content(&job->contents[i], path, use);
    }
}

void
pg_disks_measure(struct pg_disks_job *job)
{
    char path[PATH_MAX];
    const struct dirent *entry;

    job->n = 0;
    (void)snprintf(path, sizeof path, "%s/base/.", job->pgdata);
    add_directory(job, "data", path, USE_TABLES);
    (void)snprintf(path, sizeof path, "%s/pg_wal/.", job->pgdata);
    add_directory(job, "wal", path, USE_WAL);
    add_directory(job, "state", job->state_dir, USE_OTHER);
    (void)snprintf(path, sizeof path, "%s/pg_tblspc", job->pgdata);
    DIR *dir = opendir(path);

    if (dir == NULL) {
        return;
    }
    while ((entry = readdir(dir)) != NULL) {
        if (entry->d_name[strspn(entry->d_name, "0123456789")] == '\0') {
            char name[OUTLOOK_NAME_MAX];

            (void)snprintf(name, sizeof name, "tablespace_%.20s", entry->d_name);
            (void)snprintf(path, sizeof path, "%s/pg_tblspc/%.20s/.", job->pgdata, entry->d_name);
            add_directory(job, name, path, USE_TABLES);
        }
    }
    (void)closedir(dir);
}
