/*
 * Goal:   a password of PGPOOL_USERS_FILE is the rest of its line, byte for byte; a refusal names a
 *         line, and leaves the roles as they were.
 * Method: the bytes are the file.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/hapool/pgpool/access/users.h"

const unsigned fuzz_n_random = 2000;

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char *const SEEDS[] = {
        "\357\273\277# roles\r\n\r\n one : secret \r\ntwo:TEXTa:b\\c\r\n",
        "db:5432:*:app:x\nthree:'y' # z\n",
    };

    return n < HA_COUNT_OF(SEEDS)
               ? (size_t)snprintf((char *)out, size, "%s%063u:%0124u", SEEDS[n], n, n)
               : 0;
}

static bool
ends_a_line(const char *text, const char *password)
{
    const size_t len = strlen(password);

    while ((text = strchr(text, ':')) != NULL) {
        text++;
        if (strcspn(text, "\r\n") == len && memcmp(text, password, len) == 0) {
            return true;
        }
    }
    return false;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct users *users = users_listed();
    const unsigned n_before = users->n;
    char *text = scratch_text(data, len);
    FILE *const real = stderr;
    struct err err = {0};
    bool is_new = false;
    char path[64];

    (void)snprintf(path, sizeof path, "%s/users", scratch_file("users", text, len));
    (void)setenv("PGPOOL_USERS_FILE", path, 1);
    stderr = fopen("/dev/null", "we");
    fuzz_was_read = users_read(&is_new, &err) == HA_OK;
    (void)fclose(stderr);
    stderr = real;
    REQUIRE(fuzz_was_read || (!is_new && users->n == n_before && strstr(err.text, "line ")),
            "a refusal names a line, and changes nothing");
    for (unsigned i = 0; fuzz_was_read && i < users->n; i++) {
        const struct user *user = &users->at[i];

        REQUIRE(user->name[0] != 0 && strpbrk(user->name, "\":\r\n") == NULL,
                "a name is safe in pool_hba.conf");
        REQUIRE(user->password[0] != 0 && ends_a_line(text, user->password),
                "a password is as it was written");
    }
    free(text);
    return 0;
}
