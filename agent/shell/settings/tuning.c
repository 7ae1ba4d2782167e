#include "agent/shell/settings/tuning.h"

#include <string.h>

#include "agent/config/config_live.h"
#include "agent/config/config_tags.h"
#include "agent/shell/room.h"
#include "base/reason.h"
#include "store/state/defaults.h"
#include "store/state/pins.h"

void
tuning_judge(struct agent *agent,
             const struct document *before,
             const struct document *candidate,
             document_verdict verdict)
{
    const struct state *s = &agent->core.state;
    struct declaration deployed = pins_deployed(s);
    const bool is_suspended = s->is_sync_suspended;
    struct err err = {0};

    /* No tag can block commits under the default, because that falls back to `on`. */
    if ((s->by_default & PIN_BIT(PIN_SYNC)) != 0 && defaults_sync_now(s, &deployed) != SYNC_OFF) {
        deployed.sync = SYNC_ON;
    }
    if (deployed.n_members == 0) {
        (void)reason_set(
            &err,
            HA_EBUSY,
            REASON_NO_CLUSTER,
            "this agent does not belong to a cluster yet; try again when it has joined");
    } else if (config_live_judge(
                   &agent->config, &deployed, is_suspended, before, candidate, &err) == HA_OK &&
               room_check_change(agent, before, candidate, &err) == HA_OK) {
        err = (struct err){0};
        config_live_warn_of_change(before, candidate, &err);
        err.code = HA_OK; /* the text of a verdict that accepts is a warning */
    }
    verdict(agent, &err);
}

/* The HTTP server reads its networks from the configuration itself. */
static void
put_in_force(struct agent *agent, const struct config *next)
{
    struct config *c = &agent->config;

    config_live_copy(LIVE_NODE, next, c);
    /* These two also have what is worked out from the variables. */
    c->core = next->core;
    c->backup.plan = next->backup.plan;
    log_write_up_to(c->log_level);
    if (agent->postgres != NULL) {
        const struct postgres_config tuned = {.client_networks = c->client_networks,
                                              .sick_ms = c->core.sick_ms,
                                              .statement_reserve = c->core.statement_reserve,
                                              .variables = c->postgres};

        postgres_tune(agent->postgres, &tuned);
    }
}

/* Only the variables that stand for tags are read again, so that a tag that was removed is gone. */
static void
keep_settings(struct agent *agent, struct config *scratch)
{
    struct config *c = &agent->config;

    c->core.has_pins = false;
    if (config_live_read(c, &c->file, NULL, agent_document_place(agent), scratch, NULL) == HA_OK) {
        config_live_copy(LIVE_TAG, scratch, c);
    }
}

void
tuning_tell_core(struct agent *agent)
{
    struct core_config *config = &agent->tuning.of_core;
    const struct event changed = {.type = EVENT_CONFIG, .config = config};

    *config = agent->config.core;
    config->backup_sum = agent->core.config.backup_sum; /* no setting changes it */
    /* It is not appointed again, and under either policy it gives back the reign that it holds:
     * while that is neither open nor vacant, not even an operator could move the primary. */
    if (agent->promotion.is_aside) {
        config->is_nofailover = true;
        config->on_crash = ON_CRASH_FAILOVER;
    }
    if (agent->core.status_at.ms == 0) {
        core_configure(&agent->core, config);
    } else {
        agent_event(agent, &changed);
    }
}

/* The tags count whatever becomes of the settings: a delay must not be lost to a wrong one. */
static int
take(struct agent *agent, struct err *err)
{
    static struct config next;
    const struct config *c = &agent->config;
    const struct document *doc = agent_document(agent);
    const struct document_place place = agent_document_place(agent);
    const int rc = config_live_read(c, &c->file, doc, place, &next, err);

    if (rc == HA_OK || config_live_salvage(c, doc, place, &next)) {
        put_in_force(agent, &next);
    } else {
        keep_settings(agent, &next);
    }
    config_tags_apply(doc, &agent->config.core);
    tuning_tell_core(agent);
    return rc;
}

static void
report(char problem[HA_ERR_TEXT_MAX], int rc, const struct err *err)
{
    if (rc == HA_OK) {
        problem[0] = 0;
        return;
    }
    memcpy(problem, err->text, HA_ERR_TEXT_MAX);
    log_write_rule(LOG_LEVEL_ERROR,
                   RULE_SETTINGS_REFUSED,
                   "agent_settings",
                   TEXT_OF_RULE_SETTINGS_REFUSED,
                   problem);
}

void
tuning_follow(struct agent *agent, const struct document *doc, struct document_place place)
{
    struct err err = {0};
    struct err warnings = {0};

    (void)place;
    if (doc != NULL) {
        config_live_warn_of_stored(doc, &warnings);
    }
    if (warnings.text[0] != 0) {
        log_write(LOG_LEVEL_WARN, "agent_settings", "stored setting %s", warnings.text);
    }
    report(agent->tuning.problem, take(agent, &err), &err);
}

static void
read_in_pool(void *data)
{
    struct agent *agent = data;
    struct agent_tuning *t = &agent->tuning;

    t->rc = config_live_read_file(agent->config.settings_path, &t->file, &t->err);
}

/* A file that is wrong is refused as a whole, and the former one stays in force. */
static void
on_read(void *data)
{
    static struct config tried;
    struct agent *agent = data;
    struct agent_tuning *t = &agent->tuning;

    if (agent->is_ending) {
        return;
    }
    const struct document *doc = agent_document(agent);
    const struct document_place place = agent_document_place(agent);

    if (t->rc == HA_OK) {
        t->rc = config_live_read(&agent->config, &t->file, doc, place, &tried, &t->err);
        if (t->rc != HA_OK) {
            err_prefix(&t->err, "HA_SETTINGS_FILE=%s", agent->config.settings_path);
        }
    }
    if (t->rc == HA_OK) {
        struct err warnings = {0};

        config_live_warn_of_file(&t->file, &warnings);
        if (warnings.text[0] != 0) {
            log_write(LOG_LEVEL_WARN, "agent_settings", "HA_SETTINGS_FILE: %s", warnings.text);
        }
        agent->config.file = t->file;
        tuning_follow(agent, doc, place);
        log_write(LOG_LEVEL_INFO, "agent_settings", "HA_SETTINGS_FILE was read again");
    }
    report(t->file_problem, t->rc, &t->err);
    if (t->is_due) {
        tuning_read_file(agent);
    }
}

void
tuning_read_file(struct agent *agent)
{
    struct agent_tuning *t = &agent->tuning;

    t->is_due = t->work.is_running;
    if (t->work.is_running || agent->is_ending || agent->config.settings_path[0] == 0) {
        return;
    }
    offload_start(&t->work, &agent->loop, read_in_pool, on_read, agent);
}
