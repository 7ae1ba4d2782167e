/*
 * Goal:   only what death_encode() writes is a death certificate; of a file that haguard takes, the
 *         members are in bounds and all texts end.
 * Method: the bytes are what a stranger sends; and they are laid over the end of a true file.
 */
#include <sys/mman.h>
#include <unistd.h>

#include "base/require.h"
#include "fence/death_file.h"
#include "tests/unit/fuzz/fuzz.h"

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const uint8_t SECRET[DEATH_SECRET_BYTES] = {1, 2, 3};

    if (n > 0 || size < DEATH_WIRE_BYTES) {
        return 0;
    }
    death_encode(SECRET, out);
    return DEATH_WIRE_BYTES;
}

static void
read_as_file(const uint8_t *data, size_t len, size_t at)
{
    struct death_record r = {.magic = DEATH_FILE_MAGIC, .n_members = DEATH_MEMBERS_MAX};
    const int fd = memfd_create("death", 0);

    memcpy((uint8_t *)&r + at, data, len < sizeof r - at ? len : sizeof r - at);
    REQUIRE(fd >= 0 && write(fd, &r, sizeof r) == (ssize_t)sizeof r, "a file in memory");
    if (death_file_read(fd, &r)) {
        REQUIRE(r.n_members <= DEATH_MEMBERS_MAX, "members are bounded");
        REQUIRE(memchr(r.lock, 0, sizeof r.lock) && memchr(r.self, 0, sizeof r.self), "texts end");
        for (size_t i = 0; i < r.n_members; i++) {
            REQUIRE(memchr(r.members[i], 0, sizeof r.members[i]) != NULL, "addresses end");
        }
    }
    (void)close(fd);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const uint8_t *secret = death_decode(data, len);
    uint8_t again[DEATH_WIRE_BYTES];

    fuzz_was_read = secret != NULL;
    if (secret != NULL) {
        death_encode(secret, again);
        REQUIRE(len == sizeof again && memcmp(again, data, len) == 0, "it has one form");
    }
    read_as_file(data, len, offsetof(struct death_record, lock));
    read_as_file(data, len, offsetof(struct death_record, port));
    read_as_file(data, len, offsetof(struct death_record, members));
    return 0;
}
