/*
 * The gateways' place in the agent: their names and facts become events, the core's words
 * become sessions.
 */
#include "agent/log/log.h"
#include "agent/shell/agent.h"

static void
on_list(void *data, const struct gateway_list *list)
{
    struct event e = {.type = EVENT_GATEWAYS};

    e.gateways = *list;
    agent_event(data, &e);
}

static void
on_facts(void *data, const struct gateway_facts *facts)
{
    struct event e = {.type = EVENT_GATEWAY};

    e.gateway = *facts;
    agent_event(data, &e);
}

static void
on_log(void *data, int level, const char *event, const char *text)
{
    (void)data;
    log_write((uint8_t)level, event, "%s", text);
}

static struct gateways_config
gateways_config_of(const struct config *c)
{
    return (struct gateways_config){.hosts = c->gateway_hosts,
                                    .pcp_port = c->port_pcp,
                                    .user = c->pcp_user,
                                    .password = secrets_used(&c->secrets, SECRET_PCP)->bytes,
                                    .password_other =
                                        c->secrets.of[SECRET_PCP].generations[SECRET_OTHER].bytes,
                                    .on_list = on_list,
                                    .on_facts = on_facts,
                                    .on_log = on_log};
}

int
agent_gateways_check(const struct config *c, struct err *err)
{
    const struct gateways_config config = gateways_config_of(c);

    return c->gateway_hosts[0] == 0 ? HA_OK : gateways_check(&config, err);
}

int
agent_gateways_open(struct agent *agent, struct err *err)
{
    struct gateways_config config = gateways_config_of(&agent->config);

    config.loop = &agent->loop;
    config.data = agent;
    return config.hosts[0] == 0 ? HA_OK : gateways_open(&config, &agent->gateways, err);
}

void
agent_gateway_run(struct agent *agent, const struct effect *e)
{
    REQUIRE(agent->gateways != NULL, "the core knows gateways by their list alone");
    gateways_run(agent->gateways, e->gateway.address, e->gateway.ops, e->gateway.n_ops);
}
