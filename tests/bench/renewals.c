/*
 * renewals.c - the least that a lease of 2 s costs: two datagrams a second to each member, and
 * their answers. No TLS, no status, no Raft, no look at a server. For tests/bench/idle --floor.
 *
 *   renewals [ADDRESS...]    asks these, or else answers
 */
#include <arpa/inet.h>
#include <poll.h>
#include <stddef.h>
#include <sys/socket.h>

#include "base/require.h"

#define PORT 7399
#define EVERY_MS 500

int
main(int argc, char **argv)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(PORT)};
    struct pollfd in = {.fd = socket(AF_INET, SOCK_DGRAM, 0), .events = POLLIN};
    char message[48] = "";

    REQUIRE(bind(in.fd, (struct sockaddr *)&at, sizeof at) == 0, "the port is free");
    for (;;) {
        socklen_t len = sizeof at;

        if (poll(&in, 1, argc > 1 ? EVERY_MS : -1) > 0) {
            (void)recvfrom(in.fd, message, sizeof message, 0, (struct sockaddr *)&at, &len);
            if (argc == 1) {
                (void)sendto(in.fd, message, sizeof message, 0, (struct sockaddr *)&at, len);
            }
            continue;
        }
        for (int i = 1; i < argc; i++) {
            REQUIRE(inet_pton(AF_INET, argv[i], &at.sin_addr) == 1, "an address of IPv4");
            (void)sendto(in.fd, message, sizeof message, 0, (struct sockaddr *)&at, sizeof at);
        }
    }
}
