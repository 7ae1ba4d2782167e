#include "agent/api/settings/api_settings.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/api_json.h"

/* Each of these texts ends with the place for the names, or has none. */
void
api_settings_say_fault(const struct pg_settings_facts *facts, char out[SETTINGS_FAULT_MAX])
{
    const uint16_t rule = health_settings_rule(facts);
    const char *text = rule_text(rule);

    out[0] = '\0';
    if (rule != RULE_NONE) {
        (void)snprintf(out,
                       SETTINGS_FAULT_MAX,
                       "%.*s%s (rule %u)",
                       (int)strcspn(text, "%"),
                       text,
                       facts->faulty,
                       rule);
    }
}

void
api_settings_put(json_t *member, const struct pg_settings_facts *facts)
{
    const uint16_t rule = health_settings_rule(facts);
    char fault[SETTINGS_FAULT_MAX];
    json_t *o;

    if (!facts->is_read && rule == RULE_NONE && facts->pending[0] == '\0') {
        return;
    }
    o = json_object();
    put_bool(o, "is_read", facts->is_read);
    put_u64(o, "version", facts->version);
    put_text_or_null(o, "pending_restart", facts->pending);
    put_bool(o, "only_lowers", facts->only_lowers);
    if (rule != RULE_NONE) {
        api_settings_say_fault(facts, fault);
        put_int(o, "rule", rule);
        put_text(o, "why", fault);
        put_text(o, "do", rule_to_do(rule));
    }
    (void)json_object_set_new(member, "settings", o);
}

void
api_settings_put_pending(json_t *object, const struct pg_settings_facts *facts)
{
    if (facts->pending[0] != '\0') {
        put_bool(object, "pending_restart", true);
        put_text(object, "pending_restart_settings", facts->pending);
    }
}
