/* DIR/state: a memory of the last applied state. Whatever is wrong with it: then there is none. */
#include <stdlib.h>
#include <string.h>

#include "base/codec.h"
#include "base/crc32c.h"
#include "base/level.h"
#include "store/commands/snapshot.h"
#include "store/disk/durable.h"
#include "store/disk/form.h"
#include "store/disk/fs_replace.h"
#include "store/state/state_check.h"

#define CACHE_NAME "state"
#define CACHE_KIND "HA-stat"
#define CRC_BYTES 4
/* The form; u32 CRC of what follows; u64 index; then the state, as in a snapshot. */
#define HEADER_BYTES_MAX (FORM_BYTES + CRC_BYTES + 16)

static void
cache_put_header(struct codec_writer *w, uint8_t level, uint64_t index)
{
    codec_put_u64(w, index);
#ifdef HA_TEST_NEXT_LEVEL /* the made-up level has one field more */
    if (level > LEVEL_CURRENT) {
        codec_put_u64(w, ~index);
    }
#else
    (void)level;
#endif
}

static bool
cache_get_header(struct codec_reader *r, uint8_t level, uint64_t *index)
{
    *index = codec_get_u64(r);
#ifdef HA_TEST_NEXT_LEVEL
    if (level > LEVEL_CURRENT && codec_get_u64(r) != ~*index) {
        return false;
    }
#else
    (void)level;
#endif
    return !r->failed;
}

static int
cache_decode(const char *path,
             const uint8_t *file,
             size_t len,
             struct state *state,
             uint64_t *index,
             struct err *err)
{
    struct codec_reader r;
    uint64_t found;
    uint8_t level;
    uint32_t crc;
    const int rc = form_decode(CACHE_KIND, file, len, path, &level, err);

    if (rc != HA_OK) {
        return rc == HA_EVERSION ? rc : HA_ENOTFOUND;
    }
    codec_reader_init(&r, file + FORM_BYTES, len - FORM_BYTES);
    crc = codec_get_u32(&r);
    if (r.failed || crc != crc32c(0, r.at, r.left) || !cache_get_header(&r, level, &found)) {
        return HA_ENOTFOUND;
    }
    if (snapshot_decode(state, r.at, r.left) != HA_OK || state_fault(state) != NULL) {
        return HA_ENOTFOUND;
    }
    *index = found;
    return HA_OK;
}

int
state_cache_load(
    struct fs *fs, const char *dir, struct state *state, uint64_t *index, struct err *err)
{
    char path[FS_PATH_MAX];
    void *file = NULL;
    size_t len = 0;
    int rc;

    if (fs_path(path, dir, CACHE_NAME, NULL) != HA_OK ||
        fs->read_all(fs, path, &file, &len, NULL) != HA_OK) {
        return HA_ENOTFOUND;
    }
    rc = cache_decode(path, file, len, state, index, err);
    free(file);
    return rc;
}

int
state_cache_save(struct fs *fs, const char *dir, const struct state *state, uint64_t index)
{
    uint8_t *const bytes = calloc(1, HEADER_BYTES_MAX + SNAPSHOT_BYTES_MAX);
    struct codec_writer w;
    uint8_t *body;
    size_t len;
    int rc;

    if (bytes == NULL) {
        return HA_ENOMEM;
    }
    body = bytes + FORM_BYTES + CRC_BYTES;
    form_encode(CACHE_KIND, state_level(state), bytes);
    codec_writer_init(&w, body, HEADER_BYTES_MAX - FORM_BYTES - CRC_BYTES);
    cache_put_header(&w, state_level(state), index);
    len = snapshot_encode(state, body + w.len, SNAPSHOT_BYTES_MAX);
    ENSURE(!w.failed && len > 0, "SNAPSHOT_BYTES_MAX is always enough");
    len += w.len;
    codec_writer_init(&w, bytes + FORM_BYTES, CRC_BYTES);
    codec_put_u32(&w, crc32c(0, body, len));
    len += FORM_BYTES + CRC_BYTES;
    rc = fs_replace(fs, dir, &(struct fs_content){CACHE_NAME, bytes, len}, NULL, NULL);
    free(bytes);
    return rc;
}
