/*
 * Goal:   no access rule crashes `hactl hba`, and each number that it gives is that of a rule.
 * Method: the first line of the bytes is a new rule, and the others are the existing rules.
 */
#include <stdlib.h>
#include <string.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/hactl/settings/hba_rule.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *const text = scratch_text(data, len);
    char *rest = text;
    const char *line = strsep(&rest, "\n");
    json_t *rules = json_array();
    char field[64];

    while (rest != NULL) {
        (void)json_array_append_new(rules, json_pack("{s:s}", "value", strsep(&rest, "\n")));
    }
    const size_t n = json_array_size(rules);

    for (unsigned i = 0; i < 7; i++) {
        REQUIRE(strlen(hba_rule_field(line, i, field)) < sizeof field, "a field is cut to fit");
    }
    REQUIRE(hba_rule_place(rules, line) <= n, "the place is among the rules");
    REQUIRE(hba_rule_hidden_by(rules, n, line) <= n, "the rule in the way exists");
    (void)hba_rule_admits_any(rules);
    json_decref(rules);
    free(text);
    return 0;
}
