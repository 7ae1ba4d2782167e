#include "agent/postgres/server/pg_pipe.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"

/* Open for writing too: so it never ends, and no writer waits for a reader. */
int
pg_pipe_open(struct postgres *pg,
             const char *path,
             const struct pg_reader_spec *spec,
             struct pg_reader *reader,
             struct err *err)
{
    int fd;

    (void)unlink(path);
    fd = mkfifo(path, 0600) == 0 ? open(path, O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (fd >= 0 &&
        (geteuid() != 0 || (fchown(fd, 0, pg->config.gid) == 0 && fchmod(fd, 0620) == 0)) &&
        pg_reader_open(reader, pg->config.loop, fd, spec) == 0) {
        return HA_OK;
    }
    const int rc = pg_file_fail(err, path);

    if (fd >= 0) {
        (void)close(fd);
    }
    return rc;
}

static void
on_handle_closed(uv_handle_t *handle)
{
    pg_close_release(handle->data);
}

void
pg_pipe_close(struct postgres *pg, struct pg_reader *reader)
{
    for (unsigned i = 0; i < PG_READER_HANDLES; i++) {
        pg_close_hold(pg);
    }
    pg_reader_close(reader, on_handle_closed, pg);
}
