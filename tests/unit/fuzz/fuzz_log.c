/*
 * Goal:   no file of a Raft log ends an agent: store/disk/log.h refuses it with words, or what it
 *         read goes on, and is the same at the next start.
 * Method: log_files.h makes a directory of the bytes.
 */
#include <string.h>

#include "base/require.h"
#include "store/disk/log.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/log_files.h"

/* Goes on behind what was there. The last index. */
static uint64_t
go_on(struct log *log)
{
    struct log_loaded loaded;
    struct err err = {0};
    const struct log_entry entry = {.type = 1, .data = "8 bytes.", .len = 8};
    struct log_entry next = entry;

    REQUIRE(log_load(log, &loaded, &err) == HA_OK, err.text);
    REQUIRE(loaded.first_index + loaded.n_entries == log_last_index(log) + 1 ||
                loaded.n_entries == 0,
            "no entry is missing");
    next.term = loaded.term;
    REQUIRE(log_append(log, log_last_index(log) + 1, &next, 1, &err) == HA_OK, err.text);
    log_loaded_free(&loaded);
    return log_last_index(log);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct fs_mem *const disk = log_files_disk(data, len);
    struct log *log = NULL;
    struct err err = {0};

    if (log_open(fs_mem_fs(disk), LOG_FILES_DIR, &log, &err) == HA_OK) {
        fuzz_was_read = true;
        const uint64_t last = go_on(log);

        log_close(log);
        REQUIRE(log_open(fs_mem_fs(disk), LOG_FILES_DIR, &log, &err) == HA_OK, err.text);
        REQUIRE(log_last_index(log) == last, "the next start finds the same");
        log_close(log);
    } else {
        REQUIRE(err.text[0] != '\0', "a refusal has words");
    }
    fs_mem_free(disk);
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    return log_files_seed(n, 1, out, size);
}
