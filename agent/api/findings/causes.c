#include "agent/api/findings/causes.h"

#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/finding.h"

#define LEAD_MS 120000 /* a drain stops a machine's gateway so long before its member */

static int64_t
get_int(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static bool
has(const json_t *object, const char *key)
{
    return json_object_get(object, key) != NULL;
}

void
causes_recall(json_t *finding, const json_t *known, int64_t now_ms)
{
    const int64_t at_ms = has(known, "cause") ? now_ms : get_int(known, "uncovered_ms");

    if (at_ms > get_int(finding, "uncovered_ms")) {
        put_int(finding, "uncovered_ms", at_ms < now_ms ? at_ms : now_ms);
    }
}

static const char *
machine_of(const json_t *finding)
{
    return get_text(finding, has(finding, "blames") ? "blames" : "address");
}

/* What is told only once would never be told behind a cause that keeps quiet. */
static bool
explains(const json_t *cause, const json_t *finding)
{
    const bool is_quiet = has(cause, "muted_until") || has(cause, "is_planned");

    return strcmp(machine_of(cause), machine_of(finding)) == 0 &&
           get_int(finding, "since_ms") + LEAD_MS >= get_int(cause, "since_ms") &&
           !(is_quiet && has(finding, "is_told_once"));
}

static json_t *
cause_of(const json_t *findings, const json_t *finding, const char *const *codes)
{
    for (; codes != NULL && *codes != NULL; codes++) {
        for (size_t i = 0; i < json_array_size(findings); i++) {
            json_t *other = json_array_get(findings, i);

            if (strcmp(get_text(other, "code"), *codes) == 0 && explains(other, finding)) {
                return other;
            }
        }
    }
    return NULL;
}

/* A cause that is kept from an earlier round has got its additions then. */
static void
append(json_t *cause, const char *key, const char *joint, const char *more)
{
    if (more != NULL && !has(cause, "last_known")) {
        (void)json_object_set_new(
            cause, key, json_sprintf("%s%s%s", get_text(cause, key), joint, more));
    }
}

void
causes_mark(json_t *findings)
{
    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);
        const struct finding_kind *kind = findings_kind(get_text(finding, "code"));
        json_t *cause = kind == NULL ? NULL : cause_of(findings, finding, kind->causes);

        (void)json_object_del(finding, cause == NULL ? "cause" : "uncovered_ms");
        if (cause != NULL) {
            put_text(finding, "cause", get_text(cause, "id"));
            append(cause,
                   "risk",
                   ". Also at risk: ",
                   kind->adds_risk && !has(finding, "is_lossless") ? kind->risk : NULL);
            append(cause, "text", "; ", kind->adds_text ? get_text(finding, "text") : NULL);
        }
    }
}
