/*
 * api_cache.h - a page is rendered once for each step of the core, however many ask for it.
 *
 * Pages also depend on the clock. A copy is therefore never older than API_CACHE_MS, and never
 * outlives the lease that it may speak of.
 *
 * Memory: all zero is an empty cache; it owns its answers until api_cache_free().
 */
#ifndef HA_NET_API_CACHE_H
#define HA_NET_API_CACHE_H

#include "agent/api/api.h"

#define API_CACHE_MS 20
#define API_CACHE_PAGES 8
#define API_CACHE_TARGET_MAX 64

struct api_cache {
    struct api_cache_page {
        char target[API_CACHE_TARGET_MAX];
        struct mono until;
        struct api_answer answer;
    } pages[API_CACHE_PAGES];
    uint64_t n_rendered;
};

/* As api_handle(). The answer is borrowed until the next call of this header. */
const struct http_answer *api_cache_get(struct api_cache *cache,
                                        const struct api_view *view,
                                        const struct http_request *request);

/* The core has made a step. */
void api_cache_expire(struct api_cache *cache);

void api_cache_free(struct api_cache *cache);

#endif
