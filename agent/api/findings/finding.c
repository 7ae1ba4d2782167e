#include "agent/api/findings/finding.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/status/api_advice.h"
#include "base/command_name.h"
#include "base/text.h"

#define TEXT_MAX 1600

static const char *
severity_name(enum finding_severity severity)
{
    static const char *const NAMES[] = {"note", "warning", "problem", "critical"};

    return NAMES[severity];
}

/* Bytes of a foreign message, or a cut, can leave a text that is not UTF-8. */
static json_t *
lenient_string(char *text)
{
    json_t *string = json_string(text);

    if (string == NULL) {
        text_make_printable(text);
        string = json_string(text);
    }
    return string;
}

json_t *
finding_add(const struct finder *f, const char *address, const char *fmt, ...)
{
    const struct finding_kind *kind = f->kind;
    const struct picture_member *m =
        address == NULL ? NULL : picture_member_at(f->picture, address);
    json_t *o = json_object();
    char text[TEXT_MAX];
    char *line = NULL;
    va_list args;

    (void)snprintf(text,
                   sizeof text,
                   "%s/%s",
                   kind->code,
                   address == NULL || kind->measured_within_s != 0 ? "" : address);
    put_text(o, "id", text);
    put_text(o, "code", kind->code);
    put_text(o, "severity", severity_name(kind->severity));
    put_text_or_null(o, "subject", m != NULL ? m->name : address);
    put_text_or_null(o, "address", address);
    va_start(args, fmt);
    REQUIRE(vasprintf(&line, named_format(fmt), args) >= 0, "there is memory");
    va_end(args);
    (void)json_object_set_new(o, "text", lenient_string(line));
    free(line);
    (void)snprintf(text, sizeof text, "At risk: %s", kind->risk);
    put_text(o, "risk", text);
    put_text(o, "see", kind->see);
    put_text(o, "topic", kind->topic);
    if (kind->tell_after_s != FINDING_NEVER) {
        put_int(o, "tell_after_s", kind->tell_after_s);
    }
    if (kind->is_told_once) {
        put_bool(o, "is_told_once", true);
    }
    if (kind->is_quoting) {
        put_bool(o, "is_quoting", true);
    }
    if (kind->is_reminder) {
        put_bool(o, "is_reminder", true);
    }
    if (kind->is_unready) {
        put_bool(o, "is_unready", true);
    }
    if (kind->scope != SCOPE_EVERY_AGENT) {
        finding_set_own(f, o);
    }
    REQUIRE(json_array_append_new(f->list, o) == 0, "there is memory");
    return o;
}

json_t *
finding_warn(const struct finder *f, const char *address, uint16_t rule, const char *fmt, ...)
{
    const struct picture_member *m = picture_member_at(f->picture, address);
    json_t *facts = json_object();
    char *what = NULL;
    va_list args;

    va_start(args, fmt);
    REQUIRE(vasprintf(&what, named_format(fmt), args) >= 0, "there is memory");
    va_end(args);
    api_put_cause(facts, "what", f->picture, what);
    free(what);
    json_t *finding =
        finding_add(f, address, "%s: %s", m != NULL ? m->name : address, get_text(facts, "what"));

    (void)json_object_set_new(finding, "facts", facts);
    finding_advise(finding, "No action is needed. This ends automatically.", NULL);
    finding_set_rule(finding, rule);
    finding_set_label(finding);
    return finding;
}

void
finding_set_title(json_t *finding, const char *title)
{
    put_text(finding_facts(finding), "title", title);
    (void)json_object_set_new(
        finding, "text", json_sprintf("%s: %s", title, get_text(finding, "text")));
    (void)json_object_del(finding, "label");
}

json_t *
finding_facts(const json_t *finding)
{
    return json_object_get(finding, "facts");
}

void
finding_set_rule(json_t *finding, uint16_t rule)
{
    if (rule != RULE_NONE) {
        finding_advise(finding, rule_to_do(rule), NULL);
        put_text(finding, "see", kinds_page_of(rule));
        put_int(finding, "rule", rule);
    }
}

void
finding_advise(json_t *finding, const char *to_do, const char *command)
{
    if (to_do != NULL && to_do[0] != 0) {
        put_text(finding, "do", to_do);
    }
    if (command != NULL && command[0] != 0) {
        (void)json_object_del(finding, "command");
        (void)json_object_del(finding, "shown_command");
        add_command(finding, "command", command);
    }
}

void
finding_set_item(json_t *finding, const char *item)
{
    char id[TEXT_MAX];

    (void)snprintf(id, sizeof id, "%s/%s", get_text(finding, "id"), item);
    (void)json_object_set_new(finding, "id", lenient_string(id));
}

void
finding_set_planned(json_t *finding, int tell_after_s)
{
    put_bool(finding, "is_planned", true);
    put_int(finding, "tell_after_s", tell_after_s);
}

void
finding_set_note(json_t *finding, const char *risk)
{
    put_text(finding, "severity", severity_name(SEVERITY_NOTE));
    (void)json_object_set_new(finding, "risk", json_sprintf("At risk: %s", risk));
    (void)json_object_del(finding, "tell_after_s");
    finding_set_label(finding);
}

enum finding_severity
finding_severity_of(const json_t *finding)
{
    for (enum finding_severity severity = 0; severity <= SEVERITY_CRITICAL; severity++) {
        if (strcmp(get_text(finding, "severity"), severity_name(severity)) == 0) {
            return severity;
        }
    }
    return SEVERITY_WARNING;
}

void
finding_blame(json_t *finding, const char *address)
{
    if (address != NULL) {
        put_text(finding, "blames", address);
    }
}

void
finding_set_label(json_t *finding)
{
    static const char *const LABELS[] = {"Note", "Warning", "Problem", "Critical"};

    put_text(finding, "label", LABELS[finding_severity_of(finding)]);
}

void
finding_set_own(const struct finder *f, json_t *finding)
{
    put_text(finding, "reporter", f->picture->core->config.address);
}

json_t *
finding_with_id(const json_t *list, const char *id)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(get_text(json_array_get(list, i), "id"), id) == 0) {
            return json_array_get(list, i);
        }
    }
    return NULL;
}
