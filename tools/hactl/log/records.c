#include "tools/hactl/log/records.h"

#include <string.h>

#include "tools/hactl/common/picture.h"

json_t *
records_merge(const struct answers *answers, const char *time_key)
{
    size_t n_taken[HACTL_AGENTS_MAX] = {0};
    json_t *merged = json_array();

    for (;;) {
        json_t *next = NULL;
        size_t from = 0;

        for (size_t i = 0; i < answers->n; i++) {
            json_t *record =
                json_array_get(json_object_get(answers->at[i].json, "records"), n_taken[i]);

            if (record != NULL && (next == NULL || strcmp(picture_text(record, time_key),
                                                          picture_text(next, time_key)) < 0)) {
                next = record;
                from = i;
            }
        }
        if (next == NULL) {
            return merged;
        }
        n_taken[from]++;
        (void)json_object_set(next, "agent", json_object_get(answers->at[from].json, "agent"));
        (void)json_array_append(merged, next);
    }
}

enum exit_status
records_judge(const struct context *context, const struct answers *answers)
{
    struct answers missing = {0};

    for (size_t i = 0; i < answers->n; i++) {
        if (!json_is_array(json_object_get(answers->at[i].json, "records"))) {
            missing.at[missing.n++] = answers->at[i];
        }
    }
    const enum exit_status status = hactl_unreachable(context, &missing);
    return missing.n == 0 ? EXIT_YES : missing.n < answers->n ? EXIT_NO : status;
}
