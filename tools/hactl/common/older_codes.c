#include "tools/hactl/common/older_codes.h"

#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "base/text.h"

#define OFFER "with --force "

static const struct {
    const char *beginning;
    enum reason reason;
} REFUSALS[] = {
    {"HA_HTTP_CLIENT_CERT=required", REASON_CERTIFICATE_REQUIRED},
    {"another job is running", REASON_JOB_RUNNING},
    {"the other site has a primary", REASON_OTHER_SITE_HAS_PRIMARY},
    {OFFER, REASON_NEEDS_FORCE},
};

static void
add_reason(json_t *answer, const char *text)
{
    for (size_t i = 0; i < HA_COUNT_OF(REFUSALS); i++) {
        if (text_begins(text, REFUSALS[i].beginning)) {
            (void)json_object_set_new(
                answer, "reason", json_string(reason_code(REFUSALS[i].reason)));
        }
    }
    if (text_begins(text, OFFER)) {
        (void)json_object_set_new(answer, "loss", json_string(text + strlen(OFFER)));
    }
}

void
older_add_codes(json_t *answer)
{
    json_t *site = json_object_get(answer, "site");
    const char *step_down = json_string_value(json_object_get(site, "step_down"));
    const char *text = json_string_value(json_object_get(answer, "text"));
    char lsn[24];

    if (text != NULL && json_object_get(answer, "reason") == NULL) {
        add_reason(answer, text);
    }
    if (step_down != NULL && json_object_get(site, "unarchived_lsn") == NULL &&
        sscanf(step_down, "the cluster is demoted; its archive lacks the WAL from %23s", lsn) ==
            1) {
        (void)json_object_set_new(site, "unarchived_lsn", json_string(lsn));
    }
}
