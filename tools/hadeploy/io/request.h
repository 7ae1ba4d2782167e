/*
 * request.h - the command line of deploy/hawser, and what the script has found out since.
 *
 * commands.def has the fields, and steps.def the decisions.
 */
#ifndef HA_HADEPLOY_REQUEST_H
#define HA_HADEPLOY_REQUEST_H

#include <stdbool.h>

enum command_choice {
    CMD_NONE,
#define COMMAND(id, ...) CMD_##id,
#include "tools/hadeploy/commands.def"
};

enum decision_choice {
    DECIDE_NOTHING,
#define DECISION(id, name) DECIDE_##id,
#include "tools/hadeploy/steps.def"
};

/* In the order of the choices of --gateway. */
enum gateway_choice { USE_DEPLOYED, USE_PGPOOL, USE_PGBOUNCER, USE_BOTH, USE_HAPROXY };

struct request {
#define DECLARE_FLAG(field) bool field;
#define DECLARE_TEXT(field) const char *field; /* "" if it is not given */
#define DECLARE_NUMBER(field) long long field;
#define DECLARE_CHOICE(field) enum field##_choice field;
#define FIELD(kind, field, choices) DECLARE_##kind(field)
#include "tools/hadeploy/commands.def"
};

extern struct request request;

/* False if there is no such field. The value is borrowed. */
bool request_take(const char *field, const char *value);

/* The word for the value of a field of the kind CHOICE, such as &request.gateway. */
const char *request_word(const void *field);

/* Such a decision goes on without the Swarm, and is not held up by outdated members or files. */
bool request_only_looks(void);
bool wants_pgpool(void);
bool wants_pgbouncer(void);

#endif
