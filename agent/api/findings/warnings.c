#include "agent/api/findings/warnings.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/findings.h"
#include "agent/api/status/api_public.h"

static bool
is_alert(const json_t *finding)
{
    return json_object_get(finding_facts(finding), "title") != NULL;
}

static json_t *
line_of(const json_t *finding)
{
    const struct finding_kind *kind = findings_kind(get_text(finding, "code"));
    json_t *rule = json_object_get(finding, "rule");
    /* clang-format off */
    json_t *line = json_pack("{s:s,s:s,s:s,s:s*,s:s,s:s,s:O*,s:O*}",
        "address", get_text(finding, "address"),
        "name", get_text(finding, "subject"),
        "what", get_text(finding_facts(finding), "what"),
        "do", is_alert(finding) ? NULL : get_text(finding, "do"),
        "see", get_text(finding, "see"),
        "code", rule != NULL ? "rule" : kind->code,
        "rule", rule,
        "command", json_object_get(finding, "command"));
    /* clang-format on */

    (void)json_object_update(line, finding_facts(finding));
    if (kind->flag != NULL) {
        put_bool(line, kind->flag, true);
    } else if (json_object_get(finding, "reporter") != NULL) {
        put_bool(line, "is_local", true);
    }
    return line;
}

void
warnings_put_status(json_t *status, const struct picture *p)
{
    json_t *findings = findings_seen_here(p);
    json_t *drift = json_array();
    json_t *alerts = json_array();

    if (p->view->is_public) {
        api_public_findings(findings);
    }
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);

        if (finding_facts(finding) != NULL) {
            (void)json_array_append_new(is_alert(finding) ? alerts : drift, line_of(finding));
        }
    }
    (void)json_object_set_new(status, "drift", drift);
    (void)json_object_set_new(status, "alerts", alerts);
    json_decref(findings);
}

static uint64_t
count_drift(const json_t *findings, const struct finding_kind *kind)
{
    uint64_t n = 0;

    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);

        n += finding_facts(finding) != NULL && !is_alert(finding) &&
             strcmp(get_text(finding, "code"), kind->code) == 0;
    }
    return n;
}

void
warnings_put_metrics(struct metrics_page *page, const struct picture *p)
{
    json_t *findings = findings_seen_here(p);
    uint64_t n_others = 0;

    metrics_head(
        page, "hawser_warnings", "gauge", "Number of warnings about disks and vacuum, by code.");
    for (size_t i = 0; i < N_FINDING_KINDS; i++) {
        const uint64_t n = count_drift(findings, &FINDING_KINDS[i]);
        char labels[HA_NAME_MAX];

        if (FINDING_KINDS[i].is_outlook) {
            (void)snprintf(labels, sizeof labels, ",code=\"%s\"", FINDING_KINDS[i].code);
            metrics_sample(page, "hawser_warnings", labels, n);
        } else {
            n_others += n;
        }
    }
    metrics_gauge(page,
                  "hawser_drift",
                  "Number of warnings in this agent's status (the list drift), apart from those "
                  "that hawser_warnings counts.",
                  n_others);
    json_decref(findings);
}
