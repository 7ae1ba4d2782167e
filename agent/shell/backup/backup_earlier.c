#include "agent/shell/backup/backup_earlier.h"

#include <stdlib.h>

#include "agent/shell/backup/backup_run.h"
#include "base/memory.h"
#include "store/state/voters.h"

#define AGAIN_MS 10000

struct backup_earlier {
    uv_timer_t timer;
    struct backup_run run;
};

/* Witnesses and readers do not need access to the repository. */
bool
backup_earlier_is_needed(const struct config *config)
{
    const struct core_config *core = &config->core;

    return config->backup.repository[0] != '\0' && config->backup.restore_from[0] == '\0' &&
           !core->is_standby_of && !core->is_joining && core->cluster_id == 0 &&
           core->kind == MEMBER_DATABASE &&
           !declaration_lists_reader(&core->declaration, core->address);
}

static void check(uv_timer_t *timer);

static void
on_checked(struct agent *agent, int status)
{
    struct backup_earlier *b = agent->earlier;
    json_t *earlier = backup_run_told(&b->run, "earlier");
    struct event e = {.type = EVENT_REPOSITORY, .repository.verdict = REPOSITORY_HAS_NONE};

    if (json_is_string(earlier)) {
        e.repository.verdict = REPOSITORY_HAS_EARLIER;
        e.repository.cluster_id = strtoull(json_string_value(earlier), NULL, 16);
    } else if (status != 0) {
        e.repository.verdict = REPOSITORY_UNREADABLE;
        backup_text_copy(e.repository.cause, sizeof e.repository.cause, b->run.said);
    }
    json_decref(earlier);
    if (e.repository.verdict != REPOSITORY_HAS_NONE) {
        (void)uv_timer_start(&b->timer, check, AGAIN_MS, 0);
    }
    agent_event(agent, &e);
}

static void
check(uv_timer_t *timer)
{
    struct agent *agent = timer->data;
    const struct durable *durable = &agent->core.durable;

    if (!agent->is_ending && durable->id == 0 && durable->cluster_id == 0) {
        backup_run_start(
            &agent->earlier->run, agent, &(struct backup_order){.verb = "earlier"}, on_checked);
    }
}

void
backup_earlier_open(struct agent *agent)
{
    if (agent->core.config.checks_repository) {
        struct backup_earlier *b = agent->earlier = MUST(calloc(1, sizeof *b));

        REQUIRE(uv_timer_init(&agent->loop, &b->timer) == 0, "a timer can be made");
        b->timer.data = agent;
        (void)uv_timer_start(&b->timer, check, 0, 0);
    }
}
