#include "agent/postgres/datadir/pg_control.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/crc32c.h"
#include "base/number.h"
#include "base/path.h"
#include "base/system/span.h"

#define VALUE_MAX 128

/* Copies the value behind "label" (at the beginning of a line); false when there is none. */
static bool
value_of(const char *text, const char *label, char out[VALUE_MAX])
{
    const size_t label_len = strlen(label);

    while (text != NULL && *text != '\0') {
        if (strncmp(text, label, label_len) == 0) {
            const char *value = text + label_len + strspn(text + label_len, " ");
            const size_t len = strcspn(value, "\r\n");

            if (len == 0 || len >= VALUE_MAX) {
                return false;
            }
            memcpy(out, value, len);
            out[len] = '\0';
            return true;
        }
        text = strchr(text, '\n');
        text = text == NULL ? NULL : text + 1;
    }
    return false;
}

static int
number_of(const char *text, const char *label, uint64_t max, uint64_t *out, struct err *err)
{
    char value[VALUE_MAX];

    if (!value_of(text, label, value) || !number_parse(value, max, out)) {
        return err_set(err, HA_ECORRUPT, "pg_controldata: no usable line \"%s\"", label);
    }
    return HA_OK;
}

static int
lsn_of(const char *text, const char *label, uint64_t *out, struct err *err)
{
    char value[VALUE_MAX];

    if (!value_of(text, label, value) || !pg_lsn_parse(value, out)) {
        return err_set(err, HA_ECORRUPT, "pg_controldata: no usable line \"%s\"", label);
    }
    return HA_OK;
}

void
pg_control_take_setting(const char *line, uint32_t least[PG_LEAST_COUNT])
{
    static const char *const LABELS[PG_LEAST_COUNT] = {
        "max_connections setting:",
        "max_worker_processes setting:",
        "max_wal_senders setting:",
        "max_prepared_xacts setting:",
        "max_locks_per_xact setting:",
    };
    char value[VALUE_MAX];
    uint64_t number;

    for (size_t i = 0; i < PG_LEAST_COUNT; i++) {
        if (strncmp(line, LABELS[i], strlen(LABELS[i])) == 0 && value_of(line, LABELS[i], value) &&
            number_parse(value, INT32_MAX, &number)) {
            least[i] = (uint32_t)number;
        }
    }
}

int
pg_control_parse(const char *text, struct pg_control *out, struct err *err)
{
    char state[VALUE_MAX];
    uint64_t timeline = 0;
    uint64_t end_timeline = 0;
    int rc = number_of(text, "Database system identifier:", UINT64_MAX, &out->sysid, err);

    if (rc == HA_OK) {
        rc = lsn_of(text, "Latest checkpoint location:", &out->checkpoint_lsn, err);
    }
    if (rc == HA_OK) {
        rc = number_of(text, "Latest checkpoint's TimeLineID:", UINT32_MAX, &timeline, err);
    }
    if (rc == HA_OK) {
        rc = lsn_of(text, "Minimum recovery ending location:", &out->min_recovery_lsn, err);
    }
    if (rc == HA_OK) {
        rc = number_of(text, "Min recovery ending loc's timeline:", UINT32_MAX, &end_timeline, err);
    }
    if (rc == HA_OK && !value_of(text, "Database cluster state:", state)) {
        rc =
            err_set(err, HA_ECORRUPT, "pg_controldata: no usable line \"Database cluster state:\"");
    }
    if (rc != HA_OK) {
        return rc;
    }
    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n' ? 1 : 0;
        pg_control_take_setting(line, out->least);
    }
    out->timeline = (uint32_t)(end_timeline > timeline ? end_timeline : timeline);
    out->is_shut_down =
        strcmp(state, "shut down") == 0 || strcmp(state, "shut down in recovery") == 0;
    out->was_primary =
        strcmp(state, "shut down in recovery") != 0 && strcmp(state, "in archive recovery") != 0;
    return HA_OK;
}

/* What all versions begin the file with. */
struct head {
    uint64_t sysid;
    uint32_t version;
    uint32_t catalog;
    uint32_t state;
    int64_t time;
    uint64_t checkpoint_lsn;
};

/* The whole file, in this machine's byte order and alignment, but for the two fields by which the
 * checkpoint of PostgreSQL 19 is longer. */
