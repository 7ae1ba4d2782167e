/*
 * finding.h - how a function of kinds.def adds one to the list.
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
#include "agent/api/findings/kinds.h"

#define FINDING_CLUSTER "" /* for finding_blame(): a cause that is about no member */

/* What a function of kinds.def works with. */
struct finder {
    const struct picture *picture;
    const struct advice *advice;
    const struct readiness *readiness;
    const struct finding_kind *kind; /* the one that is looked for */
    json_t *list;
};

/* Adds a finding about the member at `address`, or about the cluster for NULL. The format gives
 * the line that hactl prints. */
json_t *finding_add(const struct finder *f, const char *address, const char *fmt, ...)
    HA_PRINTF(3, 4);

/* The same for a finding that is also a line of "drift" (warnings.h). The format gives what follows
 * the member's name. A rule other than RULE_NONE gives the advice and the page. */
json_t *
finding_warn(const struct finder *f, const char *address, uint16_t rule, const char *fmt, ...)
    HA_PRINTF(4, 5);

/* Makes that finding a line of "alerts" instead, which says that a server or a disk fails. */
void finding_set_title(json_t *finding, const char *title);

/* The further keys of that line; NULL for a finding that has no line. */
json_t *finding_facts(const json_t *finding);

void finding_set_rule(json_t *finding, uint16_t rule);

/* What to do, and the command to paste. Either may be NULL. The caller names `to_do`, but not the
 * command, which is a single one as for add_command(). */
void finding_advise(json_t *finding, const char *to_do, const char *command);

/* Tells apart the findings of one kind and one member, such as those of two slots. */
void finding_set_item(json_t *finding, const char *item);

/* The finding is a part of planned work, so it is told only if it outlasts that time. */
void finding_set_planned(json_t *finding, int tell_after_s);

/* Nothing has to be done in this case, so the finding is a note, and nobody is told. */
void finding_set_note(json_t *finding, const char *risk);

/* A severity of a later version counts as a warning. */
enum finding_severity finding_severity_of(const json_t *finding);

/* The finding's cause is to be looked for at that address, and not at the finding's own. NULL
 * changes nothing. */
void finding_blame(json_t *finding, const char *address);

/* The status begins the finding's line with its severity. */
void finding_set_label(json_t *finding);

/* Only this agent can know it. */
void finding_set_own(const struct finder *f, json_t *finding);

/* The first finding with that id, or NULL. */
json_t *finding_with_id(const json_t *list, const char *id);

#endif
