#include "tools/hactl/settings/restored.h"

#include "store/document/document_carried.h"
#include "tools/hactl/common/picture.h"
#include "tools/hactl/settings/document.h"

/* Rules that come while the data are still being restored also replace those of the backup. */
static bool
awaits_rules(const json_t *status)
{
    return json_object_get(status, "restored_settings") != NULL &&
           (picture_text(status, "restored_settings.code")[0] == '\0' ||
            picture_bool(status, "restored_settings.awaits_owner"));
}

enum exit_status
restored_confirm_rules(struct change *ch)
{
    enum exit_status status = EXIT_YES;
    struct answers answers;
    bool is_awaited = false;

    client_ask_all(&ch->context->agents, "/hawser/status", &answers);
    for (size_t i = 0; i < answers.n; i++) {
        is_awaited |= awaits_rules(answers.at[i].json);
    }
    answers_free(&answers);
    if (is_awaited) {
        json_t *body =
            json_pack("{s:[o]}",
                      "changes",
                      document_change("set", "tag", NULL, CARRIED_ENTRY, CARRIED_SUPPLIED_CODE));
        json_t *answer = NULL;

        status = document_post(ch, DOCUMENT_ANY_VERSION, body, &answer);
        json_decref(answer);
        json_decref(body);
    }
    return status;
}
