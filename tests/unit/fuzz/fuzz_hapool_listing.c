/*
 * Goal:   no answer of a name server crashes a gateway, and a single one never ends it.
 * Method: the bytes are a datagram. A pair of sockets stands for the way to Docker's resolver, so
 *         nothing is sent to a network.
 */
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/hapool/listing.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct hapool_config config;
    int ends[2];

    if (config.run_dir[0] == '\0') {
        (void)snprintf(config.run_dir, sizeof config.run_dir, "%s", scratch_file("unused", "", 0));
        listing_note_health(&config);
    }
    REQUIRE(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, ends) == 0 &&
                send(ends[1], data, len, 0) == (ssize_t)len,
            "a datagram can be sent");
    /* With a time to ask at, the listing has begun, and opens no socket of its own. */
    struct listing l = {.state = LISTING_AWAITED, .fd = ends[0], .ask_at = 1, .name = "tasks.a"};

    listing_follow(&l, &config);
    REQUIRE(l.state != LISTING_MISSING && l.state != LISTING_LOST, "one miss is not enough");
    REQUIRE(l.n_misses == (l.state == LISTING_AWAITED), "only the resolver's word is a miss");
    if (l.state != LISTING_DONE) {
        (void)close(ends[0]);
    }
    (void)close(ends[1]);
    return 0;
}
