#include "agent/shell/http/watch.h"

#include <stdlib.h>
#include <string.h>

#include "agent/api/api_answer.h"
#include "agent/api/api_json.h"
#include "agent/api/gateway/api_hold.h"
#include "agent/api/status/api_public.h"
#include "agent/api/status/api_status.h"
#include "agent/shell/journal.h"
#include "base/system/clock.h"

#define BEAT_MS 950 /* the next step sends it */
#define PLACES_PER_ADDRESS 4
/* This bounds what a slow reader can make the agent queue, lets places change hands, and has the
 * client's certificate verified again. */
#define LIFE_MS 60000

/* A gateway that calls again has two streams for a moment. */
_Static_assert(AGENT_WATCHERS_MAX + POOLERS_MAX < HTTP_STREAMS_MAX,
               "watchers cannot take the stream of a gateway");

/* What gateways follow, and the rules: those are the sentences that the page shows. */
static uint64_t
digest_of(const struct core *core)
{
    uint64_t rules = (uint64_t)core->governor_rule << 16 | core->rule;

    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        rules = rules * 1009 + core->peers[i].status.rule;
    }
    return api_hold_digest(core) ^ rules;
}

/* One rendering for those watchers from `first` on that have logged in, or for the others. */
static void
send_rendering(struct agent *agent, size_t first, bool has_details)
{
    struct api_view view = agent->streams.view(agent);
    struct picture picture;

    if (!has_details) {
        api_public_view(&view);
    }
    picture_make(&picture, &view);
    json_t *status = api_status_json(&picture);

    put_u64(status, "wall_ms", view.wall_ms);
    put_u64(status, "newest_event", journal_newest(agent));
    char *line = json_dumps(status, JSON_COMPACT);

    json_decref(status);
    if (line == NULL) {
        return;
    }
    const size_t len = strlen(line);

    line[len] = '\n';
    for (size_t i = first; i < agent->watchers.n; i++) {
        if (agent->watchers.at[i].has_details == has_details) {
            (void)http_stream_write(agent->http, agent->watchers.at[i].ticket, line, len + 1);
        }
    }
    free(line);
}

static void
send_line(struct agent *agent, size_t first)
{
    bool is_wanted[2] = {false, false};

    for (size_t i = first; i < agent->watchers.n; i++) {
        is_wanted[agent->watchers.at[i].has_details] = true;
    }
    for (int has_details = 0; has_details <= 1; has_details++) {
        if (is_wanted[has_details]) {
            send_rendering(agent, first, has_details != 0);
        }
    }
}

void
watch_on_closed(struct agent *agent, struct http_ticket ticket)
{
    struct agent_watchers *all = &agent->watchers;

    for (size_t i = 0; i < all->n; i++) {
        if (all->at[i].ticket.number == ticket.number) {
            all->at[i] = all->at[--all->n];
            return;
        }
    }
}

void
watch_follow(struct agent *agent)
{
    struct agent_watchers *all = &agent->watchers;
    const struct mono now = agent->core.now;

    if (all->n == 0 || agent->http == NULL) {
        return;
    }
    const uint64_t digest = digest_of(&agent->core) + journal_newest(agent);

    if (digest == all->digest && mono_sub(now, all->sent_at) < BEAT_MS) {
        return;
    }
    all->digest = digest;
    all->sent_at = now;
    send_line(agent, 0);
    for (size_t i = all->n; i > 0; i--) {
        if (mono_sub(now, all->at[i - 1].since) >= LIFE_MS) {
            http_stream_end(agent->http, all->at[i - 1].ticket);
            watch_on_closed(agent, all->at[i - 1].ticket);
        }
    }
}

static bool
has_place(const struct agent_watchers *all, const char *address)
{
    size_t n_taken = 0;

    for (size_t i = 0; i < all->n; i++) {
        n_taken += strcmp(all->at[i].address, address) == 0;
    }
    return all->n < AGENT_WATCHERS_MAX && n_taken < PLACES_PER_ADDRESS;
}

void
watch_on_request(struct agent *agent,
                 const struct http_request *request,
                 struct http_exchange *exchange)
{
    struct agent_watchers *all = &agent->watchers;
    struct agent_watcher watcher = {.since = clock_mono(),
                                    .has_details =
                                        http_role_includes(agent->asked.role, HTTP_ROLE_OBSERVER)};
    struct api_answer refusal = {0};

    memcpy(watcher.address, request->remote, sizeof watcher.address);
    if (!has_place(all, watcher.address)) {
        api_answer_refuse(&refusal,
                          503,
                          REASON_BUSY,
                          "too many clients are watching (the limit is %d, and %d from one "
                          "address); poll /hawser/status instead",
                          AGENT_WATCHERS_MAX,
                          PLACES_PER_ADDRESS);
        api_answer_send(exchange, &refusal);
    } else if (http_stream_open(exchange, "application/x-ndjson", &watcher.ticket)) {
        all->at[all->n++] = watcher;
        send_line(agent, all->n - 1);
    }
}
