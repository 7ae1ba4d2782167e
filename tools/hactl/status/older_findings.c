/*
 * Agents before 0.4.0 have no list of findings, so hactl makes one of what their status has.
 */
#include <stdarg.h>
#include <string.h>

#include "base/command_name.h"
#include "base/manual.h"
#include "tools/hactl/status/older.h"

#define WARNING "warning"
#define PROBLEM "problem"

struct kind {
    const char *severity;
    const char *topic;
    const char *see;
};

static json_t *HA_PRINTF(3, 4) add(json_t *list, struct kind kind, const char *fmt, ...)
{
    va_list args;

    va_start(args, fmt);
    json_t *text = json_vsprintf(named_format(fmt), args);
    va_end(args);
    /* clang-format off */
    json_t *finding = json_pack("{s:o?,s:s,s:s,s:s}",
        "text", text, "severity", kind.severity, "topic", kind.topic, "see", kind.see);
    /* clang-format on */

    (void)json_array_append_new(list, finding);
    return finding;
}

void
older_add_warning(json_t *list, const json_t *w)
{
    const char *title = picture_text(w, "title");
    const bool is_alert = title[0] != 0;
    const struct kind kind = {
        is_alert ? PROBLEM : WARNING, is_alert ? "Health" : "Drift", picture_text(w, "see")};
    json_t *finding = add(list,
                          kind,
                          "%s%s%s: %s",
                          strcmp(title, "Sick") == 0 ? "Unhealthy" : title,
                          is_alert ? ": " : "",
                          picture_word(w, "name"),
                          picture_word(w, "what"));

    (void)json_object_set_new(finding, "label", json_string(is_alert ? "" : "Warning"));
    (void)json_object_set_new(finding, "do", json_string(picture_text(w, "do")));
}

static void
add_members(json_t *list, const json_t *picture)
{
    const json_t *m;
    size_t i;

    json_array_foreach(json_object_get(picture, "members"), i, m)
    {
        const char *pending = picture_text(m, "settings.pending_restart");

        if (json_is_false(json_object_get(m, "is_fresh")) && !picture_is_unwatched(m)) {
            (void)add(list,
                      (struct kind){PROBLEM, "Members", MANUAL_LINK("a-member-does-not-answer")},
                      "%s does not respond",
                      picture_word(m, "name"));
        } else if (pending[0] != 0) {
            (void)add(list,
                      (struct kind){WARNING, "Settings", MANUAL_LINK("pending-restart")},
                      "Pending restart: %s must restart to apply %s (run: hactl restart --pending)",
                      picture_word(m, "name"),
                      pending);
        }
    }
}

json_t *
older_findings(const json_t *picture)
{
    json_t *list = json_array();
    json_t *alerts = older_is_author(picture) ? older_alerts(picture)
                                              : json_incref(json_object_get(picture, "alerts"));
    const json_t *one;
    size_t i;

    json_array_foreach(alerts, i, one)
    {
        older_add_warning(list, one);
    }
    json_decref(alerts);
    if (!json_is_array(json_object_get(picture, "drift"))) {
        (void)add(list, (struct kind){WARNING, "Drift", ""}, "Warning: ?");
    }
    json_array_foreach(json_object_get(picture, "drift"), i, one)
    {
        older_add_warning(list, one);
    }
    add_members(list, picture);
    json_array_foreach(json_object_get(picture, "scheduled"), i, one)
    {
        if (strcmp(picture_text(one, "phase"), "missed") == 0) {
            (void)add(
                list,
                (struct kind){WARNING, "Schedules", MANUAL_LINK("a-scheduled-action-was-missed")},
                "Missed: %s: %s",
                picture_word(one, "text"),
                picture_word(one, "why"));
        }
    }
    if (!json_is_false(json_object_get(picture, "is_paused"))) {
        (void)add(list,
                  (struct kind){WARNING, "Failover", MANUAL_LINK("paused")},
                  picture_bool(picture, "is_paused")
                      ? "Paused: failover and switchover are disabled. To enable them again, run: "
                        "hactl resume"
                      : "Paused: ?");
    }
    return list;
}

json_t *
older_own_findings(const json_t *page)
{
    /* clang-format off */
    static const struct {
        const char *key;
        const char *label;
        struct kind kind;
    } OWN[] = {
        {"agent.certificate_problem", "Certificate",
         {PROBLEM, "Security", MANUAL_LINK("a-certificate-cannot-be-used-or-expires-soon")}},
        {"agent.settings_problem", "Agent", {PROBLEM, "Settings", MANUAL_LINK("a-setting-is-refused")}},
        {"agent.audit_problem", "Audit not written", {PROBLEM, "Security", MANUAL_LINK("audit-not-written")}},
        {"agent.access_problem", "Access", {PROBLEM, "Settings", MANUAL_LINK("the-status-warns-of-logins")}},
        {"agent.hook_problem", "Hook", {WARNING, "Logs, hooks", MANUAL_LINK("a-hook-fails")}},
        {"agent.secrets_fault", "Secrets",
         {WARNING, "Security", MANUAL_LINK("a-secret-is-refused-or-has-two-generations")}},
        {"agent.restart_waits", "Restart waits",
         {WARNING, "Security", MANUAL_LINK("a-stop-restart-or-switchover-waits")}},
    };
    static const struct kind CATALOG =
        {PROBLEM, "Settings", MANUAL_LINK("a-role-or-database-is-not-as-declared")};
    static const struct kind GATEWAY =
        {PROBLEM, "Gateways", MANUAL_LINK("a-gateway-that-serves-nobody")};
    /* clang-format on */
    json_t *list = json_array();
    json_t *one;
    size_t i;

    for (i = 0; i < HA_COUNT_OF(OWN); i++) {
        const char *text = picture_text(page, OWN[i].key);

        if (text[0] != 0) {
            (void)add(list,
                      OWN[i].kind,
                      "%s: %s: %s",
                      OWN[i].label,
                      picture_word(page, "agent.node"),
                      text);
        }
    }
    json_array_foreach(json_object_get(json_object_get(page, "agent"), "catalog_problems"), i, one)
    {
        (void)add(list,
                  CATALOG,
                  "Not as configured: %s \"%s\": %s",
                  picture_word(one, "section"),
                  picture_word(one, "name"),
                  picture_word(one, "why"));
    }
    json_array_foreach(json_object_get(page, "gateways"), i, one)
    {
        if (json_is_false(json_object_get(one, "is_right"))) {
            (void)add(list,
                      GATEWAY,
                      "Pgpool-II %s: %s",
                      picture_word(one, "address"),
                      picture_word(one, "why"));
        }
    }
    json_array_foreach(list, i, one)
    {
        (void)json_object_set_new(
            one, "reporter", json_string(picture_text(page, "agent.address")));
        (void)json_object_set_new(one, "is_quoting", json_true());
    }
    return list;
}
