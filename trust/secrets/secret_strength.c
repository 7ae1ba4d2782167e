#include "trust/secrets/secret_strength.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/require.h"

#define WORD_BITS 6

/* The length of the well-known word that `text` begins with, or 0. */
static size_t
word_at(const char *text)
{
    static const char *const WORDS[] = {
        "admin",      "asdfgh",     "change",   "cluster",    "database", "default",
        "example",    "hawser",     "letmein",  "p@ssw0rd",   "passw0rd", "password",
        "pgpool",     "postgresql", "postgres", "qwertyuiop", "qwerty",   "replication",
        "replicator", "secret",     "super",    "welcome"};

    for (size_t i = 0; i < HA_COUNT_OF(WORDS); i++) {
        if (strncasecmp(text, WORDS[i], strlen(WORDS[i])) == 0) {
            return strlen(WORDS[i]);
        }
    }
    return 0;
}

static unsigned
bits_per_byte(const char *text)
{
    if (text[strspn(text, "0123456789")] == 0) {
        return 3;
    }
    return text[strspn(text, "0123456789abcdefghijklmnopqrstuvwxyz")] == 0 ? 5 : 6;
}

/* Whether the `n` bytes that end at `at` have been there before. */
static bool
is_repeated(const char *text, size_t at, size_t n)
{
    return at >= n && memmem(text, at, text + at + 1 - n, n) != NULL;
}

unsigned
secret_strength_bits(const char *text)
{
    const unsigned each = bits_per_byte(text);
    unsigned bits = 0;

    for (size_t at = 0; text[at] != 0;) {
        const size_t word = word_at(text + at);

        if (word > 0) {
            bits += is_repeated(text, at + word - 1, word) ? 0 : WORD_BITS;
            at += word;
            continue;
        }
        if (!is_repeated(text, at, 3)) {
            bits += at > 0 && abs((unsigned char)text[at] - (unsigned char)text[at - 1]) <= 1
                        ? 1
                        : each;
        }
        at++;
    }
    return bits;
}
