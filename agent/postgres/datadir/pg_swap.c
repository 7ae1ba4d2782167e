#include "agent/postgres/datadir/pg_swap.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/datadir/pg_dirs.h"
#include "agent/postgres/datadir/pg_place.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/datadir/pg_swap_old.h"
#include "agent/postgres/process/pg_job.h"
#include "base/path.h"

#define DISCARD_PAUSE_MS 20

/* A side directory's data take PGDATA's place. */
static int
move_in(struct postgres *pg, bool is_inside, const char *from, struct err *err)
{
    const char *const pgdata = pg->config.pgdata;
    char parent[PG_PATH_MAX];

    if (access(from, F_OK) != 0) {
        return HA_OK; /* done before a crash */
    }
    REQUIRE(!pg->sees_server, "no server runs while data take PGDATA's place");
    pg_log(pg, LOG_LEVEL_INFO, "swap", "moving %s to %s", from, pgdata);
    if (is_inside) {
        if ((geteuid() == 0 && lchown(pgdata, pg->config.uid, pg->config.gid) != 0) ||
            fchmodat(AT_FDCWD, pgdata, 0700, AT_SYMLINK_NOFOLLOW) != 0) {
            return pg_side_fail(err, "chown", pgdata);
        }
        return pg_side_move_entries(from, pgdata, err);
    }
    pg_side_parent(pgdata, parent);
    if (rename(from, pgdata) != 0) {
        return pg_side_fail(err, "rename", from);
    }
    return pg_side_sync(parent, err);
}

/* The new data are in place: what they replaced, if anything, waits until they stream. */
static int
finish_pending(struct postgres *pg,
               const struct pg_side_paths *p,
               enum pg_side_mark mark,
               struct err *err)
{
    if (mark == MARK_WHOLE) {
        TRY(pg_side_move_out(pg, p, "making", err));
        TRY(pg_side_mark_write(pg, p->fresh, "moving", err));
    }
    TRY(move_in(pg, p->is_inside, p->fresh_data, err));
    return access(p->old, F_OK) == 0 ? pg_side_keep(pg, p, err) : HA_OK;
}

static int
refuse_foreign(const char *side, struct err *err)
{
    return err_set(err,
                   HA_EREFUSED,
                   "the agent needs the path %s, but something else is already there. Move it away",
                   side);
}

int
pg_swap_check_sides(const struct postgres *pg, struct err *err)
{
    char older[PG_PATH_MAX + 32];
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    if (pg_side_mark_read(p.fresh) == MARK_FOREIGN) {
        return refuse_foreign(p.fresh, err);
    }
    for (unsigned i = 1; i == 1 || i <= pg->config.variables.keep_old; i++) {
        (void)PATH_FORMAT(older, "%s.%u", p.old, i);
        if (pg_side_mark_read(older) == MARK_FOREIGN) {
            return refuse_foreign(older, err);
        }
    }
    return pg_side_mark_read(p.old) == MARK_FOREIGN ? refuse_foreign(p.old, err) : HA_OK;
}

/* Goes on where a crash may have cut a swap or a rewind short. */
static int
finish(struct postgres *pg, const struct pg_side_paths *p, struct err *err)
{
    const enum pg_side_mark fresh = pg_side_mark_read(p->fresh);
    const enum pg_side_mark old = pg_side_mark_read(p->old);

    if (fresh == MARK_FOREIGN || old == MARK_FOREIGN) {
        return refuse_foreign(fresh == MARK_FOREIGN ? p->fresh : p->old, err);
    }
    if (fresh == MARK_WHOLE || fresh == MARK_MOVING) {
        return finish_pending(pg, p, fresh, err);
    }
    if (old == MARK_ASIDE || old == MARK_REWOUND) {
        return move_in(pg, p->is_inside, p->old_data, err);
    }
    return HA_OK;
}

static int
check_no_discard(struct pg_job *job, void *data)
{
    (void)data;
    return job->pg->jobs[PG_JOB_DISCARD] == NULL ? HA_OK : HA_EBUSY;
}

int
pg_swap_tidy(struct pg_job *job)
{
    struct pg_side_paths p;

    /* No removal of old data begins beside this job, but one may be under way. */
    while (pg_job_on_loop(job, check_no_discard, NULL) != HA_OK) {
        TRY(pg_job_pause(job, DISCARD_PAUSE_MS));
    }
    pg_swap_unlink(job->pg);
    pg_side_paths(job->pg, &p);
    const enum pg_side_mark fresh = pg_side_mark_read(p.fresh);

    TRY(finish(job->pg, &p, &job->err));
    return pg_swap_remove_rest(job, fresh == MARK_WHOLE || fresh == MARK_MOVING);
}

/* --- a data directory is rewound where nobody can start it --- */

