#include "agent/api/settings/api_settings.h"

#include "agent/api/api_json.h"
#include "agent/core/advice/warnings.h"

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
        warnings_settings_fault(facts, fault);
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
