#include "base/system/address.h"

#include <arpa/inet.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool
address_normalise(const char *text, char out[HA_ADDRESS_MAX])
{
    struct in_addr v4;
    struct in6_addr v6;

    if (inet_pton(AF_INET, text, &v4) == 1) {
        return inet_ntop(AF_INET, &v4, out, HA_ADDRESS_MAX) != NULL;
    }
    if (inet_pton(AF_INET6, text, &v6) != 1) {
        return false;
    }
    if (IN6_IS_ADDR_V4MAPPED(&v6)) {
        return inet_ntop(AF_INET, &v6.s6_addr[12], out, HA_ADDRESS_MAX) != NULL;
    }
    return inet_ntop(AF_INET6, &v6, out, HA_ADDRESS_MAX) != NULL;
}

/* `network` is cut at its slash. */
static bool
is_in_network(const char *address, char *network)
{
    const int family = strchr(address, ':') != NULL ? AF_INET6 : AF_INET;
    const unsigned long width = family == AF_INET6 ? 128 : 32;
    unsigned char own[sizeof(struct in6_addr)];
    unsigned char net[sizeof(struct in6_addr)];
    char *slash = strchr(network, '/');
    unsigned long bits = width;

    if (slash != NULL) {
        *slash = '\0';
        bits = strtoul(slash + 1, NULL, 10);
    }
    if (bits > width || inet_pton(family, address, own) != 1 ||
        inet_pton(family, network, net) != 1) {
        return false;
    }
    return memcmp(own, net, bits / 8) == 0 &&
           (bits % 8 == 0 || (own[bits / 8] ^ net[bits / 8]) >> (8 - bits % 8) == 0);
}

bool
address_is_within(const char *address, const char *networks)
{
    for (const char *at = networks; *at != '\0'; at += strspn(at, ",")) {
        char network[INET6_ADDRSTRLEN + sizeof "/128"];
        const size_t len = strcspn(at, ",");

        (void)snprintf(network, sizeof network, "%.*s", (int)len, at);
        if (is_in_network(address, network)) {
            return true;
        }
        at += len;
    }
    return false;
}
