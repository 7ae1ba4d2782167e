#include "agent/api/api_cache.h"

#include <string.h>

const struct http_answer *
api_cache_get(struct api_cache *cache,
              const struct api_view *view,
              const struct http_request *request)
{
    const int64_t lease_ms = mono_sub(view->core->lease.deadline, view->now);
    const size_t size = strlen(request->target) + 1;
    struct api_cache_page *page;

    for (page = cache->pages; page < cache->pages + API_CACHE_PAGES; page++) {
        if (strcmp(page->target, request->target) == 0 && mono_sub(page->until, view->now) > 0) {
            return &page->answer.http;
        }
    }
    page = &cache->pages[cache->n_rendered++ % API_CACHE_PAGES];
    api_answer_free(&page->answer);
    api_handle(view, request, &page->answer);
    page->until =
        mono_add(view->now, lease_ms >= 0 && lease_ms < API_CACHE_MS ? lease_ms : API_CACHE_MS);
    page->target[0] = '\0';
    if (size <= sizeof page->target) {
        memcpy(page->target, request->target, size);
    }
    return &page->answer.http;
}

void
api_cache_expire(struct api_cache *cache)
{
    for (size_t i = 0; i < API_CACHE_PAGES; i++) {
        cache->pages[i].target[0] = '\0';
    }
}

void
api_cache_free(struct api_cache *cache)
{
    api_cache_expire(cache);
    for (size_t i = 0; i < API_CACHE_PAGES; i++) {
        api_answer_free(&cache->pages[i].answer);
    }
}
