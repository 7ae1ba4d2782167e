#include "agent/core/backup/backup_record.h"

#include <string.h>

int64_t
backup_range_end_s(const struct backup_record *r)
{
    return r->until_s != 0 ? r->until_s : r->stalled_s;
}

bool
backup_is_doubted(const struct backup_record *r)
{
    const struct backup_result *verify = &r->results[TOPIC_VERIFY];
    const struct backup_result *drill = &r->results[TOPIC_DRILL];

    return verify->n_failures != 0 || (drill->n_failures != 0 && drill->job > verify->job);
}

const char *
backup_kind_name(int64_t kind)
{
    static const char *const NAMES[BACKUP_KIND_COUNT] = {
        "", "init", "full", "incr", "verify", "drill"};

    return kind > 0 && kind < BACKUP_KIND_COUNT ? NAMES[kind] : "";
}

enum backup_topic
backup_topic_of(int64_t kind)
{
    return kind == BACKUP_VERIFY ? TOPIC_VERIFY : kind == BACKUP_DRILL ? TOPIC_DRILL : TOPIC_BACKUP;
}

const char *
backup_topic_name(enum backup_topic topic)
{
    return topic == TOPIC_VERIFY ? "verify" : topic == TOPIC_DRILL ? "drill" : "backup";
}

void
backup_text_copy(char *out, size_t size, const char *text)
{
    memset(out, 0, size);
    for (size_t i = 0; i + 1 < size && text[i] != '\0'; i++) {
        out[i] = (char)(text[i] >= ' ' && text[i] <= '~' ? text[i] : '?');
    }
}
