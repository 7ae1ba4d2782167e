/*
 * http_crowd.h - how the clients of the HTTP port share its places and the loop's time.
 *
 * The loop also renews the lease. Clients are therefore put into ranks by their address, and each
 * rank has its own places and its own share of the processor, TLS handshakes included. Within a
 * rank, the address that has used least is served first, and the one that has most gives way.
 *
 * Clock:  passed in.
 * Memory: plain data, the caller's; all zero is an empty crowd.
 */
#ifndef HA_NET_HTTP_CROWD_H
#define HA_NET_HTTP_CROWD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/net/http/http.h"

#define HTTP_SOURCES_MAX 1024
#define HTTP_WAITING_ROOM 32     /* more places of each rank, while as many wait for their turn */
#define HTTP_SHARE_US_PER_MS 100 /* of each rank: a tenth of one processor */
#define HTTP_BURST_US 20000      /* what a rank may use at once */
#define HTTP_REGULAR_AFTER_MS 3000
#define HTTP_VOUCHED_MS 600000

enum http_rank {
    HTTP_RANK_STRANGER = 0,
    HTTP_RANK_REGULAR, /* it came repeatedly while there was no crowd: a load balancer's checks */
    HTTP_RANK_MEMBER,  /* or it has proved that it has a key */
    HTTP_RANK_OWN,     /* this very host: the container's health check */
    HTTP_RANK_COUNT,
};

/* What is remembered of one address. */
struct http_source {
    char address[HTTP_ADDRESS_MAX];
    unsigned n_places;
    uint64_t used_us; /* as of seen_ms; it halves each second */
    uint64_t seen_ms;
    uint64_t calm_since_ms; /* its first request since the last crowd; 0 = none */
    uint64_t vouched_until_ms;
    bool is_regular;
};

struct http_crowd {
    struct http_source sources[HTTP_SOURCES_MAX];
    size_t n_sources;
    uint64_t paid_at_us[HTTP_RANK_COUNT]; /* when the rank's share covers all that it has used */
    uint64_t crowded_ms; /* when somebody without a key last lacked time or a place */
};

/* Counts one more place of an address. The source stays valid while n_places > 0. */
struct http_source *
http_crowd_enter(struct http_crowd *crowd, const char *address, uint64_t now_ms);

/* The rank that an address has earned; who is a member or this host, the caller knows. */
enum http_rank http_crowd_rank(const struct http_source *source, uint64_t now_ms);

/* The source has sent a well-formed request. */
void http_crowd_note_request(const struct http_crowd *crowd,
                             struct http_source *source,
                             uint64_t now_ms);

/* It was refused: it is no regular client any more, and goes behind the others for some seconds. */
void http_crowd_note_fault(struct http_source *source, uint64_t now_ms);

/* Processor time was used for a source. */
void http_crowd_charge(struct http_crowd *crowd,
                       struct http_source *source,
                       enum http_rank rank,
                       uint64_t used_us,
                       uint64_t now_ms);

/* False while the rank has used more than its share. */
bool http_crowd_has_time(const struct http_crowd *crowd, enum http_rank rank, uint64_t now_ms);

/* What a source has used lately, times its connections. The least is served first. */
uint64_t http_crowd_load(const struct http_source *source, uint64_t now_ms);

#endif
