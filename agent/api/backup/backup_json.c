#include "agent/api/backup/backup_json.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_json.h"
#include "base/memory.h"

#define NUMBER_MAX (INT64_C(1) << 40) /* of counters and times, so that no sum overflows */

/* A number, or with a size a text. */
struct field {
    const char *key;
    size_t at;
    size_t size;
};

#define NUMBER(type, name)                                                                         \
    {                                                                                              \
#name, offsetof(struct type, name), 0                                                      \
    }
#define TEXT(type, name)                                                                           \
    {                                                                                              \
#name, offsetof(struct type, name), sizeof(((struct type *)0)->name)                       \
    }

static const struct field OF_RECORD[] = {
    NUMBER(backup_record, repository),
    NUMBER(backup_record, since_s),
    NUMBER(backup_record, sysid),
    NUMBER(backup_record, full_s),
    NUMBER(backup_record, reign),
    NUMBER(backup_record, max_age_s),
    NUMBER(backup_record, is_restore_ignored),
    TEXT(backup_record, origin),
    TEXT(backup_record, drill_address),
    TEXT(backup_record, unrestorable),
    NUMBER(backup_record, from_s),
    NUMBER(backup_record, until_s),
    NUMBER(backup_record, stalled_s),
    NUMBER(backup_record, drop_mb),
    NUMBER(backup_record, drop_timeline),
    NUMBER(backup_record, hole_timeline),
    {NULL, 0, 0},
};

static const struct field OF_JOB[] = {
    NUMBER(backup_job, number),
    NUMBER(backup_job, kind),
    NUMBER(backup_job, attempt),
    NUMBER(backup_job, needs_primary),
    NUMBER(backup_job, is_unasked),
    TEXT(backup_job, runner),
    NUMBER(backup_job, begun_s),
    NUMBER(backup_job, reign),
    NUMBER(backup_job, sysid),
    TEXT(backup_job, primary),
    TEXT(backup_job, pgdata),
    TEXT(backup_job, run_dir),
    {NULL, 0, 0},
};

static const struct field OF_RESULT[] = {
    NUMBER(backup_result, job),
    NUMBER(backup_result, attempt),
    NUMBER(backup_result, ended_s),
    NUMBER(backup_result, n_failures),
    NUMBER(backup_result, good_s),
    NUMBER(backup_result, is_skipped),
    TEXT(backup_result, node),
    TEXT(backup_result, text),
    {NULL, 0, 0},
};

static const struct part {
    const char *name;
    const struct field *fields;
    size_t at;
} PARTS[] = {
    {"scheduled backups", OF_RECORD, 0},
    {"scheduled backups: job", OF_JOB, offsetof(struct backup_record, job)},
    {"scheduled backups: backup", OF_RESULT, offsetof(struct backup_record, results[TOPIC_BACKUP])},
    {"scheduled backups: verify", OF_RESULT, offsetof(struct backup_record, results[TOPIC_VERIFY])},
    {"scheduled backups: drill", OF_RESULT, offsetof(struct backup_record, results[TOPIC_DRILL])},
};

static void
read_part(const struct part *part, const char *value, char *base)
{
    json_t *o = json_loads(value, 0, NULL);

    for (const struct field *f = part->fields; f->key != NULL; f++) {
        const json_t *member = json_object_get(o, f->key);
        const int64_t number = json_integer_value(member);

        if (f->size != 0 && json_is_string(member)) {
            /* A path is passed on as it is. */
            (void)snprintf(base + f->at, f->size, "%s", json_string_value(member));
        } else if (f->size == 0 &&
                   ((number >= 0 && number < NUMBER_MAX) || strcmp(f->key, "sysid") == 0)) {
            memcpy(base + f->at, &number, sizeof number);
        }
    }
    json_decref(o);
}

void
backup_record_read(const struct document *doc, struct backup_record *out)
{
    struct document_entry e;

    memset(out, 0, sizeof *out);
    for (size_t at = 0; doc != NULL && document_next(doc, &at, &e);) {
        for (size_t i = 0; e.section == DOCUMENT_TAG && i < HA_COUNT_OF(PARTS); i++) {
            if (strcmp(e.name, PARTS[i].name) == 0 && strcmp(e.scope, DOCUMENT_SCOPE_ALL) == 0) {
                read_part(&PARTS[i], e.value, (char *)out + PARTS[i].at);
            }
        }
    }
}

int
backup_record_store(struct document *doc, const struct backup_record *record, struct err *err)
{
    int rc = HA_OK;

    for (size_t i = 0; rc == HA_OK && i < HA_COUNT_OF(PARTS); i++) {
        const char *base = (const char *)record + PARTS[i].at;
        json_t *o = json_object();

        for (const struct field *f = PARTS[i].fields; f->key != NULL; f++) {
            int64_t number = 0;

            if (f->size != 0) {
                put_text(o, f->key, base + f->at);
            } else {
                memcpy(&number, base + f->at, sizeof number);
                put_int(o, f->key, number);
            }
        }
        char *value = MUST(json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS));
        const struct document_entry entry = {
            DOCUMENT_TAG, DOCUMENT_SCOPE_ALL, PARTS[i].name, value};

        rc = document_set(doc, &entry, err);
        free(value);
        json_decref(o);
    }
    return rc;
}
