#include "tests/unit/fuzz/log_files.h"

#include <stdlib.h>
#include <string.h>

#include "base/codec.h"
#include "base/require.h"
#include "raft/compat.h"
#include "store/commands/snapshot.h"
#include "store/disk/log.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/story.h"

#define LOG_PATH LOG_FILES_DIR "/log"
#define SNAPSHOT_PATH LOG_FILES_DIR "/snapshot"
#define TERM 1000

/* ---- the disk ---- */

/* What a first start leaves, and a snapshot: files can only be replaced. */
static struct fs_mem *
first_disk(void)
{
    static struct fs_mem *disk;
    struct log *log = NULL;
    const struct log_snapshot snapshot = {.index = 1, .term = TERM};

    if (disk == NULL) {
        disk = fs_mem_new(1);
        REQUIRE(log_open(fs_mem_fs(disk), LOG_FILES_DIR, &log, NULL) == HA_OK &&
                    log_vote_set(log, TERM, 0, NULL) == HA_OK &&
                    log_snapshot_put(log, &snapshot, 0, NULL) == HA_OK,
                "an empty disk takes a log");
        log_close(log);
    }
    return fs_mem_copy(disk, 1);
}

struct fs_mem *
log_files_disk(const uint8_t *data, size_t len)
{
    struct fs_mem *const disk = first_disk();
    struct codec_reader r;

    codec_reader_init(&r, data, len);
    const struct codec_reader snapshot = codec_get_block(&r);
    if (snapshot.left > 0) {
        fs_mem_put(disk, SNAPSHOT_PATH, snapshot.at, snapshot.left);
    } else {
        fs_mem_remove(disk, SNAPSHOT_PATH);
    }
    fs_mem_put(disk, LOG_PATH, r.at, r.left);
    return disk;
}

/* ---- seeds ---- */

static void
append(struct log *log, uint64_t index, uint16_t type, const void *data, size_t len)
{
    const struct log_entry entry = {.term = 1 + index / 8, .type = type, .data = data, .len = len};

    REQUIRE(log_append(log, index, &entry, 1, NULL) == HA_OK, "an empty disk takes an entry");
}

/* The first configuration, then each command; a snapshot behind entry `snapshot_at`. */
static void
live(struct log *log, uint64_t voter, unsigned n, unsigned snapshot_at)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    struct raft_configuration members;
    struct raft_buffer first = {0};
    struct state state;
    struct command c;
    unsigned pick;

    raft_configuration_init(&members);
    REQUIRE(raft_configuration_add(&members, voter, "10.0.0.1", RAFT_VOTER) == 0 &&
                raft_configuration_add(&members, voter + 1, "10.0.0.2", RAFT_SPARE) == 0 &&
                raft_configuration_encode(&members, &first) == 0,
            "there is memory for a test");
    append(log, 1, RAFT_CHANGE, first.base, first.len);
    for (unsigned i = 0; i < n && story_state(i, &state) && story_command(i, &c, &pick); i++) {
        story_fit(&c, &state, STORY_ALL, pick);
        append(log,
               i + 2,
               RAFT_COMMAND,
               bytes,
               command_encode(&c, state_level(&state), bytes, sizeof bytes));
    }
    if (snapshot_at > 0 && story_state(snapshot_at - 1, &state)) {
        const struct log_snapshot snapshot = {.index = snapshot_at,
                                              .term = 1 + snapshot_at / 8,
                                              .configuration_index = 1,
                                              .configuration = first.base,
                                              .configuration_len = first.len,
                                              .data = bytes,
                                              .len = snapshot_encode(&state, bytes, sizeof bytes)};

        REQUIRE(log_snapshot_put(log, &snapshot, 2, NULL) == HA_OK, "and a snapshot");
    }
    raft_configuration_close(&members);
    raft_free(first.base);
}

static void
put_file(struct codec_writer *w, const struct fs_mem *disk, const char *path)
{
    size_t len = 0;
    const uint8_t *const file = fs_mem_bytes(disk, path, &len);

    if (file != NULL) {
        codec_put_bytes(w, file, len);
    }
}

size_t
log_files_seed(unsigned n, uint64_t voter, uint8_t *out, size_t size)
{
    static const struct {
        uint8_t n_commands;
        uint8_t snapshot_at;
    } SEEDS[] = {{3, 0}, {15, 0}, {20, 16}};
    struct fs_mem *const disk = fs_mem_new(1);
    struct log *log = NULL;
    struct codec_writer w;

    codec_writer_init(&w, out, size);
    if (n < HA_COUNT_OF(SEEDS)) {
        REQUIRE(log_open(fs_mem_fs(disk), LOG_FILES_DIR, &log, NULL) == HA_OK &&
                    log_vote_set(log, TERM, 0, NULL) == HA_OK,
                "an empty disk takes a log");
        live(log, voter, SEEDS[n].n_commands, SEEDS[n].snapshot_at);
        log_close(log);
        const size_t at = codec_begin_block(&w);
        put_file(&w, disk, SNAPSHOT_PATH);
        codec_end_block(&w, at);
        put_file(&w, disk, LOG_PATH);
    }
    fs_mem_free(disk);
    return w.failed ? 0 : w.len;
}
