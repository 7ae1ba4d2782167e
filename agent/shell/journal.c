#include "agent/shell/journal.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/api/api_answer.h"
#include "agent/events/detector.h"
#include "agent/shell/http/audit.h"
#include "base/memory.h"
#include "base/system/clock.h"

#define EVENTS_KEPT 300
#define CLOSE_PATIENCE_S 1

/* While writes wait, the reason is logged again after so much time, or so many of PostgreSQL's
 * lines: the end of the log always has it, although none of those lines is left out. */
#define REMIND_MS 60000
#define REMIND_LINES 50
#define REMIND_PAUSE_MS 1000

struct agent_journal {
    struct detector detector;
    struct audit_trail *trail;
    struct mono reminded_at;
    uint64_t n_postgres_lines; /* since then */
};

static void
on_hook_log(int level, const char *event, const char *text)
{
    log_write((uint8_t)level, event, "%s", text);
}

static struct hooks_config
hooks_config_of(const struct config *c)
{
    return (struct hooks_config){.host = {.guardian = c->guardian,
                                          .server_env = c->server_env,
                                          .uid = c->uid,
                                          .gid = c->gid,
                                          .timeout_ms = c->hook_timeout_ms,
                                          .on_log = on_hook_log},
                                 .dir = c->hooks_dir,
                                 .webhook_url = c->webhook_url,
                                 .webhook_secret = c->webhook_secret.bytes};
}

struct hook_host
journal_hook_host(struct agent *agent)
{
    struct hook_host host = hooks_config_of(&agent->config).host;

    host.loop = &agent->loop;
    return host;
}

int
journal_check(const struct config *config, struct err *err)
{
    const struct hooks_config hooks = hooks_config_of(config);

    return config->core.kind == MEMBER_DATABASE ? hooks_check(&hooks, err) : HA_OK;
}

struct cluster_event_source
journal_source(const struct agent *agent)
{
    return (struct cluster_event_source){.cluster = agent->config.scope,
                                         .node = agent->config.core.name,
                                         .address = agent->config.core.address,
                                         .role = agent->journal->detector.role,
                                         .member = agent->core.durable.id};
}

uint64_t
journal_newest(const struct agent *agent)
{
    return audit_trail_newest(agent->journal->trail);
}

void
journal_add(struct agent *agent, const struct cluster_event *event)
{
    struct cluster_event_source source = journal_source(agent);

    source.number = journal_newest(agent) + 1;
    audit_trail_add_line(agent->journal->trail, 0, cluster_event_encode(event, &source));
    if (!event->is_announced_here) {
        return;
    }
    log_write_rule(cluster_event_level(event->kind),
                   event->rule,
                   cluster_event_name(event->kind),
                   "%s",
                   event->text);
    if (agent->hooks != NULL) {
        hooks_notify(agent->hooks, event, &source);
    }
}

static void
on_event(void *data, const struct cluster_event *event)
{
    journal_add(data, event);
}

int
journal_open(struct agent *agent, struct err *err)
{
    static const struct audit_file FILE_OF_EVENTS = {"events.jsonl", EVENTS_KEPT, false};
    struct hooks_config hooks = hooks_config_of(&agent->config);
    struct agent_journal *j = MUST(calloc(1, sizeof *j));
    size_t n_damaged = 0;

    agent->journal = j;
    j->trail =
        audit_trail_open_files(fs_posix(), agent->config.state_dir, &FILE_OF_EVENTS, 1, &n_damaged);
    if (n_damaged > 0) {
        log_write(LOG_LEVEL_WARN,
                  "events",
                  "some past events are missing from the history, because of damaged lines in "
                  "events.jsonl: %zu. The database is not affected, and no action is needed",
                  n_damaged);
    }
    detector_init(&j->detector, &agent->core, on_event, agent);
    hooks.host.loop = &agent->loop;
    return agent->config.core.kind == MEMBER_DATABASE ? hooks_open(&hooks, &agent->hooks, err)
                                                      : HA_OK;
}

void
journal_end(struct agent *agent)
{
    if (agent->journal != NULL) {
        detector_end(&agent->journal->detector, &agent->core);
    }
}

void
journal_close(struct agent *agent)
{
    if (agent->journal != NULL) {
        audit_trail_close(agent->journal->trail, CLOSE_PATIENCE_S);
        free(agent->journal);
        agent->journal = NULL;
    }
}

void
journal_count_postgres_line(struct agent *agent)
{
    agent->journal->n_postgres_lines++;
}

static void
remind(struct agent_journal *j, const struct core *core)
{
    const int64_t passed_ms = mono_sub(core->now, j->reminded_at);
    struct cluster_event outage;

    if (passed_ms < REMIND_PAUSE_MS) {
        return;
    }
    if (detector_explain_outage(&j->detector, core, &outage)) {
        if (passed_ms < REMIND_MS && j->n_postgres_lines < REMIND_LINES) {
            return;
        }
        log_write_rule(LOG_LEVEL_ERROR, outage.rule, "outage", "%s", outage.text);
    }
    j->reminded_at = core->now;
    j->n_postgres_lines = 0;
}

void
journal_follow(struct agent *agent)
{
    if (!agent->is_ending) {
        detector_follow(&agent->journal->detector, &agent->core);
        remind(agent->journal, &agent->core);
    }
}

void
journal_page(const struct agent *agent, const char *query, struct api_answer *out)
{
    audit_page_of(agent->journal->trail, agent->core.config.address, query, out);
}
