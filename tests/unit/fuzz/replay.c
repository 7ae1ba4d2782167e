/*
 * Goal:   what a fuzzer once found stays fixed, with any compiler, and every form that is written
 *         today can be read.
 * Method: replay_TARGET CORPUS hands the target's seeds and each input of that file to the target:
 *         as they are, cut short at every length, with each byte changed, with each block longer.
 *         replay_TARGET CORPUS DIR writes them there instead, for a fuzzer to begin with.
 *         A line of a corpus is NAME=BYTES, with %XX for a byte as in a URL.
 */
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"

#define VARIED_MAX 600 /* of longer inputs only so many places are varied */

/* A copy of the exact size, so that a sanitizer sees a read beyond it. */
static void
give(const uint8_t *from, size_t len)
{
    uint8_t *const data = malloc(len > 0 ? len : 1);

    REQUIRE(data != NULL, "there is memory for a test");
    memcpy(data, from, len);
    (void)LLVMFuzzerTestOneInput(data, len);
    free(data);
}

static void
vary(uint8_t *data, size_t len)
{
    static const uint8_t OTHERS[] = {0, 1, 0x7f, 0xff, '\r', '\n', ' '};
    static uint8_t longer[FUZZ_INPUT_MAX];
    const size_t stride = 1 + len / VARIED_MAX;

    for (size_t i = 0; i < len; i += stride) {
        const uint8_t kept = data[i];

        give(data, i);
        for (size_t j = 0; j < sizeof OTHERS; j++) {
            data[i] = OTHERS[j];
            (void)LLVMFuzzerTestOneInput(data, len);
        }
        data[i] = kept;
        memcpy(longer, data, len);
        const size_t longer_len = fuzz_lengthen(longer, len, sizeof longer, i, 1 + i % 9);
        if (longer_len > len) {
            give(longer, longer_len);
        }
    }
}

/* Bytes are changed, and runs of them removed or repeated: the same ones in every run. */
static void
vary_at_random(const uint8_t *seed, size_t seed_len)
{
    static unsigned short state[3] = {1, 2, 3};
    static uint8_t data[FUZZ_INPUT_MAX];

    for (unsigned i = 0; &fuzz_n_random != NULL && i < fuzz_n_random; i++) {
        size_t len = seed_len;

        memcpy(data, seed, len);
        for (long n_changes = 1 + nrand48(state) % 6; n_changes > 0 && len > 0; n_changes--) {
            const size_t at = (size_t)nrand48(state) % len;
            const size_t run = 1 + (size_t)nrand48(state) % (len - at);
            const long kind = nrand48(state) % 6;

            if (kind == 0) {
                memmove(data + at, data + at + run, len - at - run);
                len -= run;
            } else if (kind == 1 && len + run <= sizeof data) {
                memmove(data + at + run, data + at, len - at);
                len += run;
            } else {
                data[at] = kind < 4 ? data[at + run - 1] : (uint8_t)nrand48(state);
            }
        }
        give(data, len);
    }
}

static int
write_seed(const char *dir, const uint8_t *bytes, size_t len)
{
    static unsigned n;
    char path[1024];

    (void)snprintf(path, sizeof path, "%s/seed-%u", dir, n++);
    FILE *file = fopen(path, "wb");
    if (file == NULL || fwrite(bytes, 1, len, file) != len || fclose(file) != 0) {
        perror(path);
        return -1;
    }
    return 0;
}

/* Replays the seeds, or writes them into `dir`. Their number, or -1. */
static int
use_seeds(const char *dir)
{
    static uint8_t bytes[FUZZ_INPUT_MAX];
    unsigned n = 0;
    size_t len;

    while (fuzz_seed != NULL && (len = fuzz_seed(n, bytes, sizeof bytes)) > 0) {
        if (dir != NULL) {
            if (write_seed(dir, bytes, len) != 0) {
                return -1;
            }
        } else {
            fuzz_was_read = false;
            give(bytes, len);
            if (!fuzz_was_read) {
                (void)fprintf(stderr, "seed %u is refused, though we wrote it\n", n);
                return -1;
            }
            vary(bytes, len);
            vary_at_random(bytes, len);
        }
        n++;
    }
    return (int)n;
}

static size_t
decode(const char *line, uint8_t bytes[FUZZ_INPUT_MAX])
{
    const char *at = strchr(line, '=');
    size_t len = 0;

    REQUIRE(at != NULL, "a line of a corpus is NAME=BYTES");
    for (at++; strchr("\r\n", *at) == NULL; len++) {
        int n_used = 1;

        REQUIRE(len < FUZZ_INPUT_MAX, "an input is not too long");
        bytes[len] = (uint8_t)*at;
        if (*at == '%') {
            const int n_found = sscanf(at, "%%%2hhx%n", &bytes[len], &n_used);

            REQUIRE(n_found == 1 && n_used == 3, "two hexadecimal digits follow a percent sign");
        }
        at += n_used;
    }
    return len;
}

/* Like use_seeds(). A target whose seeds say it all has no corpus. */
static int
use_corpus(const char *path, const char *dir)
{
    static uint8_t bytes[FUZZ_INPUT_MAX];
    FILE *file = fopen(path, "re");
    char *line = NULL;
    size_t size = 0;
    int n = 0;

    if (file == NULL) {
        REQUIRE(errno == ENOENT, "the corpus can be read");
        return 0;
    }
    while (n >= 0 && getline(&line, &size, file) > 0) {
        const size_t len = decode(line, bytes);

        if (dir == NULL) {
            give(bytes, len);
            vary(bytes, len);
        }
        n = dir == NULL || write_seed(dir, bytes, len) == 0 ? n + 1 : -1;
    }
    free(line);
    (void)fclose(file);
    return n;
}

int
main(int argc, char **argv)
{
    const char *dir = argc > 2 ? argv[2] : NULL;
    const int n_seeds = use_seeds(dir);
    const int n_inputs = argc > 1 ? use_corpus(argv[1], dir) : 0;

    (void)printf("%d seeds, %d inputs of the corpus\n", n_seeds, n_inputs);
    return n_seeds >= 0 && n_inputs >= 0 && (n_seeds + n_inputs > 0 || dir != NULL) ? 0 : 1;
}
