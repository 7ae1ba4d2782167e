#include "tools/hactl/common/risk.h"

#include "tools/hactl/common/picture.h"

bool
risk_look_afresh(const struct context *c, const struct answers *answers)
{
    struct agents one = {.n = 1, .client = c->agents.client};
    bool has_looked = false;

    for (size_t i = 0; i < answers->n && picture_primary_agent(answers) != NULL; i++) {
        struct answer a;

        if (answers->at[i].json == NULL) {
            continue;
        }
        (void)snprintf(one.urls[0], sizeof one.urls[0], "%s", answers->at[i].url);
        client_send(&one, 0, "GET", "/hawser/at-risk", NULL, &a);
        if (json_is_false(json_object_get(a.json, "is_fresh"))) {
            named_fprintf(
                c->err,
                "hactl: warning: %s could not refresh its check of what would be lost, so more "
                "data might be at risk than is shown. Run the command again before you decide\n",
                picture_word(answers->at[i].json, "agent.address"));
        }
        has_looked = has_looked || picture_bool(a.json, "is_fresh");
        answer_free(&a);
    }
    return has_looked;
}

/* A member's own text is that of a switchover, which loses no commit. */
const char *
risk_text(const json_t *picture, const json_t *member)
{
    const char *own = picture_text(member, "at_risk");

    return own[0] != 0 && json_object_get(picture, "at_risk_bytes") == NULL
               ? own
               : picture_text(picture, "at_risk");
}