int
pg_swap_aside(struct postgres *pg, struct err *err)
{
    struct pg_side_paths p;
    int rc;

    pg_side_paths(pg, &p);
    rc = pg_side_move_out(pg, &p, "aside", err);
    if (rc != HA_OK && pg_side_mark_read(p.old) == MARK_ASIDE) {
        (void)move_in(pg, p.is_inside, p.old_data, NULL); /* else the next pg_swap_tidy() does */
    }
    return rc == HA_OK ? pg_side_mark_write(pg, p.old, "rewinding", err) : rc;
}

int
pg_swap_aside_done(struct postgres *pg, struct err *err)
{
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    TRY(pg_side_take_out_sources(p.old_data, err));
    TRY(pg_side_sync(p.old_data, err));
    return pg_side_mark_write(pg, p.old, "rewound", err);
}

/* The directories above PGDATA, as the first start on a new volume needs them. */
static int
make_parents(const struct postgres *pg, struct err *err)
{
    char path[PG_PATH_MAX];

    (void)PATH_FORMAT(path, "%s", pg->config.pgdata);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(path, 0755) == 0) {
            if (geteuid() == 0 && lchown(path, pg->config.uid, pg->config.gid) != 0) {
                return pg_side_fail(err, "chown", path);
            }
        } else if (errno != EEXIST) {
            return pg_side_fail(err, "mkdir", path);
        }
        *slash = '/';
    }
    return HA_OK;
}

void
pg_swap_adopt_volume(struct postgres *pg)
{
    char path[PG_PATH_MAX + 16];
    struct stat st;

    (void)PATH_FORMAT(path, "%s/lost+found", pg->config.pgdata);
    if (geteuid() == 0 && lstat(path, &st) == 0 && S_ISDIR(st.st_mode) &&
        st.st_uid != pg->config.uid) {
        const int rc = lchown(path, pg->config.uid, pg->config.gid);

        pg_log(pg,
               rc == 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
               "volume",
               "%s: %s",
               path,
               rc == 0 ? "changed the owner to PostgreSQL's user, so that base backups succeed"
                       : strerror(errno));
    }
}

int
pg_swap_prepare(struct postgres *pg, struct err *err)
{
    struct pg_side_paths p;
    struct stat st;

    /* A link that was there at the agent's start has been resolved. */
    if (lstat(pg->config.pgdata, &st) == 0 && S_ISLNK(st.st_mode)) {
        return err_set(err,
                       HA_EREFUSED,
                       "%s has become a symbolic link. If you created the link, restart the agent. "
                       "Otherwise remove the link",
                       pg->config.pgdata);
    }
    TRY(pg_dirs_check_above(pg, err));
    TRY(make_parents(pg, err));
    pg_side_paths(pg, &p);
    if (!pg_side_is_empty(pg->config.pgdata)) {
        TRY(pg_side_check_old(&p, err)); /* before hours of copying, not after */
    }
    if (p.is_inside && mkdir(pg->config.pgdata, 0700) != 0 && errno != EEXIST) {
        return pg_side_fail(err, "mkdir", pg->config.pgdata);
    }
    /* PostgreSQL's user must get to the side directory through PGDATA. */
    if (p.is_inside && geteuid() == 0 &&
        lchown(pg->config.pgdata, pg->config.uid, pg->config.gid) != 0) {
        return pg_side_fail(err, "chown", pg->config.pgdata);
    }
    return pg_side_make(pg, p.fresh, "making", err);
}

bool
pg_swap_link(const struct postgres *pg)
{
    const char *const pgdata = pg->config.pgdata;
    char target[PG_PATH_MAX + 16];
    struct pg_side_paths p;

    pg_side_paths(pg, &p);
    /* After a crash, an operator's link would be followed through this one. */
    if (p.is_inside || pg->real_pgdata[0] != '\0') {
        return false;
    }
    (void)PATH_FORMAT(target, "%s" PG_PLACE_INIT_LINK, pgdata);
    return (rmdir(pgdata) == 0 || errno == ENOENT) && symlink(target, pgdata) == 0;
}

void
pg_swap_unlink(const struct postgres *pg)
{
    if (pg_place_is_init_link(pg->config.pgdata)) {
        (void)unlink(pg->config.pgdata);
    }
}

int
pg_swap_mark_whole(struct postgres *pg, struct err *err)
{
    struct pg_side_paths p;

    REQUIRE(!pg->sees_server, "nothing writes whole data");
    pg_side_paths(pg, &p);
    TRY(pg_side_take_out_sources(p.fresh_data, err));
    TRY(pg_side_sync(p.fresh_data, err));
    TRY(pg_side_sync(p.fresh, err));
    return pg_side_mark_write(pg, p.fresh, "whole", err);
}
