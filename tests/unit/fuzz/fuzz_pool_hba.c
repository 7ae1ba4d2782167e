/*
 * Goal:   no line of PGPOOL_HBA lets a client in without TLS and a password.
 * Method: the bytes are the variable's value; what is taken is looked at line by line.
 */
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/pgpool/pgpool.h"

static bool
ends_with(const char *line, size_t len, const char *word)
{
    while (len > 0 && (line[len - 1] == ' ' || line[len - 1] == '\t')) {
        len--;
    }
    return len > strlen(word) && memcmp(line + len - strlen(word), word, strlen(word)) == 0;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char text[1024] = "";
    char out[512];
    struct err err = {0};

    if (len > 0) {
        memcpy(text, data, len % sizeof text);
    }
    if (pgpool_hba_parse(text, out, sizeof out, &err) != HA_OK) {
        return 0;
    }
    for (const char *line = out; *line != 0; line += strcspn(line, "\n") + 1) {
        const size_t n = strcspn(line, "\n");

        REQUIRE(line[n] == '\n', "every line ends");
        REQUIRE(ends_with(line, n, "reject") || ends_with(line, n, "scram-sha-256") ||
                    (strncmp(line, "hostssl", 7) == 0 && ends_with(line, n, "password")),
                "a password is proved by SCRAM, or asked for inside TLS");
    }
    return 0;
}
