/*
 * scratch.h - an input as a text, and as a file of a data directory.
 */
#ifndef HA_TESTS_FUZZ_SCRATCH_H
#define HA_TESTS_FUZZ_SCRATCH_H

#include <stddef.h>
#include <stdint.h>

/* With a NUL behind it, from malloc(), so that a sanitizer sees a read beyond it. */
char *scratch_text(const uint8_t *data, size_t len);

/* Returns the directory, which has global/ and pg_wal/, and is removed when the process ends. */
const char *scratch_file(const char *name, const void *data, size_t len);

#endif
