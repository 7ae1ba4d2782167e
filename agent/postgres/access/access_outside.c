#include "agent/postgres/access/access_outside.h"

#include <arpa/inet.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"

#define SEPARATORS ", "

struct network {
    int family;
    unsigned bits;
    uint8_t bytes[16];
};

static unsigned
bit_at(const struct network *network, unsigned i)
{
    return (unsigned)network->bytes[i / 8] >> (7 - i % 8) & 1U;
}

/* Two networks either have no address in common, or one contains the other. */
static bool
overlap(const struct network *a, const struct network *b)
{
    for (unsigned i = 0; i < a->bits && i < b->bits; i++) {
        if (bit_at(a, i) != bit_at(b, i)) {
            return false;
        }
    }
    return a->family == b->family;
}

static bool
parse(const char *text, size_t len, struct network *out)
{
    char address[INET6_ADDRSTRLEN + sizeof "/128"];
    char *slash;

    (void)snprintf(address, sizeof address, "%.*s", (int)len, text);
    out->family = strchr(address, ':') != NULL ? AF_INET6 : AF_INET;
    out->bits = out->family == AF_INET6 ? 128 : 32;
    slash = strchr(address, '/');
    if (slash != NULL) {
        const unsigned long bits = strtoul(slash + 1, NULL, 10);

        *slash = '\0';
        out->bits = bits < out->bits ? (unsigned)bits : out->bits;
    }
    return inet_pton(out->family, address, out->bytes) == 1;
}

/* Halves `block` until each part is inside an allowed network, or outside all of them. */
static void
reject_in(struct network block, /* NOLINT(misc-no-recursion): 128 levels at most */
          const struct network *allowed,
          size_t n,
          struct pg_text *out)
{
    char address[INET6_ADDRSTRLEN] = "";
    bool is_touched = false;

    for (size_t i = 0; i < n; i++) {
        if (overlap(&block, &allowed[i])) {
            if (allowed[i].bits <= block.bits) {
                return;
            }
            is_touched = true;
        }
    }
    if (!is_touched) {
        (void)inet_ntop(block.family, block.bytes, address, sizeof address);
        pg_text_add(out, "host all,replication all %s/%u reject\n", address, block.bits);
        return;
    }
    const unsigned bit = block.bits++;

    reject_in(block, allowed, n, out);
    block.bytes[bit / 8] |= (uint8_t)(0x80U >> bit % 8);
    reject_in(block, allowed, n, out);
}

void
access_outside_reject(const char *networks, struct pg_text *out)
{
    struct network *allowed = MUST(calloc(strlen(networks) / 2 + 1, sizeof *allowed));
    size_t n = 0;

    while (*(networks += strspn(networks, SEPARATORS)) != '\0') {
        const size_t len = strcspn(networks, SEPARATORS);

        n += parse(networks, len, &allowed[n]);
        networks += len;
    }
    reject_in((struct network){.family = AF_INET}, allowed, n, out);
    reject_in((struct network){.family = AF_INET6}, allowed, n, out);
    free(allowed);
}
