/*
 * at_risk.h - GET /hawser/at-risk: this member looks afresh at what a switchover would lose.
 *
 * The answer comes after the others were told, so their status and plans have the result too.
 */
#ifndef HA_SHELL_AT_RISK_H
#define HA_SHELL_AT_RISK_H

struct agent;
struct http_exchange;
struct http_request;

void agent_at_risk_on_request(struct agent *agent,
                              const struct http_request *request,
                              struct http_exchange *exchange);

#endif