struct file {
    struct head head;
    uint64_t redo_lsn;
    uint32_t timeline;
    uint32_t checkpoint_rest[19];
    uint64_t unlogged_lsn;
    uint64_t min_recovery_lsn;
    uint32_t min_recovery_timeline;
    uint64_t backup_lsn[2];
    uint32_t flags[3];
    uint32_t least[PG_LEAST_COUNT];
    uint32_t rest[22];
    uint32_t
        crc[6]; /* of all before it: the first, or a later one where a version has more fields */
};

static const struct layout {
    uint32_t version;
    size_t crc_at;
    size_t more_in_checkpoint; /* bytes */
} LAYOUTS[] = {{1300, 0, 0}, {1700, 0, 0}, {1800, 1, 0}, {1905, 5, 8}};

#define STATE_SHUT_DOWN 1
#define STATE_SHUT_DOWN_IN_RECOVERY 2
#define STATE_IN_ARCHIVE_RECOVERY 5
#define STATE_IN_PRODUCTION 6

static bool
is_shut_down(const struct head *head)
{
    return head->state == STATE_SHUT_DOWN || head->state == STATE_SHUT_DOWN_IN_RECOVERY;
}

/* What the file lacks stays as it is. */
static int
file_read(const char *pgdata, struct file *file, struct err *err)
{
    const int64_t begun = span_begin();
    char path[4096];
    ssize_t len;
    int fd;

    (void)PATH_FORMAT(path, "%s/global/pg_control", pgdata);
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0) {
        return err_set(err,
                       errno == ENOENT || errno == ENOTDIR ? HA_ENOTFOUND : HA_EIO,
                       "%s: %s",
                       path,
                       strerror(errno));
    }
    len = pread(fd, file, sizeof *file, 0);
    (void)close(fd);
    span_end(begun, "reading %s", path);
    if (len < (ssize_t)offsetof(struct head, state) || file->head.sysid == 0) {
        return err_set(err, HA_ECORRUPT, "%s: the file contains no system identifier", path);
    }
    return HA_OK;
}

/* False for an unknown version, or a wrong checksum. */
static bool
file_unpack(struct file *f)
{
    const size_t at = offsetof(struct file, unlogged_lsn);
    char *const bytes = (char *)f;

    for (const struct layout *l = LAYOUTS; l < LAYOUTS + HA_COUNT_OF(LAYOUTS); l++) {
        if (l->version == f->head.version &&
            f->crc[l->crc_at] ==
                crc32c(0, f, offsetof(struct file, crc) + l->crc_at * sizeof *f->crc)) {
            memmove(bytes + at,
                    bytes + at + l->more_in_checkpoint,
                    sizeof *f - at - l->more_in_checkpoint);
            return true;
        }
    }
    return false;
}

bool
pg_control_read(const char *pgdata, struct pg_control *out)
{
    struct file f = {0};

    if (file_read(pgdata, &f, NULL) != HA_OK || !file_unpack(&f) ||
        f.head.state > STATE_IN_PRODUCTION) {
        return false;
    }
    *out = (struct pg_control){
        .sysid = f.head.sysid,
        .is_shut_down = is_shut_down(&f.head),
        .was_primary = f.head.state != STATE_SHUT_DOWN_IN_RECOVERY &&
                       f.head.state != STATE_IN_ARCHIVE_RECOVERY,
        .timeline = f.min_recovery_timeline > f.timeline ? f.min_recovery_timeline : f.timeline,
        .checkpoint_lsn = f.head.checkpoint_lsn,
        .redo_lsn = f.redo_lsn,
        .min_recovery_lsn = f.min_recovery_lsn};
    memcpy(out->least, f.least, sizeof out->least);
    return true;
}

int
pg_control_read_sysid(const char *pgdata, uint64_t *sysid, struct err *err)
{
    struct file f = {0};
    const int rc = file_read(pgdata, &f, err);

    if (rc == HA_OK) {
        *sysid = f.head.sysid;
    }
    return rc;
}

uint32_t
pg_control_read_catalog(const char *pgdata)
{
    struct file f = {0};

    return file_read(pgdata, &f, NULL) == HA_OK ? f.head.catalog : 0;
}

uint64_t
pg_control_read_shutdown(const char *pgdata)
{
    struct file f = {0};

    return file_read(pgdata, &f, NULL) == HA_OK && is_shut_down(&f.head) ? f.head.checkpoint_lsn
                                                                         : 0;
}
