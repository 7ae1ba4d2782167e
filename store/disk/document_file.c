/* The form; the u32 CRC of what follows; cluster id and era; the document with its history. */
#include "store/disk/document_file.h"

#include <stdlib.h>

#include "base/crc32c.h"
#include "store/disk/form.h"
#include "store/disk/fs_replace.h"

#define KIND "HA-docu"
#define HEAD_BYTES (FORM_BYTES + 4)
#define BODY_BYTES_MAX (16 + DOCUMENT_STORE_BYTES_MAX)

static int
decode(
    const char *path, const uint8_t *file, size_t len, struct document_memory *out, struct err *err)
{
    struct codec_reader r;
    uint8_t level;
    const int rc = form_decode(KIND, file, len, path, &level, err);

    if (rc != HA_OK) {
        return rc == HA_EVERSION ? rc : HA_ENOTFOUND;
    }
    codec_reader_init(&r, file + FORM_BYTES, len - FORM_BYTES);
    const uint32_t crc = codec_get_u32(&r);
    const bool is_whole = !r.failed && crc == crc32c(0, r.at, r.left);
    const uint64_t cluster_id = codec_get_u64(&r);
    const uint64_t era = codec_get_u64(&r);

    if (!is_whole || document_store_get(r, &out->store) == 0) {
        return HA_ENOTFOUND;
    }
    out->cluster_id = cluster_id;
    out->era = era;
    out->level = level;
    return HA_OK;
}

int
document_file_load(struct fs *fs, const char *dir, struct document_memory *out, struct err *err)
{
    char path[FS_PATH_MAX];
    void *file = NULL;
    size_t len = 0;
    int rc;

    if (fs_path(path, dir, DOCUMENT_FILE_NAME, NULL) != HA_OK ||
        fs->read_all(fs, path, &file, &len, NULL) != HA_OK) {
        return HA_ENOTFOUND;
    }
    rc = decode(path, file, len, out, err);
    free(file);
    return rc;
}

int
document_file_save(struct fs *fs,
                   const char *dir,
                   const struct document_memory *memory,
                   struct err *err)
{
    uint8_t *const bytes = malloc(HEAD_BYTES + BODY_BYTES_MAX);
    struct codec_writer body;
    struct codec_writer crc;
    int rc;

    if (bytes == NULL) {
        return err_set(err, HA_ENOMEM, "no memory to write %s/" DOCUMENT_FILE_NAME, dir);
    }
    form_encode(KIND, memory->level, bytes);
    codec_writer_init(&body, bytes + HEAD_BYTES, BODY_BYTES_MAX);
    codec_put_u64(&body, memory->cluster_id);
    codec_put_u64(&body, memory->era);
    document_store_put(&body, &memory->store);
    ENSURE(!body.failed, "a document and its history are bounded");
    codec_writer_init(&crc, bytes + FORM_BYTES, 4);
    codec_put_u32(&crc, crc32c(0, body.base, body.len));
    rc = fs_replace(
        fs, dir, &(struct fs_content){DOCUMENT_FILE_NAME, bytes, HEAD_BYTES + body.len}, NULL, err);
    free(bytes);
    return rc;
}
