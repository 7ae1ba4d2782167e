/*
 * Goal:   no file makes `hactl app load` hang or leave a process, and plain SQL stays as it is.
 * Method: the bytes are a saved dump. The real programs unpack it, but `false` plays pg_restore.
 */
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/envfile.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hactl/app/unpack.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static char sql[FUZZ_INPUT_MAX + 1];
    const int fd = memfd_create("dump", MFD_CLOEXEC);
    struct err err = {0};
    struct unpack u;

    REQUIRE(fd >= 0 && pwrite(fd, data, len, 0) == (ssize_t)len, "a file can be written");
    unpack_begin(&u, fd, "false", &err);
    const size_t n = fread(sql, 1, sizeof sql, u.sql);

    REQUIRE(u.n > 0 || (n <= len && memcmp(sql, data + len - n, n) == 0),
            "plain SQL stays as it is");
    for (size_t i = 0; u.n == 0 && i < len - n; i += 3) {
        char mark[4] = "";

        REQUIRE(i + 3 <= len - n && envfile_mark(memcpy(mark, data + i, 3)) == 3,
                "only byte order marks are left out");
    }
    unpack_end(&u, &err);
    REQUIRE(n > 0 || err.code != HA_OK, "an empty dump is refused");
    REQUIRE(waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD, "no process is left");
    return 0;
}
