/*
 * verbs.h - what hactl can do, one function each; the table of args.c names them.
 */
#ifndef HA_TOOLS_VERBS_H
#define HA_TOOLS_VERBS_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_leader(struct context *context); /* show.c */
enum exit_status verb_status(struct context *context);
enum exit_status verb_members(struct context *context);
enum exit_status verb_guarantee(struct context *context);
enum exit_status verb_topology(struct context *context);
enum exit_status verb_history(struct context *context);
enum exit_status verb_explain(struct context *context);
enum exit_status verb_version(struct context *context);
enum exit_status verb_dsn(struct context *context);
enum exit_status verb_uri(struct context *context);
enum exit_status verb_audit(struct context *context); /* audit.c */
enum exit_status verb_log(struct context *context);   /* log.c */
enum exit_status verb_events(struct context *context);
enum exit_status verb_pause(struct context *context);
enum exit_status verb_resume(struct context *context);
enum exit_status verb_level(struct context *context);
enum exit_status verb_failover(struct context *context); /* force.c */
enum exit_status verb_recover(struct context *context);
enum exit_status verb_accept(struct context *context);
enum exit_status verb_gateway(struct context *context); /* gateway.c */
enum exit_status verb_plan(struct context *context);    /* plan.c */

#endif
