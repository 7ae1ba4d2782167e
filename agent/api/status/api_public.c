#include "agent/api/status/api_public.h"

#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/finding.h"
#include "base/names.h"
#include "base/text.h"

#define PRIVATE_EVENTS                                                                             \
    "backup_done backup_failed archiver_failing promotion_vetoed slot_lost data_damaged "          \
    "data_repaired"

/* Findings quote further facts, but these also reach the advice and the line about a failover. */
static bool
has_names(const struct pg_facts *pg)
{
    return pg->logical_slots[0] != '\0' || pg->damage[0] != '\0' || pg->scrub.failure[0] != '\0';
}

static void
hide(char *text, size_t size)
{
    (void)text_copy(text, size, text[0] != '\0' ? API_HIDDEN : "");
}

static void
hide_names(struct pg_facts *pg)
{
    hide(pg->logical_slots, sizeof pg->logical_slots);
    hide(pg->damage, sizeof pg->damage);
    hide(pg->scrub.failure, sizeof pg->scrub.failure);
}

static const char *
hidden(const char *text)
{
    return text != NULL ? API_HIDDEN : NULL;
}

/* The core writes its own sentences, so they are rendered from a copy without the names. */
void
api_public_view(struct api_view *view)
{
    static struct core copy;
    const struct core *core = view->core;

    view->is_public = true;
    view->declared.access_problem = hidden(view->declared.access_problem);
    view->hooks.problem = hidden(view->hooks.problem);
    view->has_hidden_names = has_names(&core->pg) || has_names(&core->status.pg);
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        view->has_hidden_names |= has_names(&core->peers[i].status.pg);
    }
    if (!view->has_hidden_names) {
        return;
    }
    memcpy(&copy, core, sizeof copy);
    hide_names(&copy.pg);
    hide_names(&copy.status.pg);
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        hide_names(&copy.peers[i].status.pg);
    }
    view->core = &copy;
}

/* A finding of a later version may name anything. */
static bool
is_private(const char *code)
{
    return findings_kind(code) == NULL || findings_kind(code)->is_private;
}

/* Findings may share values with the agent's own list, so only their own keys are replaced. */
static void
hide_finding(json_t *finding, size_t number)
{
    const char *code = get_text(finding, "code");
    const char *subject = get_text(finding, "subject");
    const json_t *facts = finding_facts(finding);

    if (facts != NULL) {
        (void)json_object_set_new(
            finding,
            "facts",
            json_pack("{s:s,s:O*}", "what", code, "title", json_object_get(facts, "title")));
    }
    if (strchr(get_text(finding, "id"), '/') != strrchr(get_text(finding, "id"), '/')) {
        (void)json_object_set_new(
            finding, "id", json_sprintf("%s/%s/%zu", code, get_text(finding, "address"), number));
    }
    (void)json_object_set_new(
        finding,
        "text",
        json_sprintf("%s has the finding %s. Its details are shown only after a login",
                     subject[0] != '\0' ? subject : "The cluster",
                     code));
    finding_advise(
        finding, "To see the details, sign in on the status page, or run:", "hactl status");
    put_bool(finding, "is_hidden", true);
}

void
api_public_findings(json_t *findings)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);

        if (is_private(get_text(finding, "code"))) {
            hide_finding(finding, i);
        }
    }
}

void
api_public_events(json_t *page)
{
    const json_t *records = json_object_get(page, "records");

    for (size_t i = 0; i < json_array_size(records); i++) {
        json_t *event = json_array_get(records, i);
        const char *name = get_text(event, "event");
        const char *code = get_text(event, "code");

        if (names_contain(PRIVATE_EVENTS, name) || (code[0] != '\0' && is_private(code))) {
            (void)json_object_set_new(
                event,
                "text",
                json_sprintf("%s %s%s" API_HIDDEN, name, code, code[0] != '\0' ? " " : ""));
        }
    }
}
