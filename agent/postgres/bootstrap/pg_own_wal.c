#include "agent/postgres/bootstrap/pg_own_wal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/datadir/pg_file.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/pg_state.h"

#define AT_ONCE 16
#define NAME_LEN (PG_SEGMENT_NAME_MAX - 1)

struct dirs {
    char wal_path[PG_PATH_MAX + 48];
    int wal;
    int side;
};

static const char *
name_of(const struct pg_own_wal *wal, size_t i, char out[PG_SEGMENT_NAME_MAX])
{
    memcpy(out, wal->names + i * NAME_LEN, NAME_LEN);
    out[NAME_LEN] = '\0';
    return out;
}

void
pg_own_wal_list(struct pg_own_wal *wal, const char *names, uint32_t segment_bytes)
{
    const size_t len = strspn(names, "0123456789ABCDEF");

    if (names[len] == '\0' && len % NAME_LEN == 0 && segment_bytes != 0) {
        wal->names = strdup(names);
        wal->segment_bytes = segment_bytes;
    }
}

void
pg_own_wal_fork(struct pg_own_wal *wal, uint32_t timeline, uint64_t lsn)
{
    if (wal->names == NULL) {
        return;
    }
    pg_segment_name(timeline, lsn, wal->segment_bytes, wal->fork);
    for (const char *at = wal->names + wal->end * NAME_LEN;
         *at != '\0' && strncmp(at, wal->fork, NAME_LEN) < 0;
         at += NAME_LEN) {
        wal->end++;
    }
    wal->first = wal->end;
}

/* One that cannot be opened is -1, and every call with it fails. */
static void
dirs_open(const struct postgres *pg, struct dirs *d)
{
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    (void)snprintf(d->wal_path, sizeof d->wal_path, "%s/pg_wal", p.old_data);
    d->wal = pg_file_open_dir(d->wal_path, pg->config.uid);
    d->side = -1;
    const int parent = pg_file_open_dir(p.old, pg->config.uid);

    if (parent >= 0) {
        (void)mkdirat(parent, PG_OWN_WAL_DIR, 0700);
        d->side = openat(parent, PG_OWN_WAL_DIR, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        (void)close(parent);
    }
}

static void
dirs_close(const struct dirs *d)
{
    if (d->wal >= 0) {
        (void)close(d->wal);
    }
    if (d->side >= 0) {
        (void)close(d->side);
    }
}

static bool
is_whole(int dir, const struct pg_own_wal *wal, const char *name)
{
    struct stat st;

    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode) &&
           st.st_size == (off_t)wal->segment_bytes;
}

static bool
save_one(const struct dirs *d, const struct pg_own_wal *wal, const char *name)
{
    return is_whole(d->wal, wal, name) && linkat(d->wal, name, d->side, name, 0) == 0;
}

void
pg_own_wal_save(const struct postgres *pg, struct pg_own_wal *wal, bool *is_done)
{
    char name[PG_SEGMENT_NAME_MAX];
    struct dirs d;

    dirs_open(pg, &d);
    *is_done = false;
    for (unsigned i = 0; i < AT_ONCE && !*is_done; i++) {
        *is_done = wal->first == 0 || !save_one(&d, wal, name_of(wal, wal->first - 1, name));
        wal->first -= !*is_done;
    }
    dirs_close(&d);
}

/* Newer minor versions of pg_rewind leave the last few where they are. If the source lists them
 * after all, and then removes one, pg_rewind has cut that one short. */
int
pg_own_wal_restore(const struct postgres *pg,
                   struct pg_own_wal *wal,
                   bool *is_done,
                   struct err *err)
{
    char name[PG_SEGMENT_NAME_MAX];
    struct dirs d;
    int rc = HA_OK;

    *is_done = wal->first == wal->end;
    if (*is_done) {
        return HA_OK;
    }
    dirs_open(pg, &d);
    for (unsigned i = 0; i < AT_ONCE && wal->first < wal->end && rc == HA_OK; i++) {
        if (is_whole(d.side, wal, name_of(wal, wal->first++, name)) &&
            linkat(d.side, name, d.wal, name, 0) != 0 && errno != EEXIST) {
            rc = pg_side_fail(err, "putting back", name);
        }
    }
    dirs_close(&d);
    return rc == HA_OK && wal->first == wal->end ? pg_side_sync(d.wal_path, err) : rc;
}

void
pg_own_wal_setting(const struct pg_own_wal *wal, char out[PG_OWN_WAL_SETTING_MAX])
{
    char first[PG_SEGMENT_NAME_MAX] = "000000000000000000000000";
    const char *end = wal == NULL ? "FFFFFFFFFFFFFFFFFFFFFFFF" : first;

    if (wal != NULL && wal->first < wal->end) {
        (void)name_of(wal, wal->first, first);
        end = wal->fork;
    }
    (void)snprintf(out, PG_OWN_WAL_SETTING_MAX, " -c hawser.has_wal=%s-%s", first, end);
}
