#include "agent/net/http/http_crowd.h"

#include <stdio.h>
#include <string.h>

#define US_PER_MS 1000
#define CROWD_GONE_MS 1000 /* or the last requests of one flood would count for the next */
#define FAULT_US 200000    /* more than a client without faults can have used lately */
#define HALF_LIFE_MS 1000
#define WAIT_PER_USE (US_PER_MS / HTTP_SHARE_US_PER_MS)

_Static_assert(HTTP_SOURCES_MAX > HTTP_CONNECTIONS_MAX +
                                      HTTP_RANK_COUNT * (HTTP_RESERVED_MAX + HTTP_WAITING_ROOM) +
                                      HTTP_STREAMS_MAX,
               "there is always a source without a connection");

static uint64_t
used_lately_us(const struct http_source *source, uint64_t now_ms)
{
    const uint64_t halvings = now_ms / HALF_LIFE_MS - source->seen_ms / HALF_LIFE_MS;

    return halvings < 64 ? source->used_us >> halvings : 0;
}

uint64_t
http_crowd_load(const struct http_source *source, uint64_t now_ms)
{
    return used_lately_us(source, now_ms) * source->n_places;
}

void
http_crowd_note_fault(struct http_source *source, uint64_t now_ms)
{
    source->used_us = used_lately_us(source, now_ms) + FAULT_US;
    source->seen_ms = now_ms;
    source->is_regular = false;
    source->calm_since_ms = 0;
}

enum http_rank
http_crowd_rank(const struct http_source *source, uint64_t now_ms)
{
    if (now_ms < source->vouched_until_ms) {
        return HTTP_RANK_MEMBER;
    }
    return source->is_regular ? HTTP_RANK_REGULAR : HTTP_RANK_STRANGER;
}

/* Strangers first, so that a walk through many addresses takes nobody's rank away. */
static bool
is_forgotten_before(const struct http_source *a, const struct http_source *b, uint64_t now_ms)
{
    const enum http_rank rank_a = http_crowd_rank(a, now_ms);
    const enum http_rank rank_b = http_crowd_rank(b, now_ms);

    return rank_a != rank_b ? rank_a < rank_b : a->seen_ms < b->seen_ms;
}

struct http_source *
http_crowd_enter(struct http_crowd *crowd, const char *address, uint64_t now_ms)
{
    struct http_source *spare = NULL;

    for (size_t i = 0; i < crowd->n_sources; i++) {
        struct http_source *source = &crowd->sources[i];

        if (strcmp(source->address, address) == 0) {
            source->n_places++;
            return source;
        }
        if (source->n_places == 0 &&
            (spare == NULL || is_forgotten_before(source, spare, now_ms))) {
            spare = source;
        }
    }
    if (crowd->n_sources < HTTP_SOURCES_MAX) {
        spare = &crowd->sources[crowd->n_sources++];
    }
    REQUIRE(spare != NULL, "there are fewer connections than sources");
    *spare = (struct http_source){.n_places = 1, .seen_ms = now_ms};
    (void)snprintf(spare->address, sizeof spare->address, "%s", address);
    return spare;
}

void
http_crowd_note_request(const struct http_crowd *crowd, struct http_source *source, uint64_t now_ms)
{
    if (now_ms - crowd->crowded_ms < CROWD_GONE_MS) {
        return;
    }
    if (source->calm_since_ms <= crowd->crowded_ms) {
        source->calm_since_ms = now_ms;
    } else if (now_ms - source->calm_since_ms >= HTTP_REGULAR_AFTER_MS) {
        source->is_regular = true;
    }
}

bool
http_crowd_has_time(const struct http_crowd *crowd, enum http_rank rank, uint64_t now_ms)
{
    return crowd->paid_at_us[rank] < now_ms * US_PER_MS + (uint64_t)HTTP_BURST_US * WAIT_PER_USE;
}

void
http_crowd_charge(struct http_crowd *crowd,
                  struct http_source *source,
                  enum http_rank rank,
                  uint64_t used_us,
                  uint64_t now_ms)
{
    const uint64_t now_us = now_ms * US_PER_MS;
    uint64_t *paid_at_us = &crowd->paid_at_us[rank];

    source->used_us = used_lately_us(source, now_ms) + used_us;
    source->seen_ms = now_ms;
    /* One slow step of the agent itself must not close the port for ten times as long. */
    used_us = used_us < HTTP_BURST_US ? used_us : HTTP_BURST_US;
    *paid_at_us = (*paid_at_us > now_us ? *paid_at_us : now_us) + used_us * WAIT_PER_USE;
    if (rank <= HTTP_RANK_REGULAR && !http_crowd_has_time(crowd, rank, now_ms)) {
        crowd->crowded_ms = now_ms;
    }
}
