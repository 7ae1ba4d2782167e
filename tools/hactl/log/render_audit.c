/*
 * The audit as people read it, and the lines of the status about it and about secrets.
 */
#include "agent/core/io/rules.h"
#include "tools/hactl/status/render.h"

static void
print_part(const json_t *record, const char *before, const char *key, FILE *to)
{
    if (picture_text(record, key)[0] != 0) {
        (void)fprintf(to, "%s%s", before, picture_text(record, key));
    }
}

void
render_audit(const json_t *records, FILE *to)
{
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *r = json_array_get(records, i);

        (void)fprintf(to,
                      "%s %s #%-4s %-7s %s",
                      picture_word(r, "time"),
                      picture_word(r, "agent"),
                      picture_number(r, "number"),
                      picture_word(r, "kind"),
                      picture_word(r, "who"));
        print_part(r, " at ", "address", to);
        print_part(r, ", key ", "key", to);
        print_part(r, ", certificate ", "certificate", to);
        print_part(r, ": ", "what", to);
        print_part(r, " -> ", "outcome", to);
        (void)fputc('\n', to);
    }
}

void
render_audit_problems(const struct answers *answers, FILE *to)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;
        const char *problem = picture_text(page, "agent.audit_problem");

        if (problem[0] != 0) {
            (void)fprintf(to,
                          "Audit not written: %s: %s (rule %d)\n",
                          picture_word(page, "agent.node"),
                          problem,
                          RULE_AUDIT_NOT_WRITTEN);
        }
    }
}

void
render_restart_waits(const struct answers *answers, FILE *to)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;
        const char *why = picture_text(page, "agent.restart_waits");

        if (why[0] != 0) {
            (void)fprintf(to,
                          "Restart waits: %s: %s. To restart at once, type there: systemctl "
                          "restart hawser-agent\n",
                          picture_word(page, "agent.node"),
                          why);
        }
    }
}

/* Each agent knows only its own. */
void
render_secrets(const struct answers *answers, FILE *to)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *agent = json_object_get(answers->at[i].json, "agent");
        const json_t *names = json_object_get(agent, "secrets_rotating");
        const char *fault = picture_text(agent, "secrets_fault");
        const char *node = picture_word(agent, "node");

        if (fault[0] != 0) {
            (void)fprintf(to, "Secrets: %s keeps its former ones: %s\n", node, fault);
        }
        if (json_array_size(names) == 0) {
            continue;
        }
        (void)fprintf(to, "Secrets: %s accepts two generations of:", node);
        for (size_t k = 0; k < json_array_size(names); k++) {
            const char *name = json_string_value(json_array_get(names, k));

            (void)fprintf(to, " %s", name == NULL ? "?" : name);
        }
        (void)fputc('\n', to);
    }
}
