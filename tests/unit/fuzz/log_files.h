/*
 * log_files.h - a directory with a Raft log, made of the bytes of a fuzzer.
 *
 * Input: a block with the snapshot's file, empty for none, and then the log's file.
 */
#ifndef HA_TESTS_FUZZ_LOG_FILES_H
#define HA_TESTS_FUZZ_LOG_FILES_H

#include <stddef.h>
#include <stdint.h>

#include "tests/lib/fs_mem.h"

#define LOG_FILES_DIR "/raft"

/* A disk with these files and a vote of a late term. The caller's. */
struct fs_mem *log_files_disk(const uint8_t *data, size_t len);

/* Seed n: the life of a cluster whose only voter has this id. 0 = there are no more. */
size_t log_files_seed(unsigned n, uint64_t voter, uint8_t *out, size_t size);

#endif
