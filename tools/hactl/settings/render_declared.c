/*
 * The lines of the status about declared access, roles and databases.
 */
#include "agent/core/io/rules.h"
#include "tools/hactl/status/render.h"

size_t
render_access_problems(const struct answers *answers, FILE *to)
{
    size_t n = 0;

    for (size_t i = 0; i < answers->n; i++) {
        const json_t *page = answers->at[i].json;
        const char *problem = picture_text(page, "agent.access_problem");

        if (problem[0] != 0) {
            (void)fprintf(to,
                          "Access: %s: %s (rule %d)\n",
                          picture_word(page, "agent.node"),
                          problem,
                          RULE_ACCESS_REFUSED);
            n++;
        }
    }
    return n;
}

void
render_catalog_problems(const struct answers *answers, FILE *to)
{
    const json_t *problems = json_object_get(picture_primary_agent(answers), "catalog_problems");

    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *p = json_array_get(problems, i);

        (void)fprintf(to,
                      "Not as declared: %s \"%s\": %s (rule %d)\n",
                      picture_word(p, "section"),
                      picture_word(p, "name"),
                      picture_word(p, "why"),
                      RULE_NOT_AS_DECLARED);
    }
}
