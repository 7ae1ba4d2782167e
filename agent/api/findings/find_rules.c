/*
 * The findings of members that act by a rule which kinds.def names.
 */
#include <string.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/finders.h"

static bool
is_found(const struct finder *f, const struct picture_member *m)
{
    const struct finding_kind *kind = kinds_of_rule(m->status.rule);

    for (size_t i = 0; i < json_array_size(f->list); i++) {
        const json_t *finding = json_array_get(f->list, i);

        if (strcmp(get_text(finding, "address"), m->address) == 0 &&
            (json_integer_value(json_object_get(finding, "rule")) == m->status.rule ||
             (kind != NULL && strcmp(get_text(finding, "code"), kind->code) == 0))) {
            return true;
        }
    }
    return false;
}

bool
find_has_rule_of(const struct finder *f, const struct picture_member *m)
{
    const struct finding_kind *kind = kinds_of_rule(m->status.rule);

    return (kind != NULL && kinds_lists(kind->rules, m->status.rule)) || is_found(f, m);
}

static json_t *
add_notice(const struct finder *f, const struct picture_member *m)
{
    json_t *finding =
        finding_add(f, m->address, "%s: %s (rule %u)", m->name, m->status.why, m->status.rule);

    finding_set_rule(finding, m->status.rule);
    put_text(finding, "label", "Warning");
    return finding;
}

void
find_by_rule(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        const uint16_t rule = m->is_fresh ? m->status.rule : RULE_NONE;
        const bool is_listed = kinds_lists(f->kind->rules, rule);
        json_t *finding = NULL;

        if (is_listed && find_is_comparable(f->picture, m)) {
            finding = finding_warn(f, m->address, rule, "%s", m->status.why);
        } else if ((is_listed || kinds_lists(f->kind->notices, rule)) && !is_found(f, m)) {
            finding = add_notice(f, m);
        }
        if (finding != NULL) { /* every agent knows a member's rule, whatever the row's scope */
            (void)json_object_del(finding, "reporter");
        }
    }
}

void
find_other_rules(const struct finder *f)
{
    EACH_MEMBER(m, f->picture)
    {
        if (m->is_fresh && rule_waits_for_operator(m->status.rule) &&
            kinds_of_rule(m->status.rule) == NULL && !is_found(f, m)) {
            (void)add_notice(f, m);
        }
    }
}
