/*
 * finders.h - the functions of kinds.def. Each adds the findings of its kind that hold now.
 */
#ifndef HA_API_FINDERS_H
#define HA_API_FINDERS_H

#include "agent/api/findings/finding.h"

/* ---- find_cluster.c: what every agent can see ---- */

void find_outage(const struct finder *f);
void find_rejected_clients(const struct finder *f);
void find_failover(const struct finder *f);
void find_lost_members(const struct finder *f);
void find_not_ready(const struct finder *f);
void find_too_few_members(const struct finder *f);
void find_pause(const struct finder *f);
void find_no_election(const struct finder *f);
void find_idle_standbys(const struct finder *f);
void find_lagging_standbys(const struct finder *f);
void find_unshared_outlooks(const struct finder *f);
void find_unprotected_commits(const struct finder *f);
void find_no_backups(const struct finder *f);
void find_pending_restarts(const struct finder *f);
void find_due_switchover(const struct finder *f);
void find_missed_schedules(const struct finder *f);
void find_nobody_told(const struct finder *f);

/* ---- find_gateways.c ---- */

void find_no_gateway(const struct finder *f);
void find_unconfirmed_writes(const struct finder *f);
void find_lost_gateways(const struct finder *f);
void find_wrong_gateways(const struct finder *f);
void find_silent_gateways(const struct finder *f);
void find_one_gateway(const struct finder *f);
void find_full_gateways(const struct finder *f);
void find_interpreting_gateways(const struct finder *f);
void find_balancing_gateways(const struct finder *f);

/* ---- find_own.c: what an agent knows only of itself ---- */

void find_refused_access(const struct finder *f);
void find_site_lag(const struct finder *f);
void find_refused_setting(const struct finder *f);
void find_undeclared(const struct finder *f);
void find_waiting_restart(const struct finder *f);
void find_certificate_problem(const struct finder *f);
void find_refused_secret(const struct finder *f);
void find_rotation(const struct finder *f);
void find_audit_problem(const struct finder *f);
void find_failing_hook(const struct finder *f);
void find_failing_receivers(const struct finder *f);
void find_lost_log_lines(const struct finder *f);

/* ---- find_warnings.c ---- */

/* Runs before all rows: each warning becomes a finding of its own kind. */
void find_warnings(const struct finder *f);

/* Runs last: the members whose rule asks for attention, and is in no finding yet. */
void find_rules(const struct finder *f);

/* True if a finding has the rule that this member acts by. */
bool find_has_rule_of(const struct finder *f, const struct picture_member *m);

#endif
