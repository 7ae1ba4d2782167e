/*
 * The findings from what an agent has measured or been told beside the members' statuses.
 */
#include <stdio.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/finders.h"
#include "agent/core/io/outlook.h"
#include "base/command_name.h"

#define CONNECTIONS_PERCENT 80
#define CLOCKS_APART_MS 5000
#define WEAKENING_SHOWN_MS 600000

void
find_few_connections(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct outlook_server *s = p->view->outlook == NULL ? NULL : &p->view->outlook->server;

    if (s == NULL || !p->is_leader || s->is_outdated || s->max_connections == 0 ||
        s->n_connections * 100 < s->max_connections * CONNECTIONS_PERCENT) {
        return;
    }
    json_t *finding = finding_add(
        f,
        p->core->config.address,
        "%s is close to its connection limit: at least %d%% of its %llu connections are in use",
        p->core->config.name,
        CONNECTIONS_PERCENT,
        (unsigned long long)s->max_connections);

    finding_advise(finding,
                   named_text("Make the applications' connection pools smaller, or raise the limit "
                              "with `hactl settings set max_connections=N` and `hactl restart "
                              "--pending`. To see who is using the connections, run:"),
                   "hactl query -c \"SELECT usename, datname, pg_catalog.count(*) "
                   "FROM pg_catalog.pg_stat_activity GROUP BY 1, 2\" --pinned");
}

void
find_clocks_apart(const struct finder *f)
{
    const struct picture *p = f->picture;
    const struct picture_member *first = p->self;
    const struct picture_member *last = p->self;
    int64_t least_ms = 0;
    int64_t most_ms = 0;

    if (p->self == NULL || p->view->board == NULL) {
        return;
    }
    for (const struct picture_member *m = p->members; m < p->members + p->n; m++) {
        const json_t *report = json_object_get(p->view->board->reports, m->address);
        const int64_t ahead_ms = json_integer_value(json_object_get(report, "ahead_ms"));

        if (m->is_fresh && ahead_ms > most_ms) {
            most_ms = ahead_ms;
            first = m;
        } else if (m->is_fresh && ahead_ms < least_ms) {
            least_ms = ahead_ms;
            last = m;
        }
    }
    if (most_ms - least_ms > CLOCKS_APART_MS) {
        finding_advise(
            finding_add(f,
                        NULL,
                        "The clock of %s is %lld seconds ahead of the clock of %s",
                        first->name,
                        (long long)((most_ms - least_ms + 500) / 1000),
                        last->name),
            "To synchronize the clocks with NTP, run `timedatectl set-ntp true` on each machine.",
            NULL);
    }
}

void
find_weakened_policy(const struct finder *f)
{
    const struct api_board *board = f->picture->view->board;
    char item[24];

    if (board == NULL || board->weakened[0] == 0 ||
        mono_sub(f->picture->now, board->weakened_at) > WEAKENING_SHOWN_MS) {
        return;
    }
    json_t *finding =
        finding_add(f,
                    NULL,
                    "A configuration change has reduced the protection of the cluster: %s",
                    board->weakened);

    finding_advise(
        finding,
        named_text("If you intended this, no action is needed. Otherwise, restore the previous "
                   "value in hawser.env and deploy again, or use `hactl settings set` if the value "
                   "was changed that way. To see when it changed, run:"),
        "hactl events");
    (void)snprintf(item, sizeof item, "%lld", (long long)board->weakened_at.ms);
    finding_set_item(finding, item);
}
