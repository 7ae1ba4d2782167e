#include "agent/shell/certificates.h"

#include <string.h>

#include "agent/shell/clock.h"
#include "agent/shell/liveness.h"

#define LOOK_MS 1000

static time_t
now_s(void)
{
    return (time_t)(clock_wall_ms() / 1000);
}

static void
secrets_of(const struct config *config, struct trust_secret out[2])
{
    const struct secret *cluster = &config->secrets.of[SECRET_CLUSTER];

    for (unsigned g = 0; g < SECRET_GENERATIONS; g++) {
        out[g].bytes = (const uint8_t *)cluster->generations[g].bytes;
        out[g].len = g < cluster->n ? cluster->generations[g].len : 0;
    }
}

int
agent_certificates_load(const struct config *config, struct trust_keeper *out, struct err *err)
{
    struct trust_secret secrets[2];

    secrets_of(config, secrets);
    return trust_keeper_open(out, &config->trust, secrets, now_s(), err);
}

static void
on_change(struct agent *agent)
{
    struct err err = {0};

    if (liveness_pin(agent->config.run_dir, agent->trust.http.cert, &err) != HA_OK) {
        log_write(LOG_LEVEL_ERROR, "certificates", "the health check will fail: %s", err.text);
    }
    log_write(LOG_LEVEL_INFO,
              "certificates",
              "new certificates are in force, valid for %lld days",
              (long long)((trust_keeper_expiry(&agent->trust) - now_s()) / TRUST_DAY_S));
}

static void
refresh(struct agent *agent)
{
    const char *problem = agent->trust.problem;
    char before[sizeof agent->trust.problem];

    memcpy(before, problem, sizeof before);
    if (trust_keeper_refresh(&agent->trust, now_s())) {
        on_change(agent);
    }
    if (problem[0] != '\0' && strcmp(problem, before) != 0) {
        log_write(LOG_LEVEL_WARN, "certificates", "%s", problem);
    }
}

static void
on_timer(uv_timer_t *timer)
{
    refresh(timer->data);
}

void
agent_certificates_watch(struct agent *agent)
{
    REQUIRE(uv_timer_init(&agent->loop, &agent->trust_timer) == 0, "a timer can be made");
    agent->trust_timer.data = agent;
    (void)uv_timer_start(&agent->trust_timer, on_timer, LOOK_MS, LOOK_MS);
}

void
agent_certificates_rekey(struct agent *agent)
{
    struct trust_secret secrets[2];
    struct err err = {0};

    secrets_of(&agent->config, secrets);
    if (trust_keeper_set_secrets(&agent->trust, secrets, &err) != HA_OK) {
        log_write(LOG_LEVEL_ERROR, "certificates", "%s", err.text);
    }
    refresh(agent);
}
