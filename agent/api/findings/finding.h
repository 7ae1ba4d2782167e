/*
 * finding.h - the kinds of findings, and how a function of kinds.def adds one to the list.
 *
 * A finding is a JSON object with the keys of docs/reference/http-api.md, because agents send it to
 * each other and to clients in that form.
 *
 * Memory: the list owns its findings; a returned finding is borrowed.
 */
#ifndef HA_API_FINDING_H
#define HA_API_FINDING_H

#include <jansson.h>

#include "agent/api/api_picture.h"
#include "agent/core/advice/advice.h"

#define FINDING_RULES_MAX 8
#define FINDING_NEVER (-1)

enum finding_severity { SEVERITY_NOTE, SEVERITY_WARNING, SEVERITY_PROBLEM, SEVERITY_CRITICAL };

/* Which agent can find it. The others have it from that agent's report. */
enum finding_scope { SCOPE_EVERY_AGENT = 0, SCOPE_OWN, SCOPE_RAFT_LEADER };

struct finder;

struct finding_kind {
    const char *code;
    enum finding_severity severity;
    int tell_after_s;
    const char *topic;
    const char *see;
    const char *risk;
    void (*find)(const struct finder *finder);
    enum finding_scope scope; /* of what `find` adds */
    uint16_t rules[FINDING_RULES_MAX];
    enum advice_problem problem; /* for find_outage() */
    const char *stops_writes;    /* the verdict's title while the finding holds; or NULL */
    bool doubts_writes;
    bool is_unready;   /* a failover would not work */
    bool is_told_once; /* its end is no news */
    bool is_quoting;   /* its text has words of users, in which an address stays an address */
};

/* What a function of kinds.def works with. */
struct finder {
    const struct picture *picture;
    const struct advice *advice;
    const struct readiness *readiness;
    const struct finding_kind *kinds; /* all of them, */
    size_t n_kinds;
    const struct finding_kind *kind; /* and the one that is looked for */
    json_t *list;
};

/* The kind that names the rule, else the last one. */
const struct finding_kind *finding_kind_of_rule(const struct finder *f, uint16_t rule);

/* Adds a finding about the member at `address`, or about the cluster for NULL. The format gives
 * the line that hactl prints. */
json_t *finding_add(const struct finder *f, const char *address, const char *fmt, ...)
    HA_PRINTF(3, 4);

/* What to do, and the command to paste. Either may be NULL. */
void finding_advise(json_t *finding, const char *to_do, const char *command);

/* Tells apart the findings of one kind and one member, such as those of two slots. */
void finding_set_item(json_t *finding, const char *item);

/* The finding is a part of planned work, so it is told only if it outlasts that time. */
void finding_set_planned(json_t *finding, int tell_after_s);

/* Only this agent can know it. */
void finding_set_own(const struct finder *f, json_t *finding);

/* The first finding with that id, or NULL. */
json_t *finding_with_id(const json_t *list, const char *id);

#endif
