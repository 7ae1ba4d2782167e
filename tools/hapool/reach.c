/*
 * Whether an agent tells our Pgpool by itself: a Swarm's names and overlay network come late after
 * a deploy, and go wrong for a while when a node is lost.
 */
#include "tools/hapool/hapool.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <jansson.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

static size_t
copy_address(const struct sockaddr *from, uint8_t out[16])
{
    if (from->sa_family == AF_INET) {
        memcpy(out, &((const struct sockaddr_in *)(const void *)from)->sin_addr, 4);
        return 4;
    }
    memcpy(out, &((const struct sockaddr_in6 *)(const void *)from)->sin6_addr, 16);
    return 16;
}

size_t
hapool_own_nets(struct hapool_net *nets, size_t max)
{
    struct ifaddrs *all = NULL;
    size_t n = 0;

    if (getifaddrs(&all) != 0) {
        return 0;
    }
    for (const struct ifaddrs *a = all; a != NULL && n < max; a = a->ifa_next) {
        if (a->ifa_addr == NULL || a->ifa_netmask == NULL || (a->ifa_flags & IFF_LOOPBACK) != 0 ||
            (a->ifa_addr->sa_family != AF_INET && a->ifa_addr->sa_family != AF_INET6)) {
            continue;
        }
        memset(&nets[n], 0, sizeof nets[n]);
        nets[n].family = a->ifa_addr->sa_family;
        (void)copy_address(a->ifa_addr, nets[n].address);
        (void)copy_address(a->ifa_netmask, nets[n].mask);
        n++;
    }
    freeifaddrs(all);
    return n;
}

static bool
is_neighbour(const struct hapool_net *net, const uint8_t address[16])
{
    for (size_t i = 0; i < (net->family == AF_INET ? 4 : 16); i++) {
        if (((net->address[i] ^ address[i]) & net->mask[i]) != 0) {
            return false;
        }
    }
    return true;
}

/* Its family, or 0. */
static int
parse_address(const char *text, uint8_t address[16])
{
    return text == NULL                              ? 0
           : inet_pton(AF_INET, text, address) == 1  ? AF_INET
           : inet_pton(AF_INET6, text, address) == 1 ? AF_INET6
                                                     : 0;
}

struct hapool_peers
hapool_list_peers(const struct json_t *gateways, const struct hapool_net *nets, size_t n_nets)
{
    struct hapool_peers peers = {0};

    for (size_t i = 0; i < json_array_size(gateways) && peers.n < HAPOOL_PEERS_MAX; i++) {
        const char *text =
            json_string_value(json_object_get(json_array_get(gateways, i), "address"));
        uint8_t address[16] = {0};
        const int family = parse_address(text, address);
        bool is_own = family == AF_INET && address[0] == IN_LOOPBACKNET;

        for (size_t k = 0; k < n_nets; k++) {
            is_own |=
                nets[k].family == family && memcmp(nets[k].address, address, sizeof address) == 0;
        }
        if (family != 0 && !is_own) {
            (void)snprintf(peers.at[peers.n++], HAPOOL_ADDRESS_MAX, "%s", text);
        }
    }
    return peers;
}

enum hapool_reach
hapool_reach(const struct json_t *gateways, const struct hapool_net *nets, size_t n_nets)
{
    enum hapool_reach reach = json_is_array(gateways) && json_array_size(gateways) == 0
                                  ? HAPOOL_REACH_NOT
                                  : HAPOOL_REACH_UNKNOWN;
    size_t i;
    json_t *g;

    json_array_foreach(gateways, i, g)
    {
        const char *text = json_string_value(json_object_get(g, "address"));
        uint8_t address[16] = {0};
        const int family = parse_address(text, address);

        for (size_t k = 0; k < n_nets; k++) {
            if (nets[k].family != family || !is_neighbour(&nets[k], address)) {
                continue;
            }
            if (memcmp(nets[k].address, address, sizeof address) == 0) {
                const json_t *is_reached = json_object_get(g, "is_reached");

                return json_is_true(is_reached)    ? HAPOOL_REACH_YES
                       : json_is_false(is_reached) ? HAPOOL_REACH_NOT
                                                   : HAPOOL_REACH_UNKNOWN;
            }
            reach = HAPOOL_REACH_NOT;
        }
    }
    return reach;
}
