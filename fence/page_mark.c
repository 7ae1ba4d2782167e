#include "fence/page_mark.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The text behind the mark in that file; "" where there is none. It is read, not mapped: a file
 * that is being replaced may become shorter meanwhile. */
static int
find_mark(const char *path, const char *mark, char *out, size_t size, struct err *err)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat st;
    char *bytes = NULL;
    ssize_t len = -1;

    out[0] = '\0';
    if (fd >= 0 && fstat(fd, &st) == 0 && (bytes = calloc(1, (size_t)st.st_size + 1)) != NULL) {
        len = read(fd, bytes, (size_t)st.st_size);
    }
    if (len < 0) {
        (void)err_set(err, HA_EIO, "cannot read %s: %s", path, strerror(errno));
    } else {
        const char *found = memmem(bytes, (size_t)len, mark, strlen(mark));

        (void)snprintf(out, size, "%s", found == NULL ? "" : found + strlen(mark));
    }
    free(bytes);
    if (fd >= 0) {
        (void)close(fd);
    }
    return len < 0 ? HA_EIO : HA_OK;
}

int
page_mark_check(const char *path, const struct page_mark *mark, struct err *err)
{
    char version[48];
    const int rc = find_mark(path, mark->text, version, sizeof version, err);

    if (rc != HA_OK || version[0] == '\0' || strtoul(version, NULL, 10) == mark->version) {
        return rc;
    }
    return err_set(err,
                   HA_EVERSION,
                   "%s %s of version %s, but this agent %s version %u (%s). Install the agent, "
                   "haguard and ha_fence from the same release, then start the agent again",
                   path,
                   mark->verb,
                   version,
                   mark->inverse,
                   mark->version,
                   HAWSER_VERSION);
}
