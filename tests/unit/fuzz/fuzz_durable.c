/*
 * Goal:   no record of a disk ends an agent: store/disk/durable.h refuses it with words, or what it
 *         read can be kept and is then the same.
 * Method: the bytes are the first slot of the file, and go on in the second, which is damaged else.
 */
#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "store/disk/durable.h"
#include "store/disk/slots.h"
#include "tests/lib/fs_mem.h"
#include "tests/unit/fuzz/fuzz.h"

#define DIR "/state"
#define PATH DIR "/durable"

static struct fs_mem *
disk_with(const struct durable *record)
{
    struct fs_mem *const disk = fs_mem_new(1);

    REQUIRE(durable_save(fs_mem_fs(disk), DIR, record, NULL) == HA_OK, "an empty disk takes it");
    return disk;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct durable FIRST = {.nonce = 1, .boots = 1, .level = LEVEL_LOWEST};
    struct fs_mem *const disk = disk_with(&FIRST);
    uint8_t file[2 * SLOTS_SLOT_BYTES] = {0};
    struct durable first;
    struct durable second;
    struct err err = {0};

    memcpy(file, data, len > sizeof file ? sizeof file : len);
    fs_mem_put(disk, PATH, file, sizeof file);
    if (durable_load(fs_mem_fs(disk), DIR, &first, &err) == HA_OK) {
        fuzz_was_read = true;
        REQUIRE(durable_save(fs_mem_fs(disk), DIR, &first, NULL) == HA_OK, "it can be kept");
        REQUIRE(durable_load(fs_mem_fs(disk), DIR, &second, NULL) == HA_OK, "and read again");
        REQUIRE(memcmp(&first, &second, sizeof first) == 0, "and is the same");
    } else {
        REQUIRE(err.text[0] != '\0', "a refusal has words");
    }
    fs_mem_free(disk);
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    struct durable d = {.nonce = 1, .boots = 2, .level = LEVEL_LOWEST};
    struct fs_mem *disk;
    size_t len = 0;

    if (n > 2 || size < SLOTS_SLOT_BYTES) {
        return 0;
    }
    if (n >= 1) { /* a founder that promised and opened a reign */
        d.id = 3;
        d.cluster_id = 4;
        d.is_bootstrapped = true;
        d.n_founders = 2;
        memcpy(d.founders[0].address, "10.0.0.1", 8);
        memcpy(d.founders[1].address, "10.0.0.2", 8);
        d.promised_reign = d.promised_holder = 5;
        d.promised_ms = 2000;
        d.opened_reign = d.opened_generation = 6;
    }
    if (n >= 2) { /* in the middle of an operator's force */
        d.era = 7;
        d.is_recovering = d.is_failover = true;
        d.n_dead = 1;
        memcpy(d.dead[0], "10.0.0.3", 8);
    }
    disk = disk_with(&d);
    memcpy(out, fs_mem_bytes(disk, PATH, &len), SLOTS_SLOT_BYTES);
    fs_mem_free(disk);
    for (len = SLOTS_SLOT_BYTES; len > 0 && out[len - 1] == 0; len--) { /* they come back */
    }
    return len;
}
