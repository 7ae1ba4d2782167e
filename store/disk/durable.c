#include "store/disk/durable.h"

#include <string.h>

#include "base/codec_field.h"
#include "base/level.h"
#include "store/disk/document_file.h"
#include "store/disk/fs_replace.h"
#include "store/disk/log_internal.h"
#include "store/disk/slots.h"

#define PROMISE_MS_MAX (2 * HA_LEASE_MS_MAX)

static struct slots
durable_slots(struct fs *fs, const char *dir)
{
    return (struct slots){.fs = fs, .dir = dir, .name = "durable", .kind = "HA-dura"};
}

static void
durable_fields(struct codec io, struct durable *d)
{
    codec_u64(io, &d->nonce);
    codec_u64(io, &d->id);
    codec_u64(io, &d->joined);
    codec_u64(io, &d->cluster_id);
    codec_bool(io, &d->is_bootstrapped);
    codec_u64(io, &d->founded);
    codec_u32(io, &d->n_founders);
    for (uint32_t i = 0; codec_check(io, d->n_founders <= HA_VOTERS_MAX) && i < d->n_founders;
         i++) {
        codec_text(io, d->founders[i].address, sizeof d->founders[i].address);
        codec_u64(io, &d->founders[i].nonce);
    }
    codec_u64(io, &d->promised_reign);
    codec_u64(io, &d->promised_holder);
    codec_u32(io, &d->promised_ms);
    codec_u64(io, &d->opened_reign);
    codec_u64(io, &d->opened_generation);
    codec_u64(io, &d->released_reign);
    codec_u64(io, &d->frozen_epoch);
    codec_u64(io, &d->era);
    codec_bool(io, &d->must_copy);
    codec_bool(io, &d->is_recovering);
    codec_bool(io, &d->is_failover);
    codec_u32(io, &d->n_dead);
    for (uint32_t i = 0; codec_check(io, d->n_dead <= HA_VOTERS_MAX) && i < d->n_dead; i++) {
        codec_text(io, d->dead[i], sizeof d->dead[i]);
    }
    codec_u64(io, &d->boots);
    if (d->level >= LEVEL_UNASKED) {
        codec_u64(io, &d->unasked);
        codec_u64(io, &d->unasked_lsn);
        codec_u64(io, &d->parted_lsn);
    }
#ifdef HA_TEST_NEXT_LEVEL /* the made-up level has one field more */
    if (d->level > LEVEL_CURRENT) {
        uint64_t inverse = ~d->nonce;

        codec_u64(io, &inverse);
        (void)codec_check(io, inverse == ~d->nonce);
    }
#endif
}

static size_t
durable_encode(const struct durable *d, uint8_t *out, size_t size)
{
    struct codec_writer w;

    codec_writer_init(&w, out, size);
    durable_fields((struct codec){.to = &w}, CODEC_WRITTEN(d));
    ENSURE(!w.failed, "the largest record fits its slot");
    return w.len;
}

static bool
durable_decode(struct durable *d, uint8_t level, const uint8_t *bytes, size_t len)
{
    struct codec_reader r;

    memset(d, 0, sizeof *d);
    d->level = level;
    codec_reader_init(&r, bytes, len);
    durable_fields((struct codec){.from = &r}, d);
    return codec_reader_is_done(&r);
}

/* What no agent writes, and would end of or wait for without an end. */
static const char *
durable_fault(const struct durable *d)
{
    const bool has_promised = d->promised_reign != 0;

    if (d->nonce == 0) {
        return "it has no nonce";
    }
    if (!level_is_spoken(d->level)) {
        return "it has no level";
    }
    if (d->boots >= UINT32_MAX) {
        return "it counts more starts than there can be";
    }
    if ((d->promised_holder != 0) != has_promised || (d->promised_ms != 0) != has_promised) {
        return "it has half a promise";
    }
    if (d->promised_ms > PROMISE_MS_MAX) {
        return "it has a promise that is longer than any";
    }
    if ((d->opened_reign != 0) != (d->opened_generation != 0)) {
        return "it has a lease under no members";
    }
    return (d->is_failover || d->n_dead != 0) && !d->is_recovering
               ? "it has half an operator's force"
               : NULL;
}

int
durable_load(struct fs *fs, const char *dir, struct durable *out, struct err *err)
{
    struct slots slots = durable_slots(fs, dir);
    struct durable found;
    const char *fault;
    const int rc = slots_load(&slots, err);

    if (rc != HA_OK) {
        return rc;
    }
    fault = durable_decode(&found, slots.level, slots.bytes, slots.len) ? durable_fault(&found)
                                                                        : "no such record";
    if (fault != NULL) {
        return err_set(err,
                       HA_ECORRUPT,
                       "%s/durable: damaged at offset %d: %s",
                       dir,
                       (int)(slots.sequence % 2) * SLOTS_SLOT_BYTES,
                       fault);
    }
    *out = found;
    return HA_OK;
}

int
durable_discard_log(struct fs *fs, const char *dir, struct err *err)
{
    static const char *const NAMES[] = {
        LOG_FILE_NAME, LOG_SNAPSHOT_NAME, LOG_VOTE_NAME, "state", DOCUMENT_FILE_NAME};
    char path[FS_PATH_MAX];
    int rc = HA_OK;

    for (size_t i = 0; rc == HA_OK && i < HA_COUNT_OF(NAMES); i++) {
        rc = fs_path(path, dir, NAMES[i], err);
        if (rc == HA_OK) {
            rc = fs->unlink(fs, path, err);
            rc = rc == HA_ENOTFOUND ? HA_OK : rc;
        }
    }
    return rc == HA_OK ? fs->sync_dir(fs, dir, err) : rc;
}

int
durable_discard_rest(struct fs *fs, const char *dir, const struct durable *record, struct err *err)
{
    return record->id != 0 || record->cluster_id == 0 ? HA_OK : durable_discard_log(fs, dir, err);
}

int
durable_save(struct fs *fs, const char *dir, const struct durable *record, struct err *err)
{
    struct slots slots = durable_slots(fs, dir);
    uint8_t bytes[SLOTS_RECORD_BYTES_MAX];
    const char *fault = durable_fault(record);

    REQUIRE(fault == NULL, fault); /* the next start would refuse it */
    REQUIRE(record->n_founders <= HA_VOTERS_MAX && record->n_dead <= HA_VOTERS_MAX,
            "a cluster has a largest size");
    return slots_save(
        &slots, record->level, bytes, durable_encode(record, bytes, sizeof bytes), err);
}
