#include "store/document/document_carried.h"

#include <string.h>

static const struct {
    const char *code;
    const char *text;
} OUTCOMES[] = {
    [CARRIED_UNDECIDED] = {"", ""},
    [CARRIED_TAKEN] = {"taken",
                       "the access rules and settings were restored as they were when the backup "
                       "was made"},
    [CARRIED_ONLY_RULES] = {"rules",
                            "the access rules of the original cluster were taken over, but not its "
                            "settings"},
    [CARRIED_ABSENT] = {"absent",
                        "the backup has no access rules or settings, because it was made before "
                        "Hawser 0.7.0. If you had any, add them again"},
    [CARRIED_AWAITED] = {"awaited",
                         "the restored cluster waits for its saved access rules and settings"},
    [CARRIED_UNREADABLE] = {"unreadable",
                            "the access rules that came with the data cannot be read or applied"},
    [CARRIED_SUPPLIED] = {CARRIED_SUPPLIED_CODE, ""},
};

enum carried_outcome
carried_outcome_of_code(const char *code)
{
    enum carried_outcome outcome = CARRIED_UNDECIDED;

    while (outcome < CARRIED_SUPPLIED && strcmp(OUTCOMES[outcome].code, code) != 0) {
        outcome++;
    }
    return outcome;
}

enum carried_outcome
carried_outcome_of(const struct document *doc)
{
    const char *code =
        document_value(doc, DOCUMENT_TAG, (struct document_place){.address = ""}, CARRIED_ENTRY);

    return carried_outcome_of_code(code != NULL ? code : "");
}

const char *
carried_outcome_code(enum carried_outcome outcome)
{
    return OUTCOMES[outcome].code;
}

const char *
carried_outcome_text(enum carried_outcome outcome)
{
    return OUTCOMES[outcome].text;
}
