/*
 * fuzz.h - what a fuzz target is, for libFuzzer and for replay.c.
 */
#ifndef HA_TESTS_FUZZ_H
#define HA_TESTS_FUZZ_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FUZZ_INPUT_MAX 65536

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/*
 * The n-th input that the program's own writers make, or 0 when there are no more: a fuzzer begins
 * with forms of today, and not with those of the day on which somebody kept a file. Their checksums
 * may be wrong, where the target sets them right. Only in targets of forms that are ours.
 */
size_t fuzz_seed(unsigned n, uint8_t *out, size_t size) __attribute__((weak));

/* Where a target defines it, replay.c also tries so many random variations of each seed. */
extern const unsigned fuzz_n_random __attribute__((weak));

/* Set by a target that has seeds when its decoder took the input. replay.c asks for it. */
extern bool fuzz_was_read;

/*
 * A later version writes more into a block (base/codec.h) than this one reads. When a u16 length
 * begins at `at`, puts n bytes behind what it counts, and counts them in each block around it.
 * Returns the new length of the input; the old one when no block begins there, or none fits.
 */
size_t fuzz_lengthen(uint8_t *data, size_t len, size_t size, size_t at, size_t n);

#endif
